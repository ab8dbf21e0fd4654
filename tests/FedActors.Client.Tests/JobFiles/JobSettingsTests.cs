using FedActors.Analyses;
using FedActors.Core.Settings;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.Tests.JobFiles;

public sealed class JobSettingsTests
{
    [Test]
    public void Reference_conf_follows_from_the_settings()
    {
        var path = Path.Combine(Checkout.Root, "hocon", "reference.conf");
        var generated = ReferenceFile.Updated(File.ReadAllLines(path), AnalysisCatalog.BuiltIn);
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllText(path, string.Join('\n', generated) + '\n');

        Assert.That(File.ReadAllLines(path), Is.EqualTo(generated), "Run: dotnet cake --target=Reference");
    }

    [Test]
    public void The_meaning_of_a_setting_names_all_its_values()
    {
        Type[] general = [typeof(JobTerms), typeof(JobSettings)];
        var unnamed =
            from record in general.Concat(AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.SettingsType))
            from one in ListFields(record)
            where one is { Setting: not null, Property.PropertyType.IsEnum: true }
            from Enum value in Enum.GetValues(one.Property.PropertyType)
            where !one.Setting!.Meaning.Contains(EnumText.Of(value), StringComparison.OrdinalIgnoreCase)
            select value;

        Assert.That(unnamed, Is.Empty);
    }

    private static IEnumerable<SettingField> ListFields(Type record) => SettingFields.Of(record).SelectMany(field =>
        SettingRanges.HasSettings(field.Property.PropertyType) ? ListFields(field.Property.PropertyType) : [field]);
}
