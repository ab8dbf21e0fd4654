using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Data.Programs;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Hocon;
using FedActors.Simulation.Faults;

namespace FedActors.Simulation.Rehearsals;

/// <summary>A simulation's job, divided for a federation: a job file for the hub, and rows for each hospital.</summary>
public sealed class RehearsedJob
{
    private readonly List<string> _notes = [];

    private RehearsedJob(JobFile file, OpenedJob opened, SimulatedJob? training)
    {
        Opened = opened;
        Plan = training?.Plan ?? opened.Plan;
        _notes.AddRange(training?.Notes ?? opened.Notes);
        if (training is { LeftOut.Length: > 0 })
            _notes.Add(training.LeftOut);
        Hospitals = ChooseHospitals(training);
        Text = WriteForHub(file, training);
    }

    /// <summary>The job's query, patients and program.</summary>
    public OpenedJob Opened { get; }

    /// <summary>The plan as a simulation completes it.</summary>
    public JobPlan Plan { get; }

    public ImmutableArray<RehearsedHospital> Hospitals { get; }

    /// <summary>The job file for the hub. It has every setting, and no data section.</summary>
    public string Text { get; }

    /// <summary>What the user should know before the nodes start, one sentence each.</summary>
    public IReadOnlyList<string> Notes => _notes;

    /// <summary>The name of the dataset at each hospital.</summary>
    public string Dataset => Plan.Dataset.Length > 0 ? Plan.Dataset : "patients";

    public bool IsStatistics => Plan.IsSum;

    /// <summary>Whether the job waits for a lost hospital. Other jobs go on without it, to another result.</summary>
    public bool IsExact => AnalysisCatalog.Create(Plan).Limits.IsExact;

    /// <summary>Reads the job and its patients. Writes nothing.</summary>
    /// <param name="freeBytes">The memory that the nodes may use.</param>
    /// <exception cref="FaultException">A simulation or a hub would refuse the job. FA-8002: the memory is too small.
    /// FA-8003: the job needs something that a rehearsal does not have.</exception>
    public static RehearsedJob Load(SimulationOptions options, long freeBytes, CancellationToken cancel)
    {
        var file = JobFile.Open(options.JobFile, options.Overrides);
        var written = file.ReadOrThrow();
        if (written.StartFrom is { } earlier)
            throw new FaultException(new Fault(SimulationFaults.NotForRehearsal,
                $"The job starts from the model of '{earlier}', but a rehearsal's hub is new and has no models.",
                $"{file.Path}: job.start-from",
                $"Rehearse '{earlier}' with --keep. "
                    + $"Then send this job to that hub with 'fedactors job run --study {RehearsedStudy.UsualName}'."));
        var isStatistics = written.IsSum;
        var opened = SimulatedJob.Open(options, isStatistics, cancel);
        if (opened.Program is { Command.IsEmpty: true } attached)
            throw new FaultException(new Fault(SimulationFaults.NotForRehearsal,
                "A rehearsal starts one program for each hospital, but the job gives no command.", attached.Where,
                "Write command = [python3, train.py] instead of folder."));
        var job = new RehearsedJob(file, opened, isStatistics ? null : SimulatedJob.Complete(opened, options));
        if (job.EstimateMemory().Check(freeBytes, opened.Source.Where) is { } tooLarge)
            throw new FaultException(tooLarge);
        // The hub makes the same check. Here it takes no time, and its faults name the user's file.
        var submitted = JobSubmission.Of(job.Text, file.Path, ProgramFiles.DigestOf).Text;
        FederationJob.Parse(submitted, file.Path, [.. job.Hospitals.Select(one => new HospitalId(one.Site)).Order()]);
        return job;
    }

    private RehearsalMemory EstimateMemory()
    {
        var table = Opened.Dataset.Table;
        var columns = Math.Max(table.Columns.Length, Plan.Model.Features.Length);
        var updateLength = IsStatistics ? 0 : Plan.UpdateLength;
        return new(Hospitals.Length, (long)table.Rows * columns, updateLength, HasProgram: Opened.Program is not null);
    }

    private ImmutableArray<RehearsedHospital> ChooseHospitals(SimulatedJob? training)
    {
        var cohort = Opened.Dataset;
        var patients = training?.Data.Hospitals.ToDictionary(one => one.Hospital, one => one.Train.Units)
            ?? cohort.Hospitals.ToDictionary(one => one.Hospital, one => one.Train.Count);
        var sites = SiteNames.Choose(training?.Roster ?? [.. patients.Keys]);
        var renamed = sites.Where(site => $"{site.Key}" != site.Value)
            .Select(site => $"'{site.Key}' is {site.Value}").ToList();
        if (renamed.Count > 0)
            _notes.Add($"Nodes need plain names: {HospitalChecks.Some(renamed)}. A hospital's random choices follow "
                + "from its name, so the model can differ from the simulation's.");
        if (cohort.OfNoHospital.Count > 0)
            _notes.Add($"Patients of no hospital that trains: {cohort.OfNoHospital.Count:#,0}. No node gets them.");
        return [.. cohort.Hospitals.Where(one => sites.ContainsKey(one.Hospital)).Select(Describe)];

        RehearsedHospital Describe(HospitalRecords records)
        {
            // A node refuses a public number far below its true one, even if the job uses only a few patients.
            var least = (int)Math.Ceiling((double)records.Train.Count / HospitalPolicy.MostPatientsPerNominal);
            return new(sites[records.Hospital], records, Math.Max(patients.GetValueOrDefault(records.Hospital), least));
        }
    }

    // A hub has no table. So the text says everything that a simulation reads from the table.
    private string WriteForHub(JobFile file, SimulatedJob? training)
    {
        var job = file.ListSettings();
        job.Remove("data");
        job.Remove("dictionary");
        job["dataset"] = Dataset;
        var sites = Hospitals.ToDictionary(one => one.Records.Hospital, one => one.Site);
        job["cohort"]!["require"] =
            HoconWriter.List(Plan.Cohort.Require.Select(hospital => sites.GetValueOrDefault(hospital, $"{hospital}")));
        if (Plan.Model.Kind == ModelKind.External)
            DescribeProgram(job["model"]!, file);
        MakeAbsolute(job["model"]!, FinishedModel.Key, file);
        if (training is not null)
        {
            job["patients"] = Plan.Model.IsProgram ? training.Submitted.Patients : Plan.Patients;
            job["secure-aggregation"]!["weight-cap"] = Plan.SecureAggregation.WeightCap;
            if (Plan.SecureAggregation.RingBits != 0)
                job["secure-aggregation"]!["ring-bits"] = Plan.SecureAggregation.RingBits;
        }
        // The nodes get the simulation's choice as a column held_out, and refuse a share beside it.
        if (Plan.Evaluation.HeldOut > 0)
            job["evaluation"]!.AsObject().Remove("held-out");
        IdleSettings.RemoveFrom(job, Plan);
        return HoconWriter.Write(new JsonObject { ["job"] = job }) + $"job.{DictionaryFile.Write(Plan.Dictionary)}";
    }

    private void DescribeProgram(JsonNode model, JobFile file)
    {
        if (Plan.Model.Program.Length > 0)
            model["sha256"] = Plan.Model.Program;
        if (file is { Start: not null, Finished: null })
            MakeAbsolute(model, "start", file);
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
