using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;

namespace FedActors.Infrastructure.Hocon;

/// <summary>
/// Reads one section of a HOCON file and collects all its errors: wrong types, out-of-range values and missing keys.
/// <see cref="ReportUnknownKeys"/> reports each unknown key along with the closest known name. An invalid value is read
/// as a default so that reading can continue.
/// </summary>
public sealed class HoconReader : ISectionReader
{
    /// <summary>
    /// The pseudo file name of settings that come from Python or R. R cannot tell a scalar from a list of one value, so
    /// only these settings may give a scalar in place of a list.
    /// </summary>
    public const string Notebook = "notebook";

    // Reading stops at this many faults. Each fault is costly: it may quote a long list, and searches for the nearest
    // known name.
    private const int MaxFaults = 100;

    private readonly string _file;
    private readonly string _path;
    private readonly List<Fault> _faults;
    private readonly Dictionary<string, HoconValue> _values = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _requestedKeys = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HoconReader> _sections = new(StringComparer.Ordinal);

    // True if the section's key holds a value instead of a section. Only that is reported, not each missing key.
    private readonly bool _isMisplaced;

    private HoconReader(HoconValue? value, string file, string path, List<Fault> faults)
    {
        _file = file;
        _path = path;
        _faults = faults;
        if (value is null || value.IsEmpty)
            return;
        if (!value.IsObject())
        {
            Report(InputFaults.WrongType, $"'{FormatForFault(value)}' is not a section.",
                "", "Write { ... }.");
            _isMisplaced = true;
            return;
        }
        foreach (var (key, item) in value.GetObject().Items)
            _values[key] = item;
    }

    /// <summary>
    /// Reads the section <paramref name="path"/> of <paramref name="config"/>. A missing section reads as empty.
    /// </summary>
    /// <param name="file">The file that faults name.</param>
    /// <param name="faults">Receives the faults.</param>
    public static HoconReader Of(Config config, string path, string file, List<Fault> faults) =>
        new(config.HasPath(path) ? config.GetValue(path) : null, file, path, faults);

    /// <summary>Reports each key outside the file's only section.</summary>
    /// <param name="section">job, node or policy.</param>
    /// <param name="others">Other sections that are allowed in the file.</param>
    public static void ReportStrayKeys(
        Config config, string section, string file, List<Fault> faults, params string[] others)
    {
        foreach (var key in Of(config.Root.AtKey("root"), "root", file, []).Keys.Except([section, .. others]))
        {
            var suggestion = ReferenceConfig.PathTo(key, section) ?? SpellingSuggestion.FindClosest(key, [section]);
            var hint = suggestion is null ? "" : $"Did you mean '{suggestion}'? ";
            faults.Add(new Fault(InputFaults.UnknownKey, $"'{key}' is not a known key.", $"{file}: {key}",
                $"{hint}A {section} file has only one section: {section} {{ ... }}."));
        }
    }

    /// <summary>The keys of this section, sorted by name.</summary>
    public IReadOnlyList<string> Keys => [.. _values.Keys.Order(StringComparer.Ordinal)];

    /// <summary>The keys of this section, in the order of the file.</summary>
    public IReadOnlyList<string> KeysAsWritten => [.. _values.Keys];

    /// <summary>The keys that nobody has asked for, sorted by name.</summary>
    public IReadOnlyList<string> UnreadKeys => [.. Keys.Where(key => !_requestedKeys.Contains(key))];

    /// <summary>The path of this section or of one of its keys.</summary>
    public string GetPath(string key = "") => key.Length == 0 ? _path : $"{_path}.{key}";

    /// <summary>The file of this section, as faults name it.</summary>
    public string File => _file;

    /// <summary>The absolute folder of the file. Relative paths start here.</summary>
    public string Folder => Path.GetDirectoryName(Path.GetFullPath(_file))!;

    public bool Has(string key)
    {
        _requestedKeys.Add(key);
        return _values.TryGetValue(key, out var value) && !value.IsEmpty;
    }

