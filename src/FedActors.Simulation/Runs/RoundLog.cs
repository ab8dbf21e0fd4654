using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Runtime.Hocon;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>Tells the observer of each round of a training, and keeps <c>rounds.jsonl</c> up to date.</summary>
internal sealed class RoundLog(SimulatedJob job, OutputFolder folder, IRunObserver observer)
{
    private readonly ResultFolder _results = new(folder.Path);
    private readonly List<RoundLine> _lines = [];
    private long _releases;

    /// <summary>All committed rounds of training, also those of an earlier run.</summary>
    public IReadOnlyList<RoundLine> Lines => _lines;

    /// <summary>The rounds of training that an earlier run has committed.</summary>
    public int CommittedBefore { get; private set; }

    /// <summary>The notes that the user has got before round 1.</summary>
    public HashSet<string> Told { get; } = [.. job.Notes];

    public void Follow(FederationNews news)
    {
        switch (news)
        {
            case FederationNews.Started started:
                Start(RoundRecord.ListIterations(started.Rounds));
                break;
            case FederationNews.RoundEnded { Round.Iteration: > 0 } ended:
                Add(RoundRecord.ListIterations([ended.Round])[0]);
                break;
            // Each start of a simulation has new keys.
            case FederationNews.AttemptFailed attempt when attempt.Number == SumFaults.SecaggSecretsLost:
                observer.Note($"Round {attempt.Id.Round} was interrupted, so it begins again.");
                break;
            case FederationNews.AttemptFailed attempt:
                observer.Note($"{attempt.Number.Code()}: round {attempt.Id.Round}, attempt {attempt.Id.Attempt} "
                    + $"ended without a sum: {attempt.Reason}");
                break;
        }
    }

    private void Start(ImmutableArray<RoundRecord> committed)
    {
        var plan = job.Plan;
        CommittedBefore = committed.Length;
        folder.WriteDictionary(job.Run.Job.Dictionary);
        _lines.AddRange(committed.Select(Describe));
        var figure = job.Program is null ? RunMetrics.NameMainMetric(plan) : "";
        observer.Started(new RunHeader(job.Run.Job.ShortName, Names.Of(plan.Training.Algorithm), job.Roster.Length,
            plan.LastRound, CommittedBefore, folder.Path, figure)
        {
            IsExactFit = plan.IsExactFit,
        });
        foreach (var note in job.Notes.Concat(ListRemarks()))
            observer.Note(note);
    }

    private IEnumerable<string> ListRemarks()
    {
        // This sentence is not among the notes, because the report has a table of these patients.
        if (job.LeftOut.Length > 0)
            yield return job.LeftOut;
        if (CommittedBefore == 0 && job.Run.Job.Terms.StartFrom is { } earlier)
            yield return $"Training starts from the model of {earlier}.";
        if (!job.Plan.HasNoise)
            yield break;
        foreach (var warning in TrainingCheck.ListNoiseWarnings(job.Plan, job.Invited).Where(Told.Add))
            yield return warning;
    }

    private void Add(RoundRecord record)
    {
        var line = Describe(record);
        _lines.Add(line);
        var isFirst = record.Iteration == CommittedBefore + 1;
        _results.AppendRounds(isFirst ? _lines : [line], isFirst);
        observer.RoundClosed(line, job.Plan.LastRound);
    }

    private RoundLine Describe(RoundRecord record)
    {
        _releases += record.Id.Attempt;
        return RunMetrics.LineOf(job, record, _releases);
    }
}
