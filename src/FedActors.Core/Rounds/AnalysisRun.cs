using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Core.Rounds;

/// <summary>
/// Leads a job's analysis through the rounds, and enforces the rules that hold for every analysis. The hub and each
/// hospital call the same methods with the same sums. So they reach the same states and the same questions.
/// </summary>
public sealed class AnalysisRun(JobPlan job, IAnalysis analysis)
{
    public JobPlan Job => job;

    public Disclosure Limits => analysis.Limits;

    /// <summary>The state of round 1.</summary>
    /// <param name="weights">The job's start weights; <see cref="GlobalModel.None"/> if it names none.</param>
    public State Start(GlobalModel weights) => analysis.Start(State.Empty with { Weights = weights });

    /// <summary>Whether the job itself leads to this first state.</summary>
    public bool IsStart(State state)
    {
        if (job.Start is not { } named)
            return Start(GlobalModel.None).Hash == state.Hash;
        var weights = state.Weights.As(job.Model.Layout).WithoutState();
        return weights.Hash == named && Start(weights).Hash == state.Hash;
    }

    /// <summary>The next step; null if the job is finished.</summary>
    /// <exception cref="FaultException">The step is beyond the limits of the analysis, or lacks the job's noise.
    /// </exception>
    public Step? NextStep(State state)
    {
        if (analysis.NextStep(state) is not { } step)
            return null;
        if (state.Sums >= Limits.MostRounds)
            throw Mismatch($"This is round {state.Sums + 1}, but the job has at most {Limits.MostRounds}.");
        if (step.Plan.Privacy.Mode != job.Privacy.Mode)
            throw Mismatch($"The step '{step.Name}' has another privacy mode than its job.");
        return step;
    }

    /// <summary>The round in which these hospitals answer the next step.</summary>
    /// <exception cref="FaultException">The job is finished, or an exact job began with other hospitals.</exception>
    public RoundTask PlanRound(State state, ImmutableArray<HospitalId> cohort)
    {
        var step = NextStep(state) ?? throw Mismatch($"This is round {state.Sums + 1}, but the plan ends before it.");
        var model = step is TrainingStep ? state.Weights.As(step.Plan.Model.Layout) : GlobalModel.None;
        if (!Limits.IsExact)
            return new RoundTask(this, state, step, cohort) { Model = model };
        if (state.Find<FixedHospitals>() is { } first && !first.ToIds().SequenceEqual(cohort))
            throw Mismatch($"Every sum of this exact job must hold {string.Join(", ", first.Names)}.");
        // The thresholds of the secure sum follow from these rules. So no hospital signs a smaller survivor set.
        return new RoundTask(this, state, step with { Plan = step.Plan.NeedingAll(cohort) }, cohort) { Model = model };
    }

    /// <summary>The state after a round.</summary>
    /// <exception cref="FaultException">The sum ends the job.</exception>
    public State Fold(RoundTask round, DecodedSum sum)
    {
        var state = round.State with { Loss = double.NaN };
        if (Limits.IsExact && state.Sums == 0)
            state = state.With(new FixedHospitals([.. round.Cohort.Select(hospital => $"{hospital}")]));
        var open = new OpenSum(sum, round.Code);
        if (round.Step is SumStep step)
            open = open with { Totals = ReadTotals(step, sum) };
        return analysis.Fold(state, open) with { Sums = state.Sums + 1 };
    }

    /// <summary>What the finished job publishes.</summary>
    /// <param name="rounds">All committed rounds.</param>
    public JobResult Finish(State state, IReadOnlyList<RoundRecord> rounds)
    {
        var result = analysis.Finish(state, RoundSummary.Begin(job, rounds));
        if (state.Find<FixedHospitals>() is { } all)
            result = result with { Plan = result.Plan!.NeedingAll(all.ToIds()) };
        return RoundSummary.Complete(result, rounds);
    }

    private static ImmutableArray<double> ReadTotals(SumStep step, DecodedSum sum)
    {
        if (sum.Failed > 0)
            throw new FaultException(ExitCode.Failed, new Fault(FaultNumber.JobFailed,
                $"{sum.Failed} of {sum.Parties} hospitals could not answer the step '{step.Name}'.", "",
                "The logs of these hospitals say why. Correct the cause, then submit the job again."));
        var privacy = step.Plan.Privacy;
        if (privacy.Mode == PrivacyMode.Off)
            return [.. sum.Counts.Select(count => (double)count)];
        // A sum with noise arrives as a mean over the public numbers of patients, in units of the clip.
        var unit = sum.TotalWeight * privacy.Clip / privacy.SamplingRate;
        return [.. sum.Mean.Select(mean => mean * unit)];
    }

    private static FaultException Mismatch(string what) => new(ExitCode.Failed, new Fault(
        FaultNumber.SecaggPlanMismatch, what, "", "Use the same version of FedActors at the hub and the hospitals."));
}
