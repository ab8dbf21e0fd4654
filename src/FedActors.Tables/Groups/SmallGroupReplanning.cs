using System.Collections.Concurrent;
using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>A job with its first sum.</summary>
/// <param name="Rest">The parts that follow it.</param>
public sealed record CountedJob(CohortCountStage Cohort, IEnumerable<IAnalysis> Rest);

/// <summary>Keeps small groups out of the sums of a job that has formulas. If its first sum finds one, the
/// <see cref="SmallGroupFormulaRule"/> changes the job, and the job begins again. So no later part ever meets a small
/// group.
/// </summary>
public sealed class SmallGroupReplanning : IAnalysis
{
    /// <summary>A job that still has a small group after so many further counts ends.</summary>
    public const int MaxRecounts = 16;

    private readonly Func<ModelChanges, CountedJob> _plan;
    private readonly ConcurrentDictionary<string, Lazy<Planned>> _changed = new();
    private readonly Planned _asked;

    /// <param name="plan">Binds the job with these changes. A changed job must not ask more than the first, and must
    /// not be refused.</param>
    /// <exception cref="FaultException">The job has a fault.</exception>
    public SmallGroupReplanning(Func<ModelChanges, CountedJob> plan)
    {
        _plan = plan;
        _asked = Plan(ModelChanges.None);
        var limits = _asked.Parts.Limits;
        Limits = limits with { MaxRounds = limits.MaxRounds + MaxRecounts };
    }

    public AnalysisLimits Limits { get; }

    public MaxVectorLengths MaxVectorLengths => _asked.Parts.MaxVectorLengths;

    public IJobModel? Model => _asked.Parts.Model;

    public IWarmStart? WarmStart => _asked.Parts.WarmStart;

    public IEnumerable<Fault> FindFaults(int hospitals) => _asked.Parts.FindFaults(hospitals);

    public Step? NextStep(AnalysisState state) => Find(state).Parts.NextStep(SkipRecounts(state));

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var (cohort, parts) = Find(state);
        var changes = ReadChanges(state);
        if (state.Sums == changes.Recounts && changes.Recounts < MaxRecounts)
        {
            var next = cohort.Revise(state, sum, changes);
            if (!ReferenceEquals(next, changes))
                return state.With(next with { Recounts = changes.Recounts + 1 });
        }
        return parts.Update(SkipRecounts(state), sum);
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var changes = ReadChanges(state);
        foreach (var note in changes.Notes)
            result = result.Warn(AnalysisFaults.InputsChanged, note.Text, note.Variables);
        return Find(state).Parts.Finish(state, result);
    }

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        Find(state).Parts.Review(state, result, rounds);

    private static ModelChanges ReadChanges(AnalysisState state) => state.Find<ModelChanges>() ?? ModelChanges.None;

    private static AnalysisState SkipRecounts(AnalysisState state) =>
        state with { Sums = state.Sums - ReadChanges(state).Recounts };

    // Every hospital of a simulation asks in every round, and a plan keeps the rows of its fits.
    private Planned Find(AnalysisState state) => state.Find<ModelChanges>() is { } changes
        ? _changed.GetOrAdd(JsonSerializer.Serialize(changes), _ => new(() => Plan(changes))).Value
        : _asked;

    private Planned Plan(ModelChanges changes)
    {
        var (cohort, rest) = _plan(changes);
        return new Planned(cohort, new AnalysisSequence([cohort, .. rest]) { IsInner = true });
    }

    private sealed record Planned(CohortCountStage Cohort, AnalysisSequence Parts);
}
