using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Describe;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;

namespace FedActors.Learning.Training;

/// <summary>
/// One sum decides the scales that a training leaves open, and counts its patients if the job does not give their
/// number. It follows <see cref="CountGroups"/>. Later parts get the completed job from <see cref="JobIn"/>.
/// </summary>
public sealed class PrepareInputs(TrainingJob job) : IAnalysis
{
    private readonly bool _isNeeded = !job.IsDecided;
    private readonly ConditionalWeakTable<AllowedGroups, TrainingJob> _allowed = [];
    private readonly ConditionalWeakTable<PreparedInputs, TrainingJob> _completed = [];

    public Disclosure Limits => new(_isNeeded ? 1 : 0) { Sums = _isNeeded ? [InputStatistics.Sums] : [] };

    public VectorLengths Longest => _isNeeded ? new(InputStatistics.Before(job.Inputs).Length) : default;

    /// <summary>The job with its inputs decided. The same findings give the same object.</summary>
    public TrainingJob JobIn(State state)
    {
        if (!_isNeeded)
            return FindAllowed(state);
        return _completed.GetValue(state.Find<PreparedInputs>()!, found => Complete(FindAllowed(state), found));
    }

    public Step? NextStep(State state)
    {
        if (!_isNeeded || state.Sums > 0)
            return null;
        var allowed = FindAllowed(state);
        return allowed.Ask("prepare", InputStatistics.Before(allowed.Inputs));
    }

    public State Update(State state, OpenSum sum)
    {
        var allowed = FindAllowed(state);
        var found = InputStatistics.Complete(allowed.Inputs, sum.Totals.AsSpan());
        // Only now is the length of an update known.
        SettingFault.ThrowIfAny(ModelRules.FindFaults(Complete(allowed, found)));
        return state.With(found);
    }

    public JobResult Finish(State state, JobResult result)
    {
        foreach (var note in state.Find<PreparedInputs>()?.Notes ?? [])
            result = result.Warn(AnalysisFaults.InputsChanged, note);
        return result;
    }

    private static TrainingJob Complete(TrainingJob allowed, PreparedInputs found) =>
        allowed.With(found.Form) with
        {
            Patients = allowed.Patients > 0 ? allowed.Patients : found.Rows,
            DistinctPatients = found.Patients < found.Rows ? found.Patients : 0,
        };

    // The job without its small groups.
    private TrainingJob FindAllowed(State state) => _allowed.GetValue(state.Find<AllowedGroups>()!, Restrict);

    private TrainingJob Restrict(AllowedGroups groups)
    {
        var allowed = job with { Model = job.Model.With(groups.Form) };
        if (job.Evaluation.Selects ? groups.HasSmallValidation : groups.HasSmallTest)
            allowed = allowed with { HasSmallRoundTest = true };
        if (job.Patients > 0 || _isNeeded)
            return allowed;
        var distinct = groups.Cohort < groups.Rows ? groups.Cohort : 0;
        return allowed with { Patients = groups.Rows, DistinctPatients = distinct };
    }
}
