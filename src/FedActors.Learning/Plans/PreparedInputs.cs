using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Statistics.Regression;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.Plans;

/// <summary>What the first sums of a training without differential privacy have decided.</summary>
/// <param name="Patients">Those who train.</param>
/// <param name="Rows">The rows of these patients.</param>
/// <param name="HasSmallTest">Whether the held-out patients are a small group.</param>
/// <param name="HasSmallValidation">Whether the validation patients are a small group.</param>
[StatePart("prepared-inputs")]
internal sealed record PreparedInputs(long Patients, long Rows, bool HasSmallTest, bool HasSmallValidation)
{
    /// <summary>The hospitals that have counted.</summary>
    public int Hospitals { get; init; }

    /// <summary>Null for a script.</summary>
    public ModelDesign? Design { get; init; }

    /// <summary>The groups that are too small for robust errors.</summary>
    public RareGroup[] RareGroups { get; init; } = [];

    /// <summary>A state of version 5.0 has only the name of the first such group; otherwise null.</summary>
    public string? RareGroup { get; init; }

    /// <summary>The warnings about constant inputs.</summary>
    public ImmutableArray<ChangeNote> Notes { get; init; } = [];
}
