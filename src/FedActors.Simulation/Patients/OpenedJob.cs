using System.Collections.Immutable;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Datasets.Queries;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Runners.Networks;
using FedActors.Runners.Scripts.Folders;
using FedActors.Simulation.Federation;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>A simulation's job after its query has run, and before any sum.</summary>
/// <param name="Run">With its dictionary. Scales and categories may still be open.</param>
/// <param name="Source">The query that presented the patients.</param>
/// <param name="Cohort">The patients and columns that the job selects.</param>
/// <param name="Notes">What the user should know, one sentence each.</param>
public sealed record OpenedJob(
    JobFile File, AnalysisRun Run, PatientSource Source, Cohort Cohort, ImmutableArray<string> Notes)
{
    /// <summary>The <see cref="Notes"/> that come from reading the data, and so may name a row, a file or a value.
    /// </summary>
    public ImmutableArray<string> DataNotes { get; init; } = [];

    /// <summary>All patients and columns of the query.</summary>
    public Cohort Dataset { get; init; } = Cohort;

    /// <summary>The rows as the query has returned them, in the order of <see cref="Cohort"/>'s table.</summary>
    public Table Queried { get; init; } = Cohort.Table;

    /// <summary>The parameters that the job starts from; null if they follow from the seed.</summary>
    public GlobalModel? Start { get; init; }

    /// <summary>Computes the job's network for all hospitals; null before <see cref="ReadFilesAsync"/>.</summary>
    public INetworkRunner? Runner { get; private init; }

    /// <summary>Whether this process computes the job's model itself.</summary>
    public bool IsBuiltIn => !File.RunsScript && File.Network is null;

    public JobContext Context => Run.Context;

    /// <summary>The hospitals that take part. Those without a usable patient add zeros, as real ones do.</summary>
    public ImmutableArray<HospitalId> Roster => [.. Cohort.Hospitals.Select(records => records.Hospital).Order()];

    /// <summary>Whether the job trains a model. Only then does a simulation compare, and keep a journal.</summary>
    public bool Trains => File.Trains;

    /// <summary>Runs the query of a job file.</summary>
    /// <exception cref="FaultException">The job or its data have faults.</exception>
    public static OpenedJob Open(JobFile file, SimulationOptions options, CancellationToken cancellationToken) =>
        new JobOpener(file, options).Open(cancellationToken);

    /// <summary>The access level of a study that plans only this job.</summary>
    public StudyAccess Access => StudyAccess.Derive(Run, Roster, StudyAccess.LowestMinCount);

    /// <summary>Names the level. Null for <c>trusted</c>, which is among the notes.</summary>
    public string? DescribeDefaultAccess() =>
        Access.Level < AccessLevel.Trusted ? Access.DescribeForResearcher() : null;

    /// <summary>A runner for the job's network; null if it has none.</summary>
    public LocalRunner? OpenRunner(Action<string> note)
    {
        return File.Network is null ? null : new LocalRunner(File.Graph, Describe, note);

        RunnerJob Describe(string graph) =>
            new(File.Network, graph, Source.Folders) { IsPrivate = Context.HasNoise, Trains = Trains };
    }

    /// <summary>The job with its runner. An unreadable file becomes a missing value, also for the comparison.</summary>
    /// <param name="runner">Null if the job has no network.</param>
    /// <exception cref="FaultException">The runner refuses the network, or a column has no readable file.</exception>
    public async Task<OpenedJob> ReadFilesAsync(INetworkRunner? runner, CancellationToken cancellationToken)
    {
        if (runner is null || Run.Model is not ITableModel { Metadata: var model })
            return this;
        await runner.StartAsync(cancellationToken);
        int[] rows = [.. Cohort.AssignedRecords.Append(Cohort.UnassignedRecords).SelectMany(records => records.Rows)];
        var table = await new NetworkModel(runner, model).ReadFilesAsync(Cohort.Table, rows, cancellationToken);
        foreach (var image in model.Network!.Files)
            RequireUsableFile(image.Column, new PatientRecords(table, rows, rows));

        var cohort = Cohort with
        {
            Hospitals = [.. Cohort.Hospitals.Select(hospital => hospital.MoveTo(table))],
            UnassignedRecords = Cohort.UnassignedRecords with { Table = table },
            Table = table,
        };
        return this with { Cohort = cohort, Runner = runner };
    }

    // With differential privacy, the job's own count could not tell the user why every row is skipped.
    private void RequireUsableFile(string column, PatientRecords records)
    {
        var files = records.Table.Find(column)!;
        if (!records.Rows.All(files.IsMissing))
            return;
        var broken = SkippedFiles.ListRules(column).SkipLast(1)
            .Where(rule => rule.Keeps.Filter(records).Count < records.Count).ToList();
        if (broken.Count > 0)
            throw SkippedFiles.Refuse("every selected row", broken);
        throw new FaultException(new Fault(InputFaults.DataFileMissing,
            $"No selected row has a readable file in '{column}'.", Source.Folders[0],
            "Specify the image folder with --data, or in Python with files=. The column must contain paths relative to "
            + "that folder. fedactors.read_image reports why a file cannot be read."));
    }

    /// <summary>Patients for the job's script.</summary>
    /// <exception cref="FaultException">FA-2001, FA-2005: the script needs a file that does not exist.</exception>
    public PatientFolder CreateFolder(
        ITableModel model, PatientRecords train, PatientRecords tests, PatientRecords? validation = null)
    {
        var folder = PatientFolder.Create(model, train, tests, Source, validation);
        return folder.Files.CheckMissing() is { } fault ? throw new FaultException(fault) : folder;
    }

    /// <summary>Makes the check that a researcher's program makes for a federation.</summary>
    /// <param name="run">This job, perhaps with what a hub adds.</param>
    /// <exception cref="FaultException">These hospitals cannot carry out the job.</exception>
    public void RequireHospitals(AnalysisRun run)
    {
        if (run.FindFaults(Roster, File.Path) is [_, ..] faults)
            throw new FaultException(faults);
    }

    /// <summary>The job as a simulation runs it. It says so if it leaves out masks and signatures. With fewer hospitals
    /// than a secure sum needs, it also lowers the usual <c>participation.minimum</c>.</summary>
    public OpenedJob FitMasks()
    {
        var hospitals = Cohort.Hospitals.Length;
        if (FederationSetup.UsesMasks(hospitals))
            return this;
        const string Same = "This simulation therefore skips masks and signatures, but its sums are the same integers.";
        if (hospitals > FederationSetup.MaxMasked)
            return this with
            {
                Notes = Notes.Add(
                Invariant($"Masking is slow with {hospitals:#,0} hospitals. {Same}"))
            };
        if (Context.Participation.GetMinHospitals() > Thresholds.MinHospitals)
            return this;
        var terms =
            Context.Terms with { Participation = Context.Participation with { Minimum = Math.Max(1, hospitals) } };
        var note = $"Real nodes need {Thresholds.MinHospitals} hospitals for a secure sum, but the 'hospital' column "
            + $"lists only {hospitals}. {Same}";
        return this with { Run = File.Check(Context with { Terms = terms }), Notes = Notes.Add(note) };
    }
}
