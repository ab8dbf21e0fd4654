using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Identity;

namespace FedActors.Core.Studies;

/// <summary>The sum of the hospitals' answers to one step.</summary>
/// <param name="Decoded">For a <see cref="TrainingStep"/>: the mean update, with its weight and its counts.</param>
/// <param name="Code">The code of the sum.</param>
public sealed record OpenSum(DecodedSum Decoded, FixedPointCode Code)
{
    /// <summary>For a <see cref="SumStep"/>: one total for each number of the question. Totals with noise need not be
    /// whole or positive.</summary>
    public ImmutableArray<double> Totals { get; init; } = [];
}

/// <summary>The finding that names the hospitals of an exact analysis, from its first sum on.</summary>
/// <param name="Names">Sorted.</param>
public sealed record FixedHospitals(ImmutableArray<string> Names)
{
    public ImmutableArray<HospitalId> ToIds() => [.. Names.Select(name => new HospitalId(name))];
}
