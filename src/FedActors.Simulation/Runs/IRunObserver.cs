using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Reports.Wording;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>Observes a training. The calls come in order, one at a time, from any thread. They must return at
/// once.</summary>
public interface IRunObserver
{
    /// <summary>The job and its data have been read and checked; training begins.</summary>
    void Started(RunHeader header);

    /// <summary>An aggregation was committed. This is also called for a job that trains no model.</summary>
    void Progressed(JobProgress progress);

    /// <summary>A message for the user during the run, in one sentence.</summary>
    void Note(string text);
}

/// <param name="Hospitals">The number of hospitals.</param>
/// <param name="Rounds">The number of rounds of the job.</param>
/// <param name="CommittedRounds">Rounds that an earlier run committed; 0 for a new run.</param>
public sealed record RunHeader(
    string Job, string Algorithm, int Hospitals, int Rounds, int CommittedRounds, string OutDirectory)
{
    /// <summary>The length of the job in words, if <see cref="Rounds"/> is only a limit; otherwise null.</summary>
    public string? OpenEnd { get; init; }
}

/// <summary>A simulated job that is done. Its folder has its result and its report.</summary>
/// <param name="DataDescription">The job's own words.</param>
public sealed record RunOutcome(JobResult Result, DataDescription DataDescription, string OutDirectory)
{
    /// <summary>Null unless the job has trained a model.</summary>
    public ComparedRun? Comparison { get; init; }

    /// <summary>What the simulation found in the tables, unless the observer has heard it. One sentence each.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>The job's usual access level; null for a training, whose report has it.</summary>
    public string? DefaultAccess { get; init; }

    public string Report => Path.Combine(OutDirectory, "report.html");

    /// <summary>The page with images and rows of single patients. Most runs have none.</summary>
    public string PatientDataPage => Path.Combine(OutDirectory, ReportView.PatientDataFile);
}

/// <summary>A simulated training, with the models that it is compared with.</summary>
/// <param name="Rounds">All committed rounds, including those of an earlier run.</param>
/// <param name="Nouns">The words that the job uses for its cases.</param>
/// <param name="AlreadyFinished">Whether the folder already held the finished run, so nothing was trained.</param>
/// <param name="ResumedAfterRound">The last round that an earlier run committed; 0 for a new run.</param>
public sealed record ComparedRun(
    RunSummary Summary,
    ImmutableArray<RoundLine> Rounds,
    CaseNouns Nouns,
    bool AlreadyFinished,
    int ResumedAfterRound)
{
    /// <summary>A warning if training did not go well, with what to check; otherwise null.</summary>
    public Fault? Warning { get; init; }
}
