using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Faults;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Training;

/// <summary>
/// One sum decides the scales that a training leaves open, and counts its patients if the job does not give their
/// number. Later parts get the completed job from <see cref="PlanIn"/>.
/// </summary>
/// <param name="allowedIn">The job without its small groups.</param>
public sealed class PrepareInputs(JobPlan job, Func<State, JobPlan> allowedIn) : IAnalysis
{
    private readonly bool _isNeeded = !job.Model.IsDecided;

    private readonly ConditionalWeakTable<PreparedInputs, JobPlan> _plans = [];

    public Disclosure Limits => new(_isNeeded ? 1 : 0) { Sums = _isNeeded ? [PreparationStatistics.Sums] : [] };

    /// <summary>The job with its inputs decided. The same findings give the same object.</summary>
    public JobPlan PlanIn(State state) => _isNeeded
        ? _plans.GetValue(state.Find<PreparedInputs>()!, found => Complete(allowedIn(state), found))
        : allowedIn(state);

    public Step? NextStep(State state)
    {
        if (!_isNeeded || state.Sums > 0)
            return null;
        if (job.Privacy.Mode != PrivacyMode.Off)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                "The job has noise, but does not say how to scale its inputs.", "job.inputs", "Give public constants."));
        var allowed = allowedIn(state);
        return new SumStep("prepare", allowed, PreparationStatistics.Before(allowed));
    }

    public State Fold(State state, OpenSum sum)
    {
        var notes = new List<string>();
        var plan = PreparationStatistics.Complete(allowedIn(state), sum.Totals.AsSpan(), notes);
        // Only now are the inputs, the classes and the length of an update known.
        if (ModelRules.Faults(plan, job.Name).Concat(PlanCheck.LayerFaults(plan, job.Name)).ToList() is [_, ..] faults)
            throw new FaultException(faults);
        return state.With(new PreparedInputs(plan.Model.Meaning, plan.Patients, plan.DistinctPatients, [.. notes]));
    }

    public JobResult Finish(State state, JobResult result) => (state.Find<PreparedInputs>()?.Notes ?? [])
        .Aggregate(result, (soFar, note) => soFar.Warn(AnalysisFaults.InputsChanged, note));

    private static JobPlan Complete(JobPlan allowed, PreparedInputs found)
    {
        var plan = allowed.With(Preparation.Of(allowed.Model with { Meaning = found.Meaning }));
        return plan with { Patients = found.Patients, DistinctPatients = found.DistinctPatients };
    }
}

/// <summary>The finding of <see cref="PrepareInputs"/>. Its first three values are those of the plan.</summary>
/// <param name="Notes">One sentence for each column that is left out.</param>
public sealed record PreparedInputs(
    ImmutableArray<string> Meaning, long Patients, long DistinctPatients, ImmutableArray<string> Notes);
