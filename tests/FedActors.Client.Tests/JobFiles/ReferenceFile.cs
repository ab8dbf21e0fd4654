using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using FedActors.Analyses;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Inputs;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>Generates the job settings in <c>reference.conf</c> from their <see cref="SettingAttribute"/>.</summary>
internal static class ReferenceFile
{
    private const int Columns = 120;
    private const string Indent = "  ";
    private const string FirstLineOfNodes = "# The keys of a node file.";

    /// <summary>Replaces all lines before the keys of a node.</summary>
    public static List<string> Updated(IEnumerable<string> file, AnalysisCatalog catalog) =>
    [
        .. ReferenceTexts.Header.Split('\n'),
        "",
        .. Enclose("job", ListGeneralKeys()),
        .. catalog.Kinds.SelectMany(ListAnalysis),
        "",
        .. file.SkipWhile(line => !line.StartsWith(FirstLineOfNodes, StringComparison.Ordinal)),
    ];

    /// <summary>The section of an analysis, after an empty line.</summary>
    public static IEnumerable<string> ListAnalysis(AnalysisKind analysis) =>
    [
        "",
        .. Wrap($"The further keys of analysis = {analysis.Name}. {analysis.Summary}", depth: 0),
        .. Enclose("job", ListKeys(analysis.SettingsType, depth: 1, analysis)),
    ];

    private static IEnumerable<string> ListGeneralKeys()
    {
        var plain = new[] { typeof(JobTerms), typeof(JobSettings) }.SelectMany(record => ListPlain(record, depth: 1));
        var sections = ListSections(typeof(JobTerms), depth: 1).Concat(ListSections(typeof(JobSettings), depth: 1));
        return [.. plain, .. sections, "", .. ReferenceTexts.Data.Split('\n')];
    }

    private static IEnumerable<string> ListKeys(Type record, int depth, AnalysisKind? analysis = null)
    {
        var further = ReferenceTexts.FurtherKeys.GetValueOrDefault(record)?.Split('\n') ?? [];
        List<string> lines =
            [.. ListPlain(record, depth, analysis: analysis), .. further, .. ListSections(record, depth)];
        return lines.SkipWhile(line => line.Length == 0);
    }

    private static IEnumerable<string> ListPlain(
        Type record, int depth, string? section = null, AnalysisKind? analysis = null)
    {
        var constructor = SettingFields.ConstructorOf(record);
        var declared = constructor.Invoke(
            [.. constructor.GetParameters().Select(one => one.HasDefaultValue ? one.DefaultValue : null)]);
        foreach (var field in SettingFields.Of(record))
        {
            if (field.Setting is not { } setting || setting.Section != section || IsSection(field))
                continue;
            var choices =
                analysis?.ListChoices(field.Key) is [_, ..] names ? $" One of: {string.Join(", ", names)}." : "";
            foreach (var line in Wrap(setting.Meaning + choices, depth))
                yield return line;
            // A key that applies to only some models or columns is commented out. Other jobs would reject it.
            var isComment = setting.Example is not null || setting.OnlyFor is not null;
            var value = setting.Default ?? setting.Example ?? Write(field.Property.GetValue(declared), setting);
            if (setting is { IsAutomatic: true, Default: not null })
                value = SettingAttribute.Auto;
            yield return $"{(isComment ? "# " : "")}{field.Key} = {value}";
        }
    }

    private static bool IsSection(SettingField field) => SettingRanges.HasSettings(field.Property.PropertyType);

    private static IEnumerable<string> ListSections(Type record, int depth) =>
        SettingFields.Of(record).SelectMany(field => ListSection(field, depth));

    private static IEnumerable<string> ListSection(SettingField field, int depth)
    {
        var type = field.Property.PropertyType;
        if (type == typeof(TargetSettings))
        {
            var keys = Enclose("# target", ListKeys(type, depth + 1), "# }");
            return ["", .. Wrap(ReferenceTexts.Target, depth), .. keys];
        }
        if (SettingChoice.Find(type) is { } choice)
            return ["", .. Enclose(field.Key, ListChoice(choice, depth + 1))];
        if (!IsSection(field))
            return [];
        var meaning = field.Setting?.Meaning ?? ReferenceTexts.Sections.GetValueOrDefault(type);
        var moved = ListPlain(typeof(JobTerms), depth + 1, section: field.Key);
        return ["", .. Wrap(meaning, depth), .. Enclose(field.Key, ListKeys(type, depth + 1).Concat(moved))];
    }

    // Each key is explained once. Then each option lists its own keys, with their defaults.
    private static List<string> ListChoice(SettingChoice choice, int depth)
    {
        var lines = Wrap($"{choice.Key}: {choice.Meaning}", depth).ToList();
        var keys = choice.Options.SelectMany(
            option => SettingFields.Of(option.Type), (option, field) => (Declared: option.Create(), Field: field));
        foreach (var (declared, field) in keys.DistinctBy(key => key.Field.Key))
        {
            var setting = field.Setting!;
            var value = setting.Example ?? setting.Word ?? Write(field.Property.GetValue(declared), setting);
            var mark = setting.Example is null ? "" : "# ";
            lines.AddRange([.. Wrap(setting.Meaning, depth), $"{mark}{field.Key} = {value}"]);
        }
        foreach (var option in choice.Options)
        {
            var declared = option.Create();
            var defaults = SettingFields.Of(option.Type).Where(field => field.Setting!.Example is null)
                .Select(field => $"{field.Key} = {Write(field.Property.GetValue(declared), field.Setting!)}");
            var meaning = option.Type.GetCustomAttribute<SettingAttribute>(inherit: false)!.Meaning;
            lines.AddRange(["", .. Wrap(meaning, depth), $"# {choice.Key} = {option.Name}"]);
            lines.AddRange(defaults.Chunk(4).Select(some => $"#   {string.Join(", ", some)}"));
        }
        return lines;
    }

    private static IEnumerable<string> Enclose(string name, IEnumerable<string> lines, string end = "}") =>
        [$"{name} {{", .. lines.Select(line => line.Length == 0 ? "" : Indent + line), end];

    private static string Write(object? value, SettingAttribute setting) => value switch
    {
        _ when setting.IsAutomatic => SettingAttribute.Auto,
        null or 0 or 0.0 when setting.Word is { } word => word,
        bool isOn => isOn ? "on" : "off",
        Enum name => EnumText.Of(name),
        TimeSpan time => $"{time.TotalSeconds}s",
        int or long or double => $"{value}".ToLowerInvariant(),
        string text => $"\"{text}\"",
        IEnumerable list => $"[{string.Join(", ", list.Cast<object>().Select(item => Write(item, setting)))}]",
        _ => throw new InvalidOperationException($"This setting needs a Default or an Example: {setting.Meaning}"),
    };

    private static IEnumerable<string> Wrap(string? text, int depth)
    {
        if (text is null)
            yield break;
        var line = "#";
        foreach (var word in text.Split(' '))
        {
            if (depth * Indent.Length + line.Length + 1 + word.Length > Columns)
            {
                yield return line;
                line = "#";
            }
            line += " " + word;
        }
        yield return line;
    }
}
