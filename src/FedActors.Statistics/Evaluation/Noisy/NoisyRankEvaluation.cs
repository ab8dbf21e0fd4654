using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>An evaluation whose vector begins with a <see cref="RankTable"/>.</summary>
/// <param name="tableWeight">The factor with which the vector holds the table.</param>
/// <param name="influences">As <see cref="EvaluationProgress.Influences"/>.</param>
internal abstract class NoisyRankEvaluation(RankTable table, double tableWeight, NoisyEstimate? influences)
    : NoisyEvaluation
{
    private readonly double _tableWeight = tableWeight;
    private readonly NoisyEstimate? _influences = influences;

    protected RankTable Table { get; } = table;

    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector) =>
        Table.Add(prediction, outcome, weight * _tableWeight, vector);

    public override IEnumerable<PerformanceRow> Summarise(PerformanceRow group, double[] totals, double noise)
    {
        var patients = CountPatients(totals, _ => true);
        var cells = Table.Entries.Count(entry => entry.Sum == RankSum.Patients);
        if (!ExceedsNoise(patients, GetCountNoise(noise) * Math.Sqrt(cells)))
            return [group];
        var row = group with { Patients = PublishedCount.Unrounded(Math.Round(patients)) };
        var concordance = EstimateConcordance(totals, noise);
        if (!CanShow(concordance))
            return [row];
        var events = PublishedCount.Unrounded(Math.Round(CountPatients(totals, entry => entry.IsEvent)));
        return [AddFigures(row with { Events = events }, concordance, totals)];
    }

    public NoisyConcordance EstimateConcordance(double[] totals, double noise)
    {
        var own = ReadTable(totals, noise);
        return new NoisyConcordance(Table, own.Values, own.Noise, _influences);
    }

    /// <summary>Whether the estimate stands out from the noise.</summary>
    public abstract bool CanShow(NoisyConcordance concordance);

    /// <summary>Completes a group's row, which has its counts.</summary>
    protected abstract PerformanceRow AddFigures(PerformanceRow row, NoisyConcordance concordance, double[] totals);

    /// <summary>The totals as <see cref="RankTable.Add"/> gives them with the weight 1.</summary>
    protected NoisyTotals ReadTable(double[] totals, double noise) =>
        new(Array.ConvertAll(totals[..Table.Length], total => total / _tableWeight), noise / _tableWeight);

    protected double CountPatients(double[] totals, Func<RankEntry, bool> isChosen) =>
        AddUp(totals, RankSum.Patients, isChosen);

    protected double AddUp(double[] totals, RankSum sum, Func<RankEntry, bool> isChosen) =>
        Table.Total(Table.Read(totals), sum, isChosen) / _tableWeight;

    /// <summary>The standard deviation of the patients in one cell.</summary>
    protected double GetCountNoise(double noise) => noise / _tableWeight / Table.GetWeight(RankSum.Patients);
}
