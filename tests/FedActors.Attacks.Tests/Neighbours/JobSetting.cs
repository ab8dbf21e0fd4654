using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Core.Settings;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>A key of a job file, found by reflection. A key with a few named values counts once for each.</summary>
/// <param name="Analysis">Null if every analysis has the key.</param>
/// <param name="Value">Null unless the values have names.</param>
internal sealed record JobSetting(string? Analysis, string Key, string? Value, SettingField Field)
{
    // The entry of a section such as inputs that gets the setting.
    private const string Entry = "crea";

    /// <summary>The settings of all analyses. The terms of a job are left out, because they concern the rounds.
    /// </summary>
    public static ImmutableArray<JobSetting> All { get; } =
    [
        .. List(analysis: null, typeof(JobSettings), prefix: ""),
        .. AnalysisCatalog.BuiltIn.Kinds.SelectMany(kind => List(kind.Name, kind.SettingsType, prefix: "")),
    ];

    public bool BelongsTo(string analysis) => Analysis is null || Analysis == analysis;

    /// <summary>The ends of the setting's range, and some numbers between them. Else its example.</summary>
    public string[] ListValues()
    {
        var setting = Field.Setting!;
        var type = RemoveNull(Field.Property.PropertyType);
        if (!type.IsPrimitive)
            return [setting.Example ?? "\"\""];
        double[] numbers = [Math.Max(setting.Minimum, -1e300), Math.Min(setting.Maximum, 1e300), 1e-12, 0.5, 1, 3];
        var allowed = numbers.Concat(setting.Only.Select(number => (double)number)).Where(setting.Allows);
        return [.. allowed.Where(number => type == typeof(double) || double.IsInteger(number)).Select(n => $"{n:R}")];
    }

    public override string ToString() => $"{Analysis ?? "any"}: {Key}{(Value is null ? "" : $" = {Value}")}";

    private static Type RemoveNull(Type type) => Nullable.GetUnderlyingType(type) ?? type;

    private static IEnumerable<JobSetting> List(string? analysis, Type record, string prefix) =>
        SettingFields.Of(record).SelectMany(field => List(analysis, field, prefix + field.Key));

    private static IEnumerable<JobSetting> List(string? analysis, SettingField field, string key)
    {
        var type = RemoveNull(field.Property.PropertyType);
        if (AnalysisCatalog.BuiltIn.Find(analysis ?? "")?.ListChoices(key) is [_, ..] names)
            return names.Select(name => new JobSetting(analysis, key, name, field));
        if (field.Setting is not null)
            return ListNames(type).Select(value => new JobSetting(analysis, key, value, field));
        if (SettingChoice.Find(type) is { } choice)
        {
            var keys = choice.Options.SelectMany(option => List(analysis, option.Type, $"{key}."));
            return choice.Options.Select(option => new JobSetting(analysis, $"{key}.{choice.Key}", option.Name, field))
                .Concat(keys.DistinctBy(one => one.Key));
        }
        if (SettingRanges.HasSettings(type))
            return List(analysis, type, $"{key}.");
        if (type.GenericTypeArguments is [var entry] && SettingRanges.HasSettings(entry))
            return List(analysis, entry, $"{key}.{Entry}.");
        return [];
    }

    private static IEnumerable<string?> ListNames(Type type)
    {
        if (type == typeof(bool))
            return ["on", "off"];
        return type.IsEnum ? [.. Enum.GetValues(type).Cast<Enum>().Select(EnumText.Of)] : [null];
    }
}
