using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Settings;
using FedActors.Datasets;
using FedActors.Hospital.Policy;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Runners.Networks;
using FedActors.Simulation.Faults;
using FedActors.Simulation.Patients;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Rehearsals;

/// <summary>A simulation's job, divided for a federation: a job file for the hub, and rows for each hospital.</summary>
public sealed class RehearsedJob
{
    private readonly List<string> _notes = [];

    private RehearsedJob(OpenedJob opened, SimulatedJob? simulated)
    {
        var training = simulated?.Training;
        Opened = simulated?.Opened ?? opened;
        Model = training?.Model;
        _notes.AddRange(simulated?.Notes ?? opened.Notes);
        if (training is { LeftOut.Length: > 0 })
            _notes.Add(training.LeftOut);
        if (opened.File.Network is not null && !EnvironmentCheck.HasSandbox)
            _notes.Add(LocalRunner.NoSandbox);
        Hospitals = ChooseHospitals(training);
        Text = BuildJobFileText();
    }

    /// <summary>The job's query, patients and program.</summary>
    public OpenedJob Opened { get; }

    /// <summary>The job's model as a simulation decides it; null if the job trains none.</summary>
    public TrainableModel? Model { get; }

    public JobContext Context => Opened.Context;

    public ImmutableArray<RehearsedHospital> Hospitals { get; }

    /// <summary>The job file that the researcher submits. It has the dictionary, and no data section.</summary>
    public string Text { get; }

    /// <summary>What the user should know before the nodes start, one sentence each.</summary>
    public IReadOnlyList<string> Notes => _notes;

    /// <summary>The name of the dataset at each hospital.</summary>
    public string Dataset => Context.Settings.Dataset.Length > 0 ? Context.Settings.Dataset : "patients";

    /// <summary>Whether the job waits for a lost hospital. Other jobs go on without it, to another result.</summary>
    public bool IsExact => Opened.Run.Limits.IsExact;

    /// <summary>Reads the job and its patients. Writes nothing.</summary>
    /// <param name="freeBytes">The memory that the nodes may use.</param>
    /// <exception cref="FaultException">A simulation or a hub would refuse the job. FA-8002: the memory is too small.
    /// FA-8003: the job needs something that a rehearsal does not have.</exception>
    public static RehearsedJob Load(SimulationOptions options, long freeBytes, CancellationToken cancellationToken)
    {
        var file = options.OpenFile();
        if (file.Read().Terms.StartFrom is { } sourceJob && !file.EvaluatesPlannedJob)
            throw new FaultException(new Fault(SimulationFaults.NotForRehearsal,
                $"The job starts from the model of '{sourceJob}', but a rehearsal's hub is new and has no models.",
                $"{file.Path}: job.start-from",
                $"Rehearse '{sourceJob}' with --keep. "
                    + $"Then send this job to that hub with "
                    + $"'fedactors job run --study {RehearsedStudy.DefaultName}'."));
        var opened = OpenedJob.Open(file, options, cancellationToken);
        // The nodes get all rows, including those that the job does not select.
        PrivacyUnit.RequireInSimulation(opened.Dataset, opened.Dataset.Table, opened.Source);
        var job = new RehearsedJob(opened, opened.Trains ? SimulatedJob.Prepare(opened, options) : null);
        if (job.EstimateMemory().Check(freeBytes, opened.Source.Where) is { } tooLarge)
            throw new FaultException(tooLarge);
        // The researcher's program makes the same check. Here it takes no time, and its faults name the user's file.
        opened.RequireHospitals(job.Opened.Run);
        return job;
    }

    private RehearsalMemory EstimateMemory()
    {
        var table = Opened.Dataset.Table;
        var inputs = Model?.Metadata.Design.Features.Length ?? 0;
        var columns = Math.Max(table.Columns.Length, inputs);
        var updateLength = Model?.Metadata.Layout.Length ?? 0;
        return new(Hospitals.Length, (long)table.Rows * columns, updateLength, HasProgram: !Opened.IsBuiltIn);
    }

