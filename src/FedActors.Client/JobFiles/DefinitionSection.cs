using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Studies;

namespace FedActors.Client.JobFiles;

/// <summary>Reads the sections <c>variables</c> and <c>populations</c> of a study or a job.</summary>
internal static class DefinitionSection
{
    public const string Variables = "variables";
    public const string Populations = "populations";

    /// <param name="owner">Receives the faults.</param>
    public static ImmutableArray<NamedExpression> ReadVariables(HoconReader owner) =>
        ReadAll(owner.Section(Variables), (entry, name) => Read(entry, name, "is") with
        {
            Unit = entry.Text("unit", ""),
            Step = entry.Has("step")
                ? entry.Number("step", 1 / DeclarationRules.MaxMagnitude, DeclarationRules.MaxMagnitude)
                : null,
        });

    /// <inheritdoc cref="ReadVariables"/>
    public static ImmutableArray<NamedExpression> ReadPopulations(HoconReader owner) =>
        ReadAll(owner.Section(Populations), (entry, name) => Read(entry, name, "where"));

    private static NamedExpression Read(HoconReader entry, string name, string key) =>
        new(name, entry.NonEmptyText(key, "The definition is empty.", $"Write {key} = \"age >= 80\"."))
        {
            Label = entry.Text("label", ""),
        };

    private static ImmutableArray<NamedExpression> ReadAll(
        HoconReader section, Func<HoconReader, string, NamedExpression> read)
    {
        var definitions = ImmutableArray.CreateBuilder<NamedExpression>();
        foreach (var name in section.KeysAsWritten)
        {
            var entry = section.Section(name);
            definitions.Add(read(entry, name));
            entry.ReportUnknownKeys();
        }
        return definitions.ToImmutable();
    }
}
