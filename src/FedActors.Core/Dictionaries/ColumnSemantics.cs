using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Dictionaries;

/// <summary>
/// The part of a column's declaration that a model depends on. Other datasets may differ in range, step and missing
/// value codes.
/// </summary>
/// <param name="Type">As a dictionary writes it.</param>
/// <param name="Unit">Empty if none was declared.</param>
/// <param name="Values">The values of a category, in their order.</param>
public sealed record ColumnSemantics(
    [Caption("Column", SettingText.Column)]
    string Name,
    [Caption("type")]
    string Type,
    [Caption("unit")]
    string Unit,
    [Caption("values")]
    ImmutableArray<string> Values)
{
    /// <summary>The image encoder that a job of version 4.0 signed for the column. It has no effect.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal string? Encoder { get; init; }

    /// <summary>The meaning that a dictionary gives to the column.</summary>
    public static ColumnSemantics Of(DeclaredColumn declared) =>
        new(declared.Name, EnumText.Of(declared.Type), declared.Unit, declared.Values);

    /// <summary>Checks the declaration of a job that applies the model.</summary>
    /// <exception cref="FaultException">FA-2072: the job gives the column another meaning.</exception>
    public void RequireSame(DeclaredColumn declared)
    {
        if (Type != EnumText.Of(declared.Type))
            throw Refuse(declared, $"the type {Type}");
        if (Unit.Length > 0 && declared.Unit.Length > 0 && Unit != declared.Unit)
            throw Refuse(declared, $"the unit {Unit}");
        if (!Values.SequenceEqual(declared.Values))
            throw Refuse(declared, $"the values [{string.Join(", ", Values)}], in this order");
    }

    private static FaultException Refuse(DeclaredColumn declared, string trained) => new(new Fault(
        JobFaults.DeclarationDiffers,
        UntrustedText.Sanitize(
            $"The job defines '{declared.Name}' differently from the model, which needs {trained}."),
        "job.model.from", "Declare the column as the model's job did. If needed, convert it in the queries."));
}
