using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Runtime.Storage;

namespace FedActors.Hospital.Officer;

/// <summary>
/// Lists the settings of a signed job that differ from their defaults. It reads the same records as the analysis. So
/// the list has every property, also one that no job file can set and only a hand-written job has.
/// </summary>
public static class ChangedSettings
{
    // The page says these in its own words. The hospital compares the dictionary with its own. The key settings
    // is only a hash, and the analysis reads the key own.
    private static readonly string[] KeysInWords =
        ["name", "study", "settings", "dataset", "where", "dictionary", "own"];

    private static readonly string[] ClipKeys = ["privacy.clip", "privacy.derives-clip"];

    /// <summary>Sorted by key. A key is the whole path below <c>job</c>.</summary>
    /// <param name="kind">The job's analysis.</param>
    public static IEnumerable<KeyValuePair<string, string>> List(JobContext job, AnalysisKind kind)
    {
        var common = ListChanged(job.Terms).Concat(ListChanged(job.Settings))
            .Where(setting => !KeysInWords.Contains(setting.Key));
        if (HasDefaultClip(job))
            common = common.Where(setting => !ClipKeys.Contains(setting.Key));
        var own = ListChanged(kind.ReadOwnSettings(job));
        return common.Concat(own).OrderBy(setting => setting.Key, StringComparer.Ordinal);
    }

    // Two properties hold the word auto of the clip.
    private static bool HasDefaultClip(JobContext job) =>
        job.Privacy.Clip == 1 && (job.Privacy.DerivesClip || !job.HasNoise);

    private static IEnumerable<KeyValuePair<string, string>> ListChanged(object record)
    {
        var fields = SettingFields.Of(record.GetType());
        var arguments = fields.Where(field => field.Parameter is not null)
            .Select(field => field.Property.GetValue(record));
        var fresh = SettingFields.ConstructorOf(record.GetType()).Invoke([.. arguments]);
        foreach (var field in fields)
        {
            var value = field.Property.GetValue(record);
            var key = field.Setting?.Section is { } section ? $"{section}.{field.Key}" : field.Key;
            if (IsRecord(value))
            {
                foreach (var inner in ListChanged(value))
                    yield return new($"{key}.{inner.Key}", inner.Value);
            }
            else if (!IsDefault(field, value, fresh))
            {
                yield return new(key, Write(value, field));
            }
        }
    }

    // fresh has the declared default in each property that is no parameter of its constructor.
    private static bool IsDefault(SettingField field, object? value, object fresh)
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

    private static string Write(object? value, SettingField? field) => value switch
    {
        _ when field?.IsWord(value) == true => field.Setting!.Word!,
        null => "none",
        bool isOn => isOn ? "on" : "off",
        Enum name => EnumText.Of(name),
        TimeSpan time => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds}s"),
        string text => WriteText(text),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(item => Write(item, field: null)))}]",
        _ when IsRecord(value) => WriteRecord(value),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    // Quotes keep a text from looking like several values.
    private static string WriteText(string text)
    {
        var isWord = text.Length > 0 && text.All(letter => char.IsLetterOrDigit(letter) || letter is '-' or '_');
        return isWord ? text : JsonSerializer.Serialize(text, StudyJson.Options);
    }

    private static string WriteRecord(object record) =>
        $"{{{string.Join(", ", ListChanged(record).Select(setting => $"{setting.Key} = {setting.Value}"))}}}";
}