    /// <summary>Whether the key holds a section, and not a value.</summary>
    public bool HasSection(string key) => Has(key) && _values[key].IsObject();

    /// <summary>Whether the key holds a list.</summary>
    public bool HasList(string key) => Has(key) && IsList(_values[key]);

    public string Text(string key, string? otherwise = null)
    {
        if (!TryGetValue(key, otherwise is not null, out var value))
            return otherwise ?? "";
        if (IsText(value))
            return value.GetString();
        Report(InputFaults.WrongType, $"'{FormatForFault(value)}' is not a string.",
            key, "Write a single word, or put the text in quotes.");
        return otherwise ?? "";
    }

    /// <summary>The absolute path that the key names; empty if it names none.</summary>
    public string FilePath(string key, string? otherwise = null) =>
        Text(key, otherwise) is { Length: > 0 } path ? Path.Combine(Folder, path) : "";

    /// <summary>A text that must not be empty.</summary>
    /// <param name="what">The fault if the text is empty.</param>
    public string NonEmptyText(string key, string what, string fix)
    {
        var text = Text(key);
        if (text.Length == 0 && !IsFaulty(key))
            Report(InputFaults.MissingKey, what, key, fix);
        return text;
    }

    /// <summary>One of <paramref name="names"/>. Any other value is a fault, which suggests the nearest name.</summary>
    public string OneOf(string key, IReadOnlyCollection<string> names, string? otherwise = null)
    {
        var text = Text(key, otherwise);
        if (names.Contains(text))
            return text;
        // A missing key or a wrong type already has its fault.
        if (!Has(key) || IsFaulty(key))
            return names.First();
        var nearest = SpellingSuggestion.FindClosest(text, names);
        Report(InputFaults.UnknownName, $"'{text}' is not an accepted value.",
            key, (nearest is null ? "" : $"Did you mean '{nearest}'? ") + "Accepted values: "
                + $"{string.Join(", ", names)}.");
        return names.First();
    }

    public long Integer(string key, long minimum, long maximum, long? otherwise = null) =>
        ReadInRange(key, "a whole number", minimum, maximum, otherwise);

    public double Number(string key, double minimum, double maximum, double? otherwise = null) =>
        ReadInRange(key, "a number", minimum, maximum, otherwise);

    public bool Switch(string key, bool? otherwise = null)
    {
        if (!TryGetValue(key, otherwise is not null, out var value))
            return otherwise ?? false;
        switch (IsText(value) ? value.GetString() : "")
        {
            case "on" or "true" or "yes": return true;
            case "off" or "false" or "no": return false;
            default:
                Report(InputFaults.WrongType, $"'{FormatForFault(value)}' is neither on nor off.",
                    key, "Write on or off.");
                return otherwise ?? false;
        }
    }

    public TimeSpan Duration(string key, TimeSpan minimum, TimeSpan maximum, TimeSpan? otherwise = null)
    {
        if (!TryGetValue(key, otherwise is not null, out var value))
            return otherwise ?? minimum;
        if (!IsText(value) || ParseDuration(value.GetString().Trim()) is not { } duration)
        {
            Report(InputFaults.WrongType, $"'{FormatForFault(value)}' is not a duration.",
                key, "Write a number with a unit, for example 500ms, 60s, 5m or 1h.");
            return otherwise ?? minimum;
        }
        if (duration >= minimum && duration <= maximum)
            return duration;
        Report(InputFaults.ValueOutOfRange, $"{FormatForFault(value)} is out of range.",
            key, Invariant($"Write a duration from {minimum.TotalSeconds:R}s to {maximum.TotalSeconds:R}s."));
        return duration < minimum ? minimum : maximum;
    }

    /// <inheritdoc />
    public long Size(string key)
    {
        const string Units = "KMG";
        var text = Text(key);
        if (text is [.. var digits, var unit] && Units.Contains(unit)
            && uint.TryParse(digits, CultureInfo.InvariantCulture, out var number))
            return (long)number << 10 * (1 + Units.IndexOf(unit));
        if (!IsFaulty(key))
            Report(InputFaults.WrongType, $"'{text}' is not a size.", key,
                "Write a whole number with the unit K, M or G, for example 500M or 16G.");
        return 0;
    }

