using FedActors.Core.Noise;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisySums;

/// <param name="Values">They need not be whole or positive.</param>
/// <param name="Noise">The standard deviation of each value.</param>
public sealed record NoisyTotals(double[] Values, double Noise);

/// <summary>
/// Asks the same question several times, and averages the sums. The mean is as precise as one sum with all their parts.
/// But the reserve for a crash must pay for only one of them.
/// </summary>
/// <param name="limits">Its most rounds are the repeats.</param>
/// <param name="ask">Gives null if the job skips the sums.</param>
public sealed class RepeatedSum(Func<AnalysisLimits> limits, Func<AnalysisState, Step?> ask) : IAnalysis
{
    /// <summary>The parts of the budget that all repeats of a <see cref="NoisyCohort"/> take.</summary>
    public const int Parts = Repeats * PartsOfRepeat;

    private const int Repeats = 5;
    private const int PartsOfRepeat = 4;

    /// <summary>Five sums over a cohort.</summary>
    /// <param name="name">Of the steps.</param>
    /// <param name="phrase">For <see cref="AnalysisLimits.Sums"/>.</param>
    /// <param name="plan">Gives null if the job skips the sums.</param>
    public RepeatedSum(NoisyCohort cohort, string name, string phrase, Func<AnalysisState, PrivateQuestion?> plan)
        : this(
        () => new(Repeats)
        {
            Sums = [$"{phrase}, with differential privacy"],
            Noise = [cohort.PlanNoise(PartsOfRepeat, Repeats)]
        },
        state => plan(state) is { } question ? cohort.CreateSumStep(name, PartsOfRepeat, question) : null)
    {
    }

    public AnalysisLimits Limits => field ??= limits();

    /// <summary>The longest plan; 0 if it is shorter than <see cref="MaxVectorLengths.Min"/>.</summary>
    public MaxVectorLengths MaxVectorLengths { get; init; }

    /// <summary>Reads the number of used patients and its noise from the first sum, if that is the job's first. The job
    /// then ends if it has dropped most patients.</summary>
    public Func<NoisyTotals, (double Patients, double Noise)>? CountPatients { get; init; }

    /// <param name="otherParts">Those of the job's other sum, which is no dearer than a repeat.</param>
    public static NoiseBudget PlanBudget(JobContext job, int otherParts = 0) =>
        new(job.Privacy) { Parts = Parts + otherParts, MostCostlySum = PartsOfRepeat };

    /// <summary>The mean of the sums; null if the job has skipped them.</summary>
    public static NoisyTotals? Read(AnalysisState state)
    {
        if (state.Find<Added>() is not { } added)
            return null;
        var (totals, variance, sums) = added;
        return new NoisyTotals(Array.ConvertAll(totals, total => total / sums), Math.Sqrt(variance) / sums);
    }

    public Step? NextStep(AnalysisState state) => state.Sums < Limits.MaxRounds ? ask(state) : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (state.Sums == 0 && CountPatients?.Invoke(new NoisyTotals([.. sum.Totals], sum.Noise)) is var (used, noise))
            DroppedPatients.RequireMostUsed(state, used, noise);
        var before = state.Find<Added>() ?? new Added(new double[sum.Totals.Length], Variance: 0, Sums: 0);
        double[] totals = [.. before.Totals.Zip(sum.Totals, (earlier, next) => earlier + next)];
        return state.With(new Added(totals, before.Variance + sum.Noise * sum.Noise, before.Sums + 1));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    [StatePart("repeated-sum")]
    private sealed record Added(double[] Totals, double Variance, int Sums);
}
