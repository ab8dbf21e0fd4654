using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Analyses.Describe;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Training;

/// <summary>
/// The first part of a training: one sum decides the scales and categories that the job leaves open. The same sum
/// counts the patients, if the job does not give their number. Later parts get the completed job from
/// <see cref="PlanIn"/>.
/// </summary>
public sealed class PrepareInputs(JobPlan job) : IAnalysis
{
    private readonly bool _isNeeded =
        !job.Model.IsDecided || (PatientTotal.IsMissing(job) && job.Privacy.Mode == PrivacyMode.Off);

    private readonly ConditionalWeakTable<PreparedInputs, JobPlan> _plans = [];

    public Disclosure Limits => new(_isNeeded ? 1 : 0) { Sums = _isNeeded ? [PreparationStatistics.Sums] : [] };

    /// <summary>The job with its inputs decided. The same findings give the same object.</summary>
    public JobPlan PlanIn(State state) => _isNeeded ? _plans.GetValue(state.Find<PreparedInputs>()!, Complete) : job;

    public Step? NextStep(State state)
    {
        if (!_isNeeded || state.Sums > 0)
            return null;
        if (job.Privacy.Mode != PrivacyMode.Off)
            throw new FaultException(new Fault(FaultNumber.NotAllowedTogether,
                "The job has noise, but does not say how to scale its inputs.", "job.inputs", "Give public constants."));
        if (job.Model.IsDecided)
            return new SumStep("prepare", job, new Questionnaire([new PatientsQuestion(Preparation.Of(job.Model))]));
        return new SumStep("prepare", job, PreparationStatistics.Before(job));
    }

    public State Fold(State state, OpenSum sum)
    {
        var notes = new List<string>();
        var totals = sum.Totals.AsSpan();
        var plan = job.Model.IsDecided ? AddPatients(totals) : PreparationStatistics.Complete(job, totals, notes);
        // Only now are the inputs, the classes and the length of an update known.
        if (ModelRules.Faults(plan, job.Name).Concat(PlanCheck.LayerFaults(plan, job.Name)).ToList() is [_, ..] faults)
            throw new FaultException(faults);
        return state.With(new PreparedInputs(plan.Model.Meaning, plan.Patients, plan.DistinctPatients, [.. notes]));
    }

    public JobResult Finish(State state, JobResult result) => (state.Find<PreparedInputs>()?.Notes ?? [])
        .Aggregate(result, (soFar, note) => soFar.Warn(FaultNumber.InputsChanged, note));

    private JobPlan AddPatients(ReadOnlySpan<double> totals)
    {
        var (_, patients, rows) = PatientsQuestion.Read(totals);
        if (rows == 0)
            throw new FaultException(new Fault(FaultNumber.EmptyHospital,
                "No hospital has a training patient that the job can use.", job.Name,
                "Check job.where, and whether the patients have a value in the target."));
        return job with { Patients = rows, DistinctPatients = patients < rows ? patients : 0 };
    }

    private JobPlan Complete(PreparedInputs found)
    {
        var plan = job.With(Preparation.Of(job.Model with { Meaning = found.Meaning }));
        return plan with { Patients = found.Patients, DistinctPatients = found.DistinctPatients };
    }
}

/// <summary>The finding of <see cref="PrepareInputs"/>. Its first three values are those of the plan.</summary>
/// <param name="Notes">One sentence for each column that is left out.</param>
public sealed record PreparedInputs(
    ImmutableArray<string> Meaning, long Patients, long DistinctPatients, ImmutableArray<string> Notes);
