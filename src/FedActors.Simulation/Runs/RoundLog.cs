using System.Collections.Immutable;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;

namespace FedActors.Simulation.Runs;

/// <summary>Tells the observer that a training has started, and keeps <c>rounds.jsonl</c> up to date.</summary>
/// <param name="notes">What the user should know before round 1.</param>
internal sealed class RoundLog(
    SimulatedTraining job, ImmutableArray<string> notes, OutputFolder folder, IRunObserver observer)
{
    private readonly ResultFolder _results = new(folder.Path);
    private readonly List<RoundLine> _lines = [];
    private long _spentParts;
    private RoundRecord? _previous;

    /// <summary>All committed rounds of training, also those of an earlier run.</summary>
    public IReadOnlyList<RoundLine> Lines => _lines;

    /// <summary>The rounds of training that an earlier run has committed.</summary>
    public int CommittedBefore { get; private set; }

    public void Follow(FederationProgress progress)
    {
        switch (progress)
        {
            case FederationProgress.Started started:
                Start(started.Rounds);
                break;
            case FederationProgress.RoundEnded ended:
                Add(ended.Round);
                break;
            // Each start of a simulation has new keys.
            case FederationProgress.AttemptLost attempt when attempt.Number == SumFaults.SecaggSecretsLost:
                observer.Note($"Aggregation {attempt.Id.Round} was interrupted, so it is being repeated.");
                break;
            case FederationProgress.AttemptLost attempt:
                observer.Note($"{attempt.Number.Code()}: aggregation {attempt.Id.Round}, attempt {attempt.Id.Attempt} "
                    + $"ended without a sum: {attempt.Reason}");
                break;
        }
    }

    private void Start(IEnumerable<RoundRecord> committed)
    {
        var schedule = job.Model.Schedule;
        folder.WriteDictionary(job.Run.Context.Dictionary);
        _lines.AddRange(committed.Select(Describe).OfType<RoundLine>());
        CommittedBefore = _lines.Count;
        observer.Started(new RunHeader(job.Run.Context.ShortName, schedule.Algorithm, job.Opened.Roster.Length,
            schedule.LastRound, CommittedBefore, folder.Path)
        {
            OpenEnd = schedule.OpenEnd,
        });
        foreach (var note in notes.Concat(ListRemarks()))
            observer.Note(note);
    }

    private IEnumerable<string> ListRemarks()
    {
        // This sentence is not among the notes, because the report has a table of these patients.
        if (job.LeftOut.Length > 0)
            yield return job.LeftOut;
        if (CommittedBefore == 0 && job.Run.Context.Terms.StartFrom is { } earlier)
            yield return $"Training starts from the model of {earlier}.";
    }

    private void Add(RoundRecord record)
    {
        if (Describe(record) is not { } line)
            return;
        _lines.Add(line);
        var isFirst = record.Iteration == CommittedBefore + 1;
        _results.AppendRounds(isFirst ? _lines : [line], isFirst);
    }

    // Null for a round that does not train. It can still cost budget.
    private RoundLine? Describe(RoundRecord record)
    {
        _spentParts += (long)record.Id.Attempt * record.BudgetParts;
        var test = _previous?.FindEvaluation();
        _previous = record;
        return RoundRecord.ListIterations([record]) is [var trained]
            ? RunMetrics.CreateRoundLine(job, trained, _spentParts) with { ByHospitals = test }
            : null;
    }
}
