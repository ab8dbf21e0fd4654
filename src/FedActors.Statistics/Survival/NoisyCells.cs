//  The counts behind curves and tests with differential privacy
//      There is a cell for each stratum, group, interval and way of leaving. Negative counts stay, so the noise has
//      the mean 0.
//  Sensitivity: a row adds its weight, times a factor of at most 1, to one cell. A patient's weights add up to 1.

using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Survival;

/// <summary>The layout of a sum of counts.</summary>
/// <param name="Classes">Censored, and then each cause.</param>
internal sealed record NoisyCells(NoisyTimeGrid Grid, int Groups, int Classes)
{
    /// <summary>The combinations of <c>strata()</c>; 1 if the sum ignores them.</summary>
    public int Strata { get; init; } = 1;

    /// <summary>The places for hospitals; 1 if the sum pools them.</summary>
    public int Hospitals { get; init; } = 1;

    public int Length => Hospitals * Strata * Groups * GroupLength;

    private int GroupLength => Grid.Intervals * Classes;

    public static int ReadGroup(PatientRow row) => (int)row.Values[RegressionRow.FurtherValues];

    public int Locate(PatientRow row, int hospital)
    {
        var stratum = hospital * Strata + (Strata > 1 ? row.Stratum : 0);
        return (stratum * Groups + ReadGroup(row)) * GroupLength + Grid.Find(row.Time) * Classes + (int)row.Outcome;
    }

    /// <param name="weights">Null if each row counts as 1.</param>
    public IPatientQuery CreateQuery(int hospital, CappedWeights? weights = null) =>
        new Query(this, Hospitals > 1 ? hospital : 0, weights);

    /// <summary>The tables of all groups, for each stratum.</summary>
    public NoisyLifeTable[][] Read(NoisyTotals totals, ErrorSources errors) => Read(totals, errors, (_, cells) =>
        Array.ConvertAll(cells, count => errors.Add(count, Math.Max(0, count), totals.Noise * totals.Noise)));

    /// <inheritdoc cref="Read(NoisyTotals, ErrorSources)"/>
    /// <param name="readGroup">Gives the cells of a group their errors.</param>
    public NoisyLifeTable[][] Read(
        NoisyTotals totals, ErrorSources errors, Func<int, double[], NoisyNumber[]> readGroup)
    {
        var tables = totals.Values.Chunk(GroupLength)
            .Select((cells, k) => new NoisyLifeTable(Grid, [.. readGroup(k % Groups, cells).Chunk(Classes)], errors));
        return [.. tables.Chunk(Groups)];
    }

    private sealed record Query(NoisyCells Cells, int Hospital, CappedWeights? Weights) : IPatientQuery
    {
        public int ScratchLength => Weights?.ScratchLength ?? 0;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                vector[Cells.Locate(row, Hospital)] += row.Weight * (Weights?.Weigh(row, patient.Scratch) ?? 1);
        }
    }
}