    private ImmutableArray<RehearsedHospital> ChooseHospitals(SimulatedTraining? training)
    {
        var cohort = Opened.Dataset;
        var patients = training?.Data.Hospitals.ToDictionary(data => data.Hospital, data => data.Train.Units)
            ?? cohort.Hospitals.ToDictionary(
                hospitalRecords => hospitalRecords.Hospital, hospitalRecords => hospitalRecords.Train.Count);
        var sites = SiteNames.Choose(training?.Opened.Roster ?? [.. patients.Keys]);
        var renamed = sites.Where(site => $"{site.Key}" != site.Value)
            .Select(site => $"'{site.Key}' is {site.Value}").ToList();
        if (renamed.Count > 0)
            _notes.Add($"Nodes need plain names: {TruncatedList.Of(renamed)}. A hospital's random choices depend "
                + "on its name, so the model can differ from the simulation's.");
        if (cohort.UnassignedRecords.Count > 0)
            _notes.Add(
                Invariant(
                    $"Patients outside the training hospitals are left out: {cohort.UnassignedRecords.Count:#,0}."));
        return [.. cohort.Hospitals.Where(hospitalRecords => sites.ContainsKey(hospitalRecords.Hospital))
            .Select(CreateHospital)];

        RehearsedHospital CreateHospital(HospitalRecords records)
        {
            // A node refuses a nominal patient count far below the true count, even if the job uses only a few
            // patients.
            double totalPatients = records.Train.Count + records.Test.Count;
            var minNominal = (int)Math.Ceiling(totalPatients / HospitalPolicy.MaxPatientsPerNominal);
            return new(
                sites[records.Hospital], records, Math.Max(patients.GetValueOrDefault(records.Hospital), minNominal));
        }
    }

    // The researcher has no access to the table. So the job file states everything that a simulation would infer from
    // it.
    private string BuildJobFileText()
    {
        var file = Opened.File;
        var job = file.ListSettings();
        job.Remove(DictionaryFile.Key);
        job["dataset"] = Dataset;
        var sites = Hospitals.ToDictionary(hospital => hospital.Records.Hospital, hospital => hospital.Site);
        if (!Context.Participation.Require.IsEmpty)
            job["participation"]!["require"] =
                HoconWriter.CreateList(
                    Context.Participation.Require.Select(hospital => sites.GetValueOrDefault(hospital, $"{hospital}")));
        if (job["model"] is JsonObject model)
            MakeFilePathsAbsolute(model);
        if (Model is not null)
            SetTrainingKeys(job, Model);
        return HoconWriter.Write(new JsonObject { ["job"] = job }) + $"job.{DictionaryFile.Write(Context.Dictionary)}";
    }

    private void MakeFilePathsAbsolute(JsonObject model)
    {
        ScriptSection.FixFolder(model, Opened.File.Path);
        MakeAbsolute(model, "file", Opened.File);
        if (!Opened.File.EvaluatesPlannedJob)
            MakeAbsolute(model, "from", Opened.File);
    }

    private void SetTrainingKeys(JsonObject job, TrainableModel model)
    {
        // A hospital's nominal patient count can exceed its true count, so the total is stated explicitly.
        if (model.Weights.NeedsNominalPatients)
            job["patients"] = model.Patients;
        // The nodes get the simulation's split as the column held_out, and would refuse a held-out proportion as well.
        if (Opened.Run.Limits.HeldOut > 0)
            job["evaluation"]?.AsObject().Remove("held-out");
    }

    private static void MakeAbsolute(JsonNode section, string key, JobFile file)
    {
        if (section[key] is JsonValue path)
            section[key] = Path.Combine(Path.GetDirectoryName(Path.GetFullPath(file.Path))!, $"{path}");
    }
}

/// <param name="Site">The name of the hospital's node.</param>
/// <param name="NominalPatients">The public number of patients in its policy.</param>
public sealed record RehearsedHospital(string Site, HospitalRecords Records, int NominalPatients);
