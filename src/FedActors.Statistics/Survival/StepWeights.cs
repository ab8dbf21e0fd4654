using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Fits.Times;
using FedActors.Statistics.Regression;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Survival;

/// <summary>Adds the propensity weights, and their squares, in each range that the <see cref="TimeSearch"/> has found.
/// </summary>
internal sealed class StepWeights(SurvivalJob survival, PropensityWeights propensity) : IAnalysis
{
    private const int RangesInSum = 2048, Width = 2;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1 + TimeSearch.MaxRanges / RangesInSum)
    {
        Sums = ["the propensity weights at each of these times, which can be those of single patients"],
    };

    public MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(Width * RangesInSum);

    /// <summary>The step of the range at this place, with its weights if the job has any.</summary>
    public static TimeStep Weigh(AnalysisState state, int index, TimeStep step) => state.Find<Totals>() is { } totals
        ? step with { Weight = totals.Numbers[Width * index], Squares = totals.Numbers[Width * index + 1] }
        : step;

    public Step? NextStep(AnalysisState state)
    {
        var ranges = state.Find<TimeRanges>()!.All.Skip(state.Sums * RangesInSum).Take(RangesInSum).ToList();
        if (ranges.Count == 0)
            return null;
        var question = TableQuestion.AskForReals(Width * ranges.Count, patients => Sum(state, ranges, patients));
        return new SumStep("weights", survival.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var totals = MultiWordEncoding.Read(sum.Totals.AsSpan()) ?? throw Minimiser.CreateScaleFault("large");
        return state.With(new Totals([.. state.Find<Totals>()?.Numbers ?? [], .. totals]));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private double[] Sum(AnalysisState state, List<TimeRange> ranges, JobPatients patients)
    {
        var weights = propensity.Compute(state, survival.Selection.Apply(patients));
        var sums = new double[Width * ranges.Count];
        foreach (var (patient, weight) in survival.ListSeries(patients).Zip(weights))
        {
            var index = TimeRange.Find(ranges, patient);
            if (index < 0)
                continue;
            sums[Width * index] += weight;
            sums[Width * index + 1] += weight * weight;
        }
        return sums;
    }

    [StatePart("step-weights")]
    private sealed record Totals(double[] Numbers);
}