    /// <summary>A list of texts. A missing list reads as empty.</summary>
    public IReadOnlyList<string> Texts(string key)
    {
        if (!TryGetValue(key, true, out var value))
            return [];
        if (_file == Notebook && IsText(value))
            return [value.GetString()];
        if (IsList(value) && value.GetArray().All(IsText))
            return [.. value.GetArray().Select(item => item.GetString())];
        Report(InputFaults.WrongType, $"'{FormatForFault(value)}' is not a list.", key, "Write [a, b, c].");
        return [];
    }

    /// <summary>As <see cref="Texts"/>, for the values of a table. The word null can be such a value.</summary>
    public IReadOnlyList<string> Cells(string key) =>
        Has(key) && IsList(_values[key]) && _values[key].GetArray().All(item => item.IsString())
            ? [.. _values[key].GetArray().Select(item => item.GetString() ?? "null")]
            : Texts(key);

    /// <summary>A list of different hospitals. A missing list reads as empty.</summary>
    public ImmutableArray<HospitalId> Hospitals(string key)
    {
        var hospitals = new List<HospitalId>();
        var seen = new HashSet<string>();
        foreach (var name in Texts(key))
        {
            if (!HospitalId.IsValid(name))
                Report(InputFaults.ValueOutOfRange, $"'{name}' is not a valid hospital name.",
                    key, $"Use 1 to {HospitalId.MaxLength} characters on one line.");
            else if (!seen.Add(name))
                Report(InputFaults.DuplicateName, $"'{name}' appears twice.", key, "List each hospital only once.");
            else
                hospitals.Add(new HospitalId(name));
        }
        return [.. hospitals];
    }

    /// <summary>The items of a list of values. Each reader holds one item under the list's key, and reports its faults
    /// there. A missing list reads as empty.</summary>
    public IReadOnlyList<HoconReader> Items(string key)
    {
        if (Texts(key).Count == 0)
            return [];
        return IsList(_values[key])
            ? [.. _values[key].GetArray().Select(CreateItemReader)]
            : [CreateItemReader(_values[key])];

        HoconReader CreateItemReader(HoconValue item) =>
            new(null, _file, _path, _faults) { _values = { [key] = item } };
    }

    /// <summary>A section within this one. A missing section reads as empty.</summary>
    public HoconReader Section(string key)
    {
        _requestedKeys.Add(key);
        if (!_sections.TryGetValue(key, out var section))
            _sections.Add(key, section = new HoconReader(_values.GetValueOrDefault(key), _file, GetPath(key), _faults));
        return section;
    }

    ISectionReader ISectionReader.Section(string key) => Section(key);

    /// <summary>The entries of a list of sections; empty if the key holds anything else.</summary>
    public IReadOnlyList<HoconReader> Entries(string key)
    {
        if (!Has(key) || !IsList(_values[key]))
            return [];
        var entries = _values[key].GetArray();
        if (!entries.All(entry => entry.IsObject()))
            return [];
        return [.. entries.Select((entry, i) => new HoconReader(entry, _file, $"{GetPath(key)}[{i + 1}]", _faults))];
    }

    /// <summary>The whole section as a tree of texts, for <see cref="HoconWriter"/>.</summary>
    public JsonObject ToTree()
    {
        var tree = new JsonObject();
        foreach (var key in _values.Keys.Where(key => Has(key) || _values[key].IsObject()))
        {
            if (_values[key].IsObject())
                tree[key] = Section(key).ToTree();
            else if (Entries(key) is [_, ..] entries)
                tree[key] = new JsonArray([.. entries.Select(entry => entry.ToTree())]);
            else if (IsList(_values[key]))
                tree[key] = HoconWriter.CreateList(Cells(key));
            else
                tree[key] = Text(key);
        }
        return tree;
    }

    /// <summary>
    /// Whether this key has a fault. Then its value is only a default, and no further fault should be reported.
    /// </summary>
    public bool IsFaulty(string key) => _faults.Any(fault => fault.Where == $"{_file}: {GetPath(key)}");

