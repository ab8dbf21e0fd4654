using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Data;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Tables.Patients;

namespace FedActors;

/// <summary>Runs a hub and its hospitals in this process, on your own rows. Each hospital is an actor that runs the
/// code of a real node. A federation is immutable, so each <c>With</c> method returns a new one.</summary>
/// <example><code>
/// var job = new TrainingJob("died") { Epsilon = 2 };
/// var result = await SimulatedFederation.FromRows(patients).RunAsync(job);
/// Console.WriteLine(result.Metrics.Auroc);
/// var risks = result.Predict(newPatients);
/// </code></example>
public sealed record SimulatedFederation
{
    private const string DefaultJobName = "simulation";

    private readonly DataFrame _patients;

    private SimulatedFederation(IEnumerable<DotnetFrames.Member> members) =>
        _patients = DotnetFrames.CreateFrame(members);

    private AnalysisCatalog Analyses { get; init; } = AnalysisCatalog.BuiltIn;

    private ImmutableArray<Outage> Outages { get; init; } = [];

    private bool Compares { get; init; } = true;

    private bool HasOneRowPerPatient { get; init; }

    /// <summary>Creates a federation from a copy of the rows.</summary>
    /// <typeparam name="TRow">Each public property becomes a column with its name in snake case. It can be a number, a
    /// bool, an enum, a string, or an array of numbers. Null and NaN are missing values.</typeparam>
    /// <param name="rows">The property <c>Hospital</c> assigns each row to a hospital. Rows without one only serve as
    /// test data.</param>
    /// <exception cref="ArgumentException">A property has another type, or its arrays differ in length.</exception>
    public static SimulatedFederation FromRows<TRow>(IEnumerable<TRow> rows) => new(DotnetFrames.ListMembers(rows));

    /// <summary>Creates a federation from a copy of a table, whose columns keep their names.</summary>
    /// <param name="table">The column <c>hospital</c> assigns each row to a hospital.</param>
    /// <exception cref="ArgumentException">A column has an unsupported type.</exception>
    public static SimulatedFederation FromTable(DataTable table) => new(DotnetFrames.ListMembers(table));

    /// <summary>Makes your own analysis available to jobs.</summary>
    /// <param name="analysis">Usually derived from <c>SumAnalysis</c>.</param>
    /// <exception cref="ArgumentException">Its name is taken or invalid.</exception>
    public SimulatedFederation WithAnalysis(AnalysisKind analysis) => this with { Analyses = Analyses.With(analysis) };

    /// <summary>Takes a hospital offline for a while. The job fails if too few hospitals remain.</summary>
    /// <param name="hospital">The hospital's name in the rows.</param>
    /// <param name="first">The first <see cref="JobProgress.Aggregation"/> that it misses, from 1.</param>
    /// <param name="last">The last one that it misses. By default, it never returns.</param>
    /// <exception cref="ArgumentException">No row has this hospital, or the range is empty.</exception>
    public SimulatedFederation WithDropout(string hospital, int first, int last = int.MaxValue)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(first, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(last, first);
        return With(new Outage.Disconnection(FindHospital(hospital), first, last));
    }

    /// <summary>Crashes a hospital when an aggregation begins, and restarts it at once. The hub repeats the aggregation
    /// if it needs that hospital. Otherwise the hospital rejoins in the next one.</summary>
    /// <param name="hospital">The hospital's name in the rows.</param>
    /// <param name="aggregation">The <see cref="JobProgress.Aggregation"/>, from 1.</param>
    /// <exception cref="ArgumentException">No row has this hospital, or the number is below 1.</exception>
    public SimulatedFederation WithCrash(string hospital, int aggregation)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(aggregation, 1);
        return With(new Outage.Crash(FindHospital(hospital), aggregation));
    }

    /// <summary>Declares that each row is a different person, even if a column looks like a repeating ID.</summary>
    public SimulatedFederation WithOneRowPerPatient() => this with { HasOneRowPerPatient = true };

    /// <summary>Saves time by training only the federated model, without a
    /// <see cref="FederatedResult.Comparison"/>.</summary>
    public SimulatedFederation WithoutComparison() => this with { Compares = false };

    /// <summary>Runs a job with a full privacy budget. Without a <c>dictionary</c> in the job, the columns' types and
    /// ranges are inferred from the rows.</summary>
    /// <param name="job">Your rows replace any query in it.</param>
    /// <param name="progress">Receives a report after each aggregation.</param>
    /// <param name="cancellationToken">Stops the simulation.</param>
    /// <exception cref="FedActorsException">The job or the rows are invalid, or too few hospitals remain.</exception>
    public Task<FederatedResult> RunAsync(
        FederatedJob job, IProgress<JobProgress>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(job);
        return Task.Run(() => SimulateAsync(job, new RunObserver(progress), cancellationToken), cancellationToken);
    }

    private async Task<FederatedResult> SimulateAsync(
        FederatedJob job, RunObserver observer, CancellationToken cancellationToken)
    {
        var source = job.ToSource(new ColumnNames(_patients.Columns.Select(column => column.Name)));
        var file = (source.Has("name") ? source : source.Rename(DefaultJobName)).Open(study: null, Analyses);
        if (file.HasQuery)
            observer.Note("Your rows replace job.data.query, so any WHERE in it has no effect.");
        var frame = _patients.Narrow(columns => MentionedColumns.Choose(file, columns));
        // The privacy ledgers are written beside the output folder, and must be deleted with it.
        using var scratch = new TemporaryFolder();
        var folder = Path.Combine(scratch.Path, "out");
        var options = new SimulationOptions(source.Path, DataDirectory: null, folder, Overrides: [], Fresh: true)
        {
            Frame = frame with { HasOneRowPerPatient = HasOneRowPerPatient },
            Catalog = Analyses,
            Outages = Outages,
            Compares = Compares,
        };
        var outcome = await SimulationRun.RunAsync(file, options, observer, cancellationToken);
        var missedOutages = Outages.Where(outage => outage.FirstRound > observer.Aggregations).Select(outage =>
            $"Nothing happened to {outage.Hospital} in aggregation {outage.FirstRound}, because the job needed only "
            + $"{observer.Aggregations}.");
        return new FederatedResult(folder, [.. observer.Notes, .. outcome.Notes, .. missedOutages]);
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

    private sealed class RunObserver(IProgress<JobProgress>? progress) : IRunObserver
    {
        public int Aggregations { get; private set; }

        public ConcurrentQueue<string> Notes { get; } = new();

        public void Progressed(JobProgress update)
        {
            Aggregations = update.Aggregation;
            progress?.Report(update);
        }

        public void Note(string text) => Notes.Enqueue(text);

        public void Started(RunHeader header) { }
    }
}
