using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;

namespace FedActors.Learning.Models;

/// <summary>
/// One entry of <c>model.settings</c>: a number, a boolean or a short name for the script. A value is never
/// a path or code, so a job can only choose among the cases that the approved script offers.
/// </summary>
/// <param name="Key">As the job file writes it.</param>
/// <param name="Value">As the job file writes it.</param>
public sealed record ScriptSetting(string Key, string Value)
{
    /// <summary>The largest number of settings in a job.</summary>
    public const int MaxSettings = 64;

    /// <summary>The largest length of a key or a value, in characters.</summary>
    public const int MaxLength = 64;

    /// <summary>Whether the key is a short name.</summary>
    public bool HasValidKey => IsName(Key);

    /// <summary>Whether the value is a number, a boolean or a short name.</summary>
    public bool HasValidValue => ConvertValue() is not null;

    /// <summary>Reads an entry of <see cref="ModelPlan.Settings"/>. The result may be invalid.</summary>
    public static ScriptSetting Parse(string line)
    {
        var parts = line.Split('=', 2);
        return new ScriptSetting(parts[0], parts.Length == 2 ? parts[1] : "");
    }

    /// <summary>Whether a job file can give these entries of <see cref="ModelPlan.Settings"/>.</summary>
    public static bool AreValid(ImmutableArray<string> lines)
    {
        if (lines.Length > MaxSettings)
            return false;
        var settings = lines.Select(Parse).ToList();
        return settings.TrueForAll(setting => setting.HasValidKey && setting.HasValidValue)
            && settings.DistinctBy(setting => setting.Key).Count() == settings.Count;
    }

    /// <summary>The settings as a script gets them.</summary>
    /// <param name="lines">Valid entries of <see cref="ModelPlan.Settings"/>.</param>
    public static JsonObject ToJson(ImmutableArray<string> lines) =>
        new(lines.Select(Parse).Select(setting => KeyValuePair.Create(setting.Key, setting.ConvertValue())));

    /// <summary>The entry in <see cref="ModelPlan.Settings"/>.</summary>
    public override string ToString() => $"{Key}={Value}";

    private static bool IsName(string text) => text.Length is > 0 and <= MaxLength && char.IsAsciiLetter(text[0])
        && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');

    private JsonNode? ConvertValue()
    {
        if (Value is "true" or "on" or "yes")
            return true;
        if (Value is "false" or "off" or "no")
            return false;
        if (IsName(Value))
            return Value;
        if (Value.Length > MaxLength || Value.Any(char.IsControl))
            return null;
        if (long.TryParse(Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var whole))
            return whole;
        const NumberStyles Real =
            NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;
        if (!double.TryParse(Value, Real, CultureInfo.InvariantCulture, out var number) || !double.IsFinite(number))
            return null;
        // The exponent keeps 1.0 a real number in Python. 17 digits give the same double again.
        return JsonNode.Parse(number.ToString("E16", CultureInfo.InvariantCulture));
    }
}
