using FedActors.Analyses.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Client.Tests.JobFiles;

public sealed class JobSettingsTests
{
    [Test]
    public void Reference_conf_follows_from_the_settings()
    {
        var path = Path.Combine(SampleData.Repository, "hocon", "reference.conf");
        var generated = ReferenceFile.Updated(File.ReadAllLines(path));
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllText(path, string.Join('\n', generated) + '\n');

        Assert.That(File.ReadAllLines(path), Is.EqualTo(generated), "Run: dotnet cake --target=Reference");
    }

    [Test]
    public void A_new_setting_needs_only_a_property_with_its_meaning() =>
        Assert.That(ReferenceFile.LinesOf(typeof(NewPlan), ""),
            Is.EqualTo(new[] { "# Length of the first step.", "first-step = 0.25" }));

    [Test]
    public void The_meaning_of_a_setting_names_all_its_values()
    {
        var unnamed =
            from record in ReferenceFile.Sections.SelectMany(section => section.Records)
            from one in SettingFields.Of(record)
            where one is { Setting: not null, Property.PropertyType.IsEnum: true }
            from Enum value in Enum.GetValues(one.Property.PropertyType)
            where !one.Setting!.Meaning.Contains(EnumText.Of(value))
            select value;

        // job.analysis = describe sets these two.
        Assert.That(unnamed.Except([ModelKind.None, Algorithm.Sum]), Is.Empty);
    }

    private sealed record NewPlan
    {
        [Setting("Length of the first step.")]
        public double FirstStep { get; init; } = 0.25;
    }
}
