using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Survival;

/// <summary>One question of a survival analysis with differential privacy. A costly one is asked several times and
/// averaged, so that the reserve for a crash must pay for only one repeat.</summary>
/// <param name="name">Of its steps. It also finds the totals in the state.</param>
/// <param name="phrase">For <see cref="AnalysisLimits.Sums"/>.</param>
internal sealed class NoisyCurveSum(NoisyCohort cohort, string name, string phrase, int maxLength) : IAnalysis
{
    private const int MaxRepeats = (FitBudget.Parts - 1) / FinalNewtonSteps.MaxParts + 1;

    /// <summary>Gives the parts of the budget for all repeats; 0 if the job skips the question.</summary>
    public required Func<AnalysisState, int> CountParts { get; init; }

    public required Func<AnalysisState, int> CountCells { get; init; }

    /// <summary>Also receives the place of the hospital that answers.</summary>
    public required Func<AnalysisState, int, IPatientQuery> CreateQuery { get; init; }

    /// <summary>Whether it can take more parts than one sum may.</summary>
    public bool IsCostly { get; init; }

    public AnalysisLimits Limits => field ??= new(MaxRounds: IsCostly ? MaxRepeats : 1)
    {
        Sums = [$"{phrase}, with differential privacy"],
        Noise = [cohort.PlanNoise(FinalNewtonSteps.MaxParts, rounds: 1)],
    };

    public MaxVectorLengths MaxVectorLengths => new(maxLength);

    public static FirstCount ReadFirstCount(AnalysisState state) => state.Find<ColumnLocationScales>()!.Count;

    /// <summary>The mean of the repeats; null if the job has skipped the question.</summary>
    public NoisyTotals? Read(AnalysisState state) => Find(state) is { } sum
        ? new NoisyTotals(sum.Totals.Times(1.0 / sum.Repeats), Math.Sqrt(sum.Variance) / sum.Repeats)
        : null;

    public AnalysisState Start(AnalysisState before)
    {
        var parts = CountParts(before);
        if (parts <= 0)
            return before;
        var repeats = (parts - 1) / FinalNewtonSteps.MaxParts + 1;
        return Write(before, new Sum(name, repeats, parts / repeats, new double[CountCells(before)], Variance: 0));
    }

    public Step? NextStep(AnalysisState state)
    {
        if (Find(state) is not { } sum || state.Sums >= sum.Repeats)
            return null;
        var question = ReadFirstCount(state).Hospitals
            .CreateQuestion(cohort, sum.Totals.Length, hospital => CreateQuery(state, hospital));
        return cohort.CreateSumStep(name, sum.PartsOfRepeat, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var before = Find(state)!;
        var variance = before.Variance + sum.Noise * sum.Noise;
        return Write(state, before with { Totals = before.Totals.Plus([.. sum.Totals]), Variance = variance });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static Sum[] ListSums(AnalysisState state) => state.Find<CurveSums>()?.Sums ?? [];

    private Sum? Find(AnalysisState state) => Array.Find(ListSums(state), sum => sum.Name == name);

    private AnalysisState Write(AnalysisState state, Sum sum) =>
        state.With(new CurveSums([.. ListSums(state).Where(other => other.Name != name), sum]));

    private sealed record Sum(string Name, int Repeats, int PartsOfRepeat, double[] Totals, double Variance);

    [StatePart("noisy-curve-sums")]
    private sealed record CurveSums(Sum[] Sums);
}
