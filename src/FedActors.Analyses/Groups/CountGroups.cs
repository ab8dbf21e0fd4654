using System.Runtime.CompilerServices;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Groups;

/// <summary>
/// The first part of a training or a description. Without noise, it adds the groups of the inputs and the target to
/// the sum of <see cref="CountCohort"/>. The <see cref="SmallGroupRule"/> then decides what later sums may ask. Later
/// parts get the job from <see cref="PlanIn"/>.
/// With noise, nothing is counted or refused.
/// </summary>
public sealed class CountGroups(JobPlan job) : IAnalysis
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    internal const string Sums = "counts of patients in each group";

    private readonly ConditionalWeakTable<AllowedGroups, JobPlan> _plans = [];

    public Disclosure Limits { get; } = job.Privacy.Mode == PrivacyMode.Off
        ? new(MostRounds: 1) { Columns = ReachedColumns.List(job), Sums = [Sums] }
        : new(MostRounds: 0) { Columns = ReachedColumns.List(job) };

    internal CountCohort Cohort => field ??= new CountCohort(job, UsableRows.Select(job));

    private GroupSizesQuestion Question => field ??= new GroupSizesQuestion(job.Model, Cohort.Selection);

    /// <summary>The job without its small groups. The same findings give the same object.</summary>
    public JobPlan PlanIn(State state) =>
        Limits.MostRounds == 0 ? job : _plans.GetValue(state.Find<AllowedGroups>()!, Restrict);

    public Step? NextStep(State state) => state.Sums < Limits.MostRounds ? new SumStep("groups", job, Question) : null;

    public State Fold(State state, OpenSum sum)
    {
        var rule = new SmallGroupRule(job, Question.Read(sum.Totals));
        rule.CheckCohort();
        state = Cohort.Keep(state, sum.Totals);
        var allowed = rule.Apply();
        // For an open model, the next sum says more about the cause.
        if (allowed.Cohort == 0 && job.Model.Kind != ModelKind.None && job.Model.IsDecided)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                "No hospital has a training patient that the job can use.", job.Name,
                "Check job.where, and whether the patients have a value in the target."));
        return state.With(allowed);
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<AllowedGroups>() is not { } allowed)
            return AddFilter(job, result);
        var warning = job.Model.Kind == ModelKind.None ? AnalysisFaults.GroupHidden : AnalysisFaults.InputsChanged;
        foreach (var note in allowed.Notes)
            result = result.Warn(warning, note);
        return Cohort.Finish(state, result);
    }

    internal static JobResult AddFilter(JobPlan job, JobResult result)
    {
        if (job.Where.Length == 0)
            return result;
        return result.Explain($"Patients were selected by: {job.Where}.") with { Where = job.Where };
    }

    private JobPlan Restrict(AllowedGroups allowed)
    {
        var plan = job;
        if (!allowed.Meaning.SequenceEqual(job.Model.Meaning))
            plan = plan with { Model = Preparation.Of(job.Model with { Meaning = allowed.Meaning }).In(job.Model) };
        if (allowed.HasSmallTest)
            plan = plan with { Evaluation = plan.Evaluation with { ByHospitals = false } };
        if (!PatientTotal.IsMissing(job) || !job.Model.IsDecided)
            return plan;
        var distinct = allowed.Cohort < allowed.Rows ? allowed.Cohort : 0;
        return plan with { Patients = allowed.Rows, DistinctPatients = distinct };
    }
}
