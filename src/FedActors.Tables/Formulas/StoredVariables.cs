using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>A job's variables, as its result and its model keep them. They suffice to compute each one again.</summary>
/// <param name="Sources">The columns that they read.</param>
public sealed record StoredVariables(
    ImmutableArray<NamedExpression> Definitions, ImmutableArray<DeclaredColumn> Sources)
{
    public const string Key = "variables";

    public static StoredVariables None { get; } = new([], []);

    public static StoredVariables Of(JobResult result) => Read(result.Find<JsonNode>(Key));

    /// <param name="json">As <see cref="ToJson"/> gives it; null for none.</param>
    /// <exception cref="FaultException">It has another form.</exception>
    public static StoredVariables Read(JsonNode? json) =>
        json is null ? None : SettingsJson.Read<StoredVariables>(json.ToJsonString());

    public JsonNode ToJson() => JsonNode.Parse(SettingsJson.Write(this))!;

    /// <summary>The declarations of the columns that the variables among these names read.</summary>
    public DataDictionary ListSources(IEnumerable<string> names)
    {
        var read = Choose(names).SelectMany(variable => variable.Value.Columns).ToHashSet();
        return new DataDictionary(Sources.Where(column => read.Contains(column.Name)));
    }

    /// <summary>A column for each variable among these names.</summary>
    /// <param name="table">It follows <see cref="ListSources"/>.</param>
    /// <exception cref="FaultException">A definition has a fault.</exception>
    public List<Column> Compute(IEnumerable<string> names, Table table) =>
        [.. Choose(names).Select(variable => variable.Compute(table))];

    private IEnumerable<DerivedColumn> Choose(IEnumerable<string> names) =>
        names.Select(JobVariables.Declare(Definitions, new DataDictionary(Sources)).Find).OfType<DerivedColumn>();
}
