using System.Collections;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>Generates the job settings in <c>reference.conf</c> from their <see cref="SettingAttribute"/>.</summary>
internal static class ReferenceFile
{
    private const int Columns = 120;

    /// <summary>The line that opens each section, and the records with the section's settings.</summary>
    public static (string Opening, Type[] Records)[] Sections { get; } =
    [
        ("job {", [typeof(JobPlan)]),
        ("  model {", [typeof(ModelPlan)]),
        ("  training {", [typeof(TrainingPlan), typeof(ServerPlan), typeof(RobustPlan)]),
        ("  cohort {", [typeof(CohortRules)]),
        ("  secure-aggregation {", [typeof(SecureAggregationPlan)]),
        ("  privacy {", [typeof(PrivacyPlan)]),
        ("  evaluation {", [typeof(EvaluationPlan)]),
        ("  # target {", [typeof(TargetPlan)]),
        ("  # inputs { age {", [typeof(InputPlan)]),
    ];

    /// <summary>Replaces the first paragraph of each section, and keeps all other lines.</summary>
    public static List<string> Updated(IEnumerable<string> file)
    {
        var lines = file.ToList();
        foreach (var (opening, records) in Sections)
        {
            var first = lines.IndexOf(opening) + 1;
            var end = lines.FindIndex(first, line => line.Trim(' ', '#', '}').Length == 0);
            var indent = new string(' ', opening.TakeWhile(letter => letter == ' ').Count() + 2);
            lines.RemoveRange(first, end - first);
            lines.InsertRange(first, records.SelectMany(record => LinesOf(record, indent)));
        }
        return lines;
    }

    /// <summary>The meaning, key and default of each setting of a record.</summary>
    public static IEnumerable<string> LinesOf(Type record, string indent)
    {
        var constructor = SettingFields.ConstructorOf(record);
        var declared = constructor.Invoke(
            [.. constructor.GetParameters().Select(one => one.HasDefaultValue ? one.DefaultValue : null)]);
        foreach (var field in SettingFields.Of(record))
        {
            if (field.Setting is not { } setting)
                continue;
            foreach (var line in Wrapped(setting.Meaning, indent + "#"))
                yield return line;
            // A key that applies to only some models or columns is commented out. Other jobs would reject it as
            // unknown.
            var isComment = setting.Example is not null || setting.Of != 0 || declared is InputPlan;
            var value = setting.Default ?? setting.Example ?? TextOf(field.Property.GetValue(declared), setting);
            yield return $"{indent}{(isComment ? "# " : "")}{field.Key} = {value}";
        }
    }

    private static string TextOf(object? value, SettingAttribute setting) => value switch
    {
        null or 0 or 0.0 when setting.Word is { } word => word,
        bool isOn => isOn ? "on" : "off",
        Enum name => EnumText.Of(name),
        TimeSpan time => $"{time.TotalSeconds}s",
        int or long or double => $"{value}".ToLowerInvariant(),
        string text => $"\"{text}\"",
        IEnumerable<string> texts when texts.Any(text => text.Contains('*')) =>
            $"[{string.Join(", ", texts.Select(text => TextOf(text, setting)))}]",
        IEnumerable list => $"[{string.Join(", ", list.Cast<object>())}]",
        _ => throw new InvalidOperationException($"This setting needs a Default or an Example: {setting.Meaning}"),
    };

    private static IEnumerable<string> Wrapped(string text, string start)
    {
        var line = start;
        foreach (var word in text.Split(' '))
        {
            if (line.Length + 1 + word.Length > Columns)
            {
                yield return line;
                line = start;
            }
            line += " " + word;
        }
        yield return line;
    }
}
