using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Reports.Studies;

/// <summary>
/// Lists the settings of a signed job that differ from their defaults. It reads the same records as the analysis. So
/// the list has every property, also one that no job file can set and only a hand-written job has.
/// </summary>
internal sealed class ChangedSettings(ColumnLabels labels)
{
    // The page says these in its own words. The hospital compares the dictionary with its own. The key settings
    // is only a hash, and the analysis reads the key own.
    private static readonly string[] KeysInWords =
        ["name", "study", "settings", "dataset", "analysis", "variables", "dictionary", "minimum-count", "own"];

    private static readonly JsonSerializerOptions Plain =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly string[] ClipKeys = ["privacy.clip", "privacy.derives-clip"];

    /// <summary>Those of the analysis come first. A name is the whole path below <c>job</c>.</summary>
    /// <param name="kind">The job's analysis.</param>
    public static IEnumerable<Fact> List(JobContext job, AnalysisKind kind, ColumnLabels labels)
    {
        var writer = new ChangedSettings(labels);
        var own = writer.ListChanged(kind.ReadOwnSettings(job));
        var common = writer.ListChanged(job.Settings with { Population = null }).Concat(writer.ListChanged(job.Terms))
            .Where(setting => !KeysInWords.Contains(setting.Name));
        if (HasDefaultClip(job))
            common = common.Where(setting => !ClipKeys.Contains(setting.Name));
        return own.Concat(common);
    }

    // Two properties hold the word auto of the clip.
    private static bool HasDefaultClip(JobContext job) => job.Privacy.Clip == 1 && job.Privacy.DerivesClip;

    private IEnumerable<Fact> ListChanged(object record)
    {
        var fields = SettingFields.Of(record.GetType());
        var arguments = fields.Where(field => field.Parameter is not null)
            .Select(field => field.Property.GetValue(record));
        var fresh = SettingFields.ConstructorOf(record.GetType()).Invoke([.. arguments]);
        if (SettingChoice.Find(record.GetType()) is { } choice)
            yield return new(choice.Key, choice.Name(record)!);
        foreach (var field in fields.Where(field => field.Setting?.IsInWords != true))
        {
            var value = field.Property.GetValue(record);
            var key = field.Setting?.Section is { } section ? $"{section}.{field.Key}" : field.Key;
            if (IsRecord(value))
            {
                foreach (var inner in ListChanged(value))
                    yield return new($"{key}.{inner.Name}", inner.Text);
            }
            else if (!IsDefault(field, value, fresh))
            {
                yield return new(key, Write(value, field));
            }
        }
    }

    // fresh has the declared default in each property that is no parameter of its constructor.
    private bool IsDefault(SettingField field, object? value, object fresh)
    {
        var text = Write(value, field);
        if (field.Setting?.Default is { } written && value is not TimeSpan)
            return text == written || IsSameNumber(text, written);
        if (field.Parameter is not { } parameter)
            return text == Write(field.Property.GetValue(fresh), field);
        return parameter.HasDefaultValue && text == Write(parameter.DefaultValue, field);
    }

    private static bool IsSameNumber(string one, string other) =>
        double.TryParse(one, CultureInfo.InvariantCulture, out var first)
        && double.TryParse(other, CultureInfo.InvariantCulture, out var second) && first == second;

    private static bool IsRecord([NotNullWhen(true)] object? value) =>
        value is not (null or ValueType or IEnumerable);

    private string Write(object? value, SettingField? field) => value switch
    {
        _ when field?.IsWord(value) == true => field.Setting!.Word!,
        null => "none",
        bool isOn => isOn ? "on" : "off",
        Enum name => EnumText.Of(name),
        TimeSpan time => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds}s"),
        string { Length: > 0 } text when field?.Setting?.IsExpression == true => labels.Write(text),
        string unit when field?.Key == "unit" => WriteText(unit),
        string text => labels.Quote(text) ?? WriteText(text),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(item => Write(item, field: null)))}]",
        _ when IsRecord(value) => WriteRecord(value),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    // Quotes keep a text from looking like several values.
    private static string WriteText(string text)
    {
        var isWord = text.Length > 0 && text.All(letter => char.IsLetterOrDigit(letter) || letter is '-' or '_');
        return isWord ? text : JsonSerializer.Serialize(text, Plain);
    }

    private string WriteRecord(object record) =>
        $"{{{string.Join(", ", ListChanged(record).Select(setting => $"{setting.Name} = {setting.Text}"))}}}";
}
