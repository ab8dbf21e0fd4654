using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Data;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Simulation;

/// <summary>A hub and its hospitals in this process, on rows of your own. Each hospital is an actor that runs the code
/// of a real node. Immutable. See docs/research/csharp.md.</summary>
/// <example><code>
/// var done = await SimulatedFederation.FromRows(patients)
///     .WithDropout("madrid", firstRound: 8)
///     .RunAsync("job { name = first, target = died, training.algorithm = fedavg, participation.minimum = 3 }");
/// </code></example>
public sealed record SimulatedFederation
{
    // Faults name this file. The job's other files lie beside it, in the current folder.
    private const string JobPath = "job.conf";

    private readonly DataFrame _patients;

    private SimulatedFederation(DataFrame patients) => _patients = patients;

    private AnalysisCatalog Analyses { get; init; } = AnalysisCatalog.BuiltIn;

    private ImmutableArray<Outage> Outages { get; init; } = [];

    private string? Folder { get; init; }

    /// <summary>Copies the rows. Each public property is a column, with its name in snake case.</summary>
    /// <param name="rows">The property <c>Hospital</c> says who has a row. Rows without one only test models.</param>
    /// <exception cref="ArgumentException">A property is no number, bool, enum or string.</exception>
    public static SimulatedFederation FromRows<TRow>(IEnumerable<TRow> rows) => new(DotnetFrames.FromRows(rows));

    /// <summary>Copies a table, whose columns keep their names. It needs the column <c>hospital</c>.</summary>
    /// <exception cref="ArgumentException">A column holds no numbers, bools or strings.</exception>
    public static SimulatedFederation FromTable(DataTable table) => new(DotnetFrames.FromTable(table));

    /// <summary>The federation whose jobs can also name this analysis.</summary>
    /// <exception cref="ArgumentException">Another analysis has its name.</exception>
    public SimulatedFederation WithAnalysis(AnalysisKind analysis) => this with { Analyses = Analyses.With(analysis) };

    /// <summary>The federation in which the hub cannot reach a hospital for some rounds. The job fails if too few
    /// are left for its <c>participation.minimum</c>.</summary>
    /// <param name="firstRound">From 1. Rounds that count, check or test are rounds too.</param>
    /// <param name="lastRound">The hospital returns after it. By default, it misses all further rounds.</param>
    /// <exception cref="ArgumentException">No row has this hospital, or there are no such rounds.</exception>
    public SimulatedFederation WithDropout(string hospital, int firstRound, int lastRound = int.MaxValue)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(firstRound, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(lastRound, firstRound);
        return With(new Outage.Disconnection(FindHospital(hospital), firstRound, lastRound));
    }

    /// <summary>The federation in which a hospital crashes when a round begins, and starts again at once. If the round
    /// needs that hospital, the hub repeats it. Otherwise the hospital is back in the next round.</summary>
    /// <param name="round">From 1, as in <see cref="WithDropout"/>.</param>
    /// <exception cref="ArgumentException">No row has this hospital, or there is no such round.</exception>
    public SimulatedFederation WithCrash(string hospital, int round)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(round, 1);
        return With(new Outage.Crash(FindHospital(hospital), round));
    }

    /// <summary>The federation that writes its files to this folder, and not to <c>out/JOB</c>.</summary>
    public SimulatedFederation WithOutputFolder(string folder) => this with { Folder = folder };

    /// <summary>Runs a job from its first round, with a full privacy budget. It replaces the files of an earlier run.
    /// </summary>
    /// <param name="job">The text of a job file, without a query.</param>
    /// <param name="onRound">Hears of each committed round, one at a time. The job does not wait for it.</param>
    /// <exception cref="FaultException">The job or its patients have faults, or too few hospitals are left.</exception>
    public async Task<SimulationResult> RunAsync(
        string job, Action<RoundRecord>? onRound = null, CancellationToken cancellationToken = default)
    {
        var file = JobFile.FromText(job, JobPath, overrides: [], Analyses);
        var progress = new Progress(onRound);
        if (file.HasQuery)
            progress.Note("Your rows take the place of job.data.query, so any WHERE in it has no effect.");
        var options = new SimulationOptions(JobPath, DataDirectory: null, Folder, Overrides: [], Fresh: true)
        {
            Frame = _patients,
            Catalog = Analyses,
            Outages = Outages,
            Watch = progress.Follow,
            Compares = false,
        };
        var outcome = await Task.Run(
            () => SimulationRun.RunAsync(file, options, progress, cancellationToken), cancellationToken);

        var result = outcome.Result;
        var warnings = result.Warnings.Select(warning => $"{warning}");
        var notes = warnings.Concat(progress.Notes).Concat(outcome.Notes).Concat(ListUnused(progress.Rounds.Count));
        var metrics = outcome.Comparison?.Summary.Federated is { N: > 0 } heldOut ? heldOut : result.Metrics;
        return new SimulationResult(
            result, metrics, [.. progress.Rounds], [.. notes.Distinct()], Path.GetFullPath(outcome.OutDirectory));
    }

    private SimulatedFederation With(Outage outage) => this with { Outages = Outages.Add(outage) };

    private HospitalId FindHospital(string hospital)
    {
        var column = _patients.Columns.FirstOrDefault(
            column => column.Name.Equals(PatientRoles.Hospital, StringComparison.OrdinalIgnoreCase));
        if (column?.Values?.Contains(hospital) != true)
            throw new ArgumentException($"No row has the hospital '{hospital}'.", nameof(hospital));
        return new HospitalId(hospital);
    }

    private IEnumerable<string> ListUnused(int rounds) => Outages.Where(outage => outage.FirstRound > rounds).Select(
        outage => $"Nothing happened to {outage.Hospital} in round {outage.FirstRound}: the job had {rounds} rounds.");

    private sealed class Progress(Action<RoundRecord>? onRound) : IRunObserver
    {
        public ConcurrentQueue<RoundRecord> Rounds { get; } = new();

        public ConcurrentQueue<string> Notes { get; } = new();

        public void Follow(FederationProgress progress)
        {
            if (progress is not FederationProgress.RoundEnded ended)
                return;
            Rounds.Enqueue(ended.Round);
            onRound?.Invoke(ended.Round);
        }

        public void Note(string text) => Notes.Enqueue(text);

        public void Started(RunHeader header) { }

        public void RoundClosed(RoundLine line, int totalRounds) { }
    }
}
