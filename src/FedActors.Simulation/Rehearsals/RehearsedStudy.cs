using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Studies;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Faults;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Rehearsals;

/// <summary>The study of a rehearsal. Its people and hospitals are those of the rehearsal.</summary>
/// <param name="Jobs">At least one. All read the same patients.</param>
public sealed record RehearsedStudy(string Name, string Purpose, ImmutableArray<RehearsedJob> Jobs)
{
    /// <summary>The name of the study around a single job.</summary>
    public const string DefaultName = "rehearsal";

    // Around a single job, the user can explore with the running nodes.
    private const int ExploringJobs = 100;

    /// <summary>The keys that the rehearsal keeps of a study file, or else gives its own study.</summary>
    public JsonObject Keys { get; init; } = new()
    {
        ["columns"] = HoconWriter.CreateList(["*", StudyPlan.HospitalColumn]),
        ["explore"] = new JsonObject
        {
            ["analyses"] = HoconWriter.CreateList(AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name)),
            ["jobs"] = ExploringJobs,
        },
        ["privacy"] = new JsonObject
        {
            ["epsilon"] = SimulatedPrivacy.EpsilonLifetime,
            ["delta"] = SimulatedPrivacy.DeltaLifetime,
            ["unplanned-jobs"] = ExploringJobs,
        },
    };

    /// <summary>The highest level that the hospitals' policies allow.</summary>
    public AccessLevel MaximumAccess { get; init; } = AccessLevel.Trusted;

    /// <summary>The epsilon that the hospitals' policies allow for all studies together.</summary>
    public double LifetimeEpsilon { get; init; } = SimulatedPrivacy.EpsilonLifetime;

    /// <summary>Null unless the user gave a study file.</summary>
    public StudyPlan? Plan { get; private init; }

    /// <summary>Whether the user gave a study file. Each job's result then gets a folder of its own.</summary>
    public bool IsFromFile => Plan is not null;

    /// <summary>The job that gives the hospitals their rows. Only a training says who is held out.</summary>
    public RehearsedJob Setup => Jobs.FirstOrDefault(job => job.Opened.Run.Limits.HeldOut > 0)
        ?? Jobs.FirstOrDefault(job => job.Opened.Trains) ?? Jobs[0];

    /// <summary>The names of the Python environments that the jobs need.</summary>
    public IEnumerable<string> Environments => Jobs.Where(job => !job.Opened.IsBuiltIn)
        .Select(job => ((ITableModel)job.Opened.Run.Model!).Metadata.Environment).Distinct();

    /// <summary>Reads a job, or a study with its jobs, and their patients. Writes nothing.</summary>
    /// <inheritdoc cref="RehearsedJob.Load"/>
    public static RehearsedStudy Load(SimulationOptions options, long freeBytes, CancellationToken cancellationToken)
    {
        if (StudyFile.ListJobFiles(options.JobFile) is not { } files)
        {
            var job = RehearsedJob.Load(options, freeBytes, cancellationToken);
            return new RehearsedStudy(
                DefaultName, $"A rehearsal of the job {job.Context.ShortName} on one machine.", [job]);
        }
        var plan = StudyFile.Read(options.JobFile, options.Catalog);
        var dataset = KeyValuePair.Create("job.dataset", JsonValue.Create(plan.Dataset).ToJsonString());
        ImmutableArray<RehearsedJob> jobs =
        [
            .. StudyFile.SortJobFiles(files).Select(
                file => options with { JobFile = file, Overrides = options.Overrides.Add(dataset), Study = plan })
                .Select(simulationOptions => RehearsedJob.Load(simulationOptions, freeBytes, cancellationToken)),
        ];
        if (jobs.IsEmpty || jobs.Skip(1).Any(job => !SharesHospitals(job, jobs[0])))
            throw new FaultException(new Fault(SimulationFaults.NotForRehearsal,
                "A rehearsal of a study needs jobs with the same query and dictionary.",
                $"{options.JobFile}: study.jobs",
                "Give each job the same data section, or rehearse the jobs one by one."));
        var keys = StudyFile.ListKeys(options.JobFile);
        return new RehearsedStudy(plan.Name, plan.Purpose, jobs) { Keys = keys, Plan = plan };
    }

    /// <summary>The name of the file for a job's <see cref="RehearsedJob.Text"/>.</summary>
    public string NameFile(RehearsedJob job) => IsFromFile ? $"job.{job.Context.ShortName}.conf" : "job.conf";

    /// <summary>The text of the study file.</summary>
    public string Write(DateTimeOffset now)
    {
        var study = Keys.DeepClone().AsObject();
        study["name"] = Name;
        study["minimum-count"] = Setup.Context.MinimumCount;
        study["purpose"] = Purpose;
        study["ends"] = Invariant($"{now.AddDays(30):yyyy-MM-dd}");
        study["people"] = HoconWriter.CreateList([LocalFederation.Researcher]);
        study["hospitals"] = HoconWriter.CreateList(Setup.Hospitals.Select(hospital => hospital.Site));
        study["dataset"] = Setup.Dataset;
        study["jobs"] = HoconWriter.CreateList(Jobs.Select(NameFile));
        return HoconWriter.Write(new JsonObject { ["study"] = study });
    }

    private static bool SharesHospitals(RehearsedJob job, RehearsedJob other) =>
        job.Opened.Source.Query == other.Opened.Source.Query
        && job.Opened.Source.TimeZone == other.Opened.Source.TimeZone
        && DictionaryFile.Write(job.Context.Dictionary) == DictionaryFile.Write(other.Context.Dictionary);
}