    /// <summary>Adds a fault about one of this section's keys, or about a key below it.</summary>
    /// <param name="key">Empty for the section itself.</param>
    /// <exception cref="FaultException">The limit of faults is reached.</exception>
    public void Report(FaultNumber number, string what, string key, string fix)
    {
        _faults.Add(new Fault(number, what, $"{_file}: {GetPath(key)}", fix));
        if (_faults.Count >= MaxFaults)
            throw new FaultException(_faults);
    }

    /// <summary>Reports every key that was not read as unknown.</summary>
    public void ReportUnknownKeys()
    {
        foreach (var key in UnreadKeys)
        {
            var nearest = SpellingSuggestion.FindClosest(key, _requestedKeys)
                ?? ReferenceConfig.PathTo(key, _path.Split('.')[0]);
            Report(InputFaults.UnknownKey, $"'{key}' is not a known key.",
                key, nearest is null
                    ? $"Remove the key. Known keys: {string.Join(", ", _requestedKeys)}."
                    : $"Did you mean '{nearest}'?");
        }
    }

    private T ReadInRange<T>(string key, string kind, T minimum, T maximum, T? otherwise) where T : struct, INumber<T>
    {
        if (!TryGetValue(key, otherwise is not null, out var value))
            return otherwise ?? minimum;
        var fix = Invariant($"Write {kind} from {minimum} to {maximum}.");
        // A whole number may be spelled 5.0 or 1e6.
        var text = IsText(value) ? value.GetString() : "";
        if (!T.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) || !T.IsFinite(number))
        {
            Report(InputFaults.WrongType, $"'{FormatForFault(value)}' is not {kind}.", key, fix);
            return otherwise ?? minimum;
        }
        if (number < minimum || number > maximum)
            Report(InputFaults.ValueOutOfRange, Invariant($"{number} is out of range."), key, fix);
        return T.Clamp(number, minimum, maximum);
    }

    private bool TryGetValue(string key, bool optional, out HoconValue value)
    {
        value = _values.GetValueOrDefault(key)!;
        if (Has(key))
            return true;
        if (!optional && !_isMisplaced)
            Report(InputFaults.MissingKey, $"The key '{key}' is missing.", key, "Add the key.");
        return false;
    }

    // Akka's IsArray() returns false for [].
    private static bool IsList(HoconValue value) => value.Values.OfType<HoconArray>().Any();

    // Akka treats null as a text. This reader refuses null, so that null cannot silently remove a limit.
    private static bool IsText(HoconValue value) => value.IsString() && value.GetString() is not null;

    // Akka's reader takes a number without a unit as milliseconds, and "infinite" as -1. Here a unit is required,
    // because a deadline that is wrong by a factor of 1,000 is noticed too late.
    private static TimeSpan? ParseDuration(string text)
    {
        var digits = text.Length - text.TrimStart([.. "0123456789."]).Length;
        if (digits == 0 || !double.TryParse(text[..digits], CultureInfo.InvariantCulture, out var amount))
            return null;
        TimeSpan? unit = text[digits..].Trim() switch
        {
            "ms" or "milliseconds" => TimeSpan.FromMilliseconds(1),
            "s" or "second" or "seconds" => TimeSpan.FromSeconds(1),
            "m" or "minute" or "minutes" => TimeSpan.FromMinutes(1),
            "h" or "hour" or "hours" => TimeSpan.FromHours(1),
            "d" or "day" or "days" => TimeSpan.FromDays(1),
            _ => null,
        };
        return unit?.TotalDays * amount <= 1e6 ? unit * amount : null;
    }

    private static string FormatForFault(HoconValue value)
    {
        var text = value switch
        {
            _ when value.IsString() => value.GetString() ?? "null",
            _ when value.IsArray() => "[...]",
            _ when value.IsObject() => "{...}",
            _ => "",
        };
        if (Fault.MayHoldPassword(text))
            return "...";
        return text.Length <= 60 ? text : text[..60] + "...";
    }
}
