using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Analyses.Training;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Formulas;

/// <summary>Reads the keys that only an analysis knows: <see cref="JobPlan.Settings"/>. Every method throws a
/// <see cref="FaultException"/> that names the key.</summary>
internal sealed class AnalysisSettings
{
    private readonly JsonObject _values;
    private readonly string _prefix;
    private readonly DataDictionary _dictionary;

    /// <param name="keys">All keys of the analysis. Any other key is refused.</param>
    public AnalysisSettings(JobPlan job, params string[] keys)
        : this(JsonNode.Parse(job.Settings)!.AsObject(), "", new DataDictionary(job.Dictionary), keys)
    {
    }

    private AnalysisSettings(JsonObject values, string prefix, DataDictionary dictionary, string[] keys)
    {
        _values = values;
        _prefix = prefix;
        _dictionary = dictionary;
        if (values.Select(pair => pair.Key).Except(keys).FirstOrDefault() is not { } unknown)
            return;
        var general = prefix.Length == 0 ? SettingFields.Of(typeof(JobPlan)).Select(field => field.Key) : [];
        var nearest = NearestName.Of(unknown, keys.Concat(general));
        throw Refuse(InputFaults.UnknownKey, unknown, $"'{unknown}' is not a key of this analysis.",
            nearest is null ? $"Its keys are: {string.Join(", ", keys)}." : $"Did you mean '{nearest}'?");
    }

    public bool Has(string key) => _values.ContainsKey(key);

    public string ReadText(string key) => _values[key] switch
    {
        JsonValue value => (string)value!,
        null => throw Refuse(InputFaults.MissingKey, key, $"The key '{key}' is missing.", "See docs/analyses.md."),
        _ => throw Refuse(InputFaults.WrongType, key, $"'{key}' is not a text.", "Write one text in quotes."),
    };

    /// <summary>One of some words, in upper or lower case.</summary>
    /// <param name="otherwise">Null if the key is required.</param>
    public string ReadChoice(string key, string? otherwise, params string[] choices)
    {
        var accepted = $"Write one of: {string.Join(", ", choices)}.";
        if (!Has(key))
            return otherwise ?? throw Refuse(InputFaults.MissingKey, key, $"The key '{key}' is missing.", accepted);
        var text = ReadText(key);
        return Array.Find(choices, choice => choice.Equals(text, StringComparison.OrdinalIgnoreCase))
            ?? throw Refuse(InputFaults.UnknownName, key, $"'{text}' is not an accepted value.", accepted);
    }

    /// <summary>False if the key is absent.</summary>
    public bool ReadSwitch(string key) =>
        ReadChoice(key, "off", "on", "off", "true", "false", "yes", "no") is "on" or "true" or "yes";

    /// <summary>The items of a list, as they were written; empty if the key is absent.</summary>
    public ImmutableArray<string> ReadList(string key) => _values[key] switch
    {
        null => [],
        JsonArray list when list.All(item => item is JsonValue) => [.. list.Select(item => (string)item!)],
        _ => throw Refuse(InputFaults.WrongType, key, $"'{key}' is not a list.", "Write [a, b, c]."),
    };

    /// <summary>Null if the key is absent.</summary>
    /// <param name="keys">All keys of the section.</param>
    public AnalysisSettings? ReadSection(string key, params string[] keys) => _values[key] switch
    {
        null => null,
        JsonObject section => new AnalysisSettings(section, $"{_prefix}{key}.", _dictionary, keys),
        _ => throw Refuse(
            InputFaults.WrongType, key, $"'{key}' is not a section.", $"Write {key} {{ {keys[0]} = ... }}."),
    };

    public Formula ReadFormula(string key) => Formula.Parse(ReadText(key), _prefix + key, _dictionary);

    /// <summary>A column's name, or an expression.</summary>
    public Expression ReadExpression(string key)
    {
        var text = ReadText(key);
        if (_dictionary.Entries.Any(entry => entry.Name == text))
            text = Syntax.QuoteName(text);
        var source = new Source(
            text, _prefix + key, "Write a column, or an expression such as plogis(0.04 * age - 5).");
        var expression = new Binder(source, _dictionary).Bind(Parser.Read(source));
        return expression.Columns.IsEmpty ? throw source.Refuse(0, $"'{text}' reads no column.") : expression;
    }

    /// <summary>Refuses a key if it is given, because it would be ignored or would give a wrong result.</summary>
    public void Forbid(string key, string reason)
    {
        if (Has(key))
            throw Refuse(InputFaults.NotAllowedTogether, key, $"'{key}' cannot be used here: {reason}.", "Remove it.");
    }

    public FaultException Refuse(FaultNumber number, string key, string what, string fix) =>
        new(new Fault(number, PeerText.Safe(what), PeerText.Safe($"job.{_prefix}{key}"), fix));
}
