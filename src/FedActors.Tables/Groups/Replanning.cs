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
public sealed record CountedJob(CountCohort Cohort, IEnumerable<IAnalysis> Rest);

/// <summary>Keeps small groups out of the sums of a job that has formulas. If its first sum finds one, the
/// <see cref="FormulaRule"/> changes the job, and the job begins again. So no later part ever meets a small group.
/// </summary>
public sealed class Replanning : IAnalysis
{
    /// <summary>A job that still has a small group after so many further counts ends.</summary>
    public const int MostRecounts = 16;

    private readonly Func<ModelChanges, CountedJob> _plan;
    private readonly ConcurrentDictionary<string, Lazy<Planned>> _changed = new();
    private readonly Planned _asked;

    /// <param name="plan">Binds the job with these changes. A changed job must not ask more than the first, and must
    /// not be refused.</param>
    /// <exception cref="FaultException">The job has a fault.</exception>
    public Replanning(Func<ModelChanges, CountedJob> plan)
    {
        _plan = plan;
        _asked = Plan(ModelChanges.None);
        var limits = _asked.Parts.Limits;
        Limits = limits with { MostRounds = limits.MostRounds + MostRecounts };
    }

    public Disclosure Limits { get; }

    public VectorLengths Longest => _asked.Parts.Longest;

    public IJobModel? Model => _asked.Parts.Model;

    public IHeir? Heir => _asked.Parts.Heir;

    public IEnumerable<Fault> FindFaults(int hospitals) => _asked.Parts.FindFaults(hospitals);

    public Step? NextStep(State state) => Find(state).Parts.NextStep(SkipRecounts(state));

    public State Update(State state, OpenSum sum)
    {
        var (cohort, parts) = Find(state);
        var changes = ReadChanges(state);
        if (state.Sums == changes.Recounts && changes.Recounts < MostRecounts)
        {
            var next = cohort.Revise(state, sum, changes);
            if (!ReferenceEquals(next, changes))
                return state.With(next with { Recounts = changes.Recounts + 1 });
        }
        return parts.Update(SkipRecounts(state), sum);
    }

    public JobResult Finish(State state, JobResult result)
    {
        var changes = ReadChanges(state);
        foreach (var note in changes.Notes)
            result = result.Warn(AnalysisFaults.InputsChanged, note.Text, note.Variables);
        return Find(state).Parts.Finish(state, result);
    }

    public JobResult Review(State state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        Find(state).Parts.Review(state, result, rounds);

    private static ModelChanges ReadChanges(State state) => state.Find<ModelChanges>() ?? ModelChanges.None;

    private static State SkipRecounts(State state) => state with { Sums = state.Sums - ReadChanges(state).Recounts };

    // Every hospital of a simulation asks in every round, and a plan keeps the rows of its fits.
    private Planned Find(State state) => state.Find<ModelChanges>() is { } changes
        ? _changed.GetOrAdd(JsonSerializer.Serialize(changes), _ => new(() => Plan(changes))).Value
        : _asked;

    private Planned Plan(ModelChanges changes)
    {
        var (cohort, rest) = _plan(changes);
        return new Planned(cohort, new Sequence([cohort, .. rest]) { IsInner = true });
    }

    private sealed record Planned(CountCohort Cohort, Sequence Parts);
}
