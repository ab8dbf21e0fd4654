using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Datasets.Queries;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.TestKit;

/// <summary>A study of all columns, and its researcher, for tests without an office.</summary>
public sealed class PaperStudy
{
    private const string Author = "rita";

    private readonly SigningKey _key = SigningKey.Create(SecureRandomSource.Instance, isSimulated: true);

    /// <param name="hub">The study has all of its hospitals.</param>
    public PaperStudy(HubIdentity hub)
    {
        var keys = hub.Roster.Hospitals.Select(hospital => KeyValuePair.Create(hospital, hub.Roster.KeyOf(hospital)!));
        var roster = new Roster(hub.Roster.Coordinator, keys) { People = [new(Author, Role.Researcher, _key.Public)] };
        Hub = new HubIdentity(hub.Key, roster);
        Signed = SignedStudy.Sign(roster.Federation, Plan("ward", roster.Hospitals), Author, _key);
    }

    /// <summary>All analyses, also those of the tests.</summary>
    public static ExploratoryJobs Everything { get; } = new(
        [.. AnalysisCatalog.BuiltIn.With(new OlderThanMean()).Kinds.Select(kind => kind.Name), "counts-above"],
        StudyRules.MaxJobs);

    /// <summary>The hub, with the researcher among its members.</summary>
    public HubIdentity Hub { get; }

    public SignedStudy Signed { get; }

    public static StudyPlan Plan(string dataset, params ImmutableArray<HospitalId> hospitals) => new(
        OpenStudy.Default, "A test.", "", DateOnly.MaxValue, [Author], hospitals, dataset, ["*"], Jobs: [],
        new PrivacyBudget(1000, 0.1));

    /// <summary>Runs a query, as an approval does.</summary>
    public static Snapshot TakeSnapshot(PatientSource source, DataDictionary dictionary, byte[] holdoutKey) =>
        Snapshot.Take(Plan("ward"), DeclarePatients(DatasetRows.Read(source, dictionary)), holdoutKey);

    /// <summary>Declares one row per patient, unless the rows have the column patient.</summary>
    public static DatasetRows DeclarePatients(DatasetRows rows) => rows with
    {
        Source = rows.Source with { HasOneRowPerPatient = rows.Table.Find(PatientSource.PatientColumn) is null },
    };

    /// <summary>Runs a query, and stores its rows. Returns the snapshot's hash.</summary>
    public static Digest StoreSnapshot(SnapshotStore store, PatientSource source, DataDictionary dictionary)
    {
        using var draft = store.Write(TakeSnapshot(source, dictionary, holdoutKey: new byte[32]));
        draft.Publish();
        return draft.Hash;
    }

    /// <summary>Compiles and signs the text of a job file, as a researcher's client does.</summary>
    public SchedulerProtocol.Submit Sign(string job, bool needsAll = false) =>
        Sign(JobSubmission.Prepare(JobFile.FromText(job, "job.conf", []), Signed.Plan).Compiled, needsAll: needsAll);

    /// <summary>Puts a job into the study, and signs it.</summary>
    public SchedulerProtocol.Submit Sign(CompiledJob job, AnalysisFactory? analyses = null, bool needsAll = false)
    {
        job = job.WithStudy(Signed.Plan.Name);
        var outline = DrawOutline(job, analyses ?? AnalysisCatalog.BuiltIn.Create);
        return new(new SignedJob(Signed.Hash, job, outline, needsAll, Author).SignedBy(_key), "job.conf");
    }

    /// <summary>What a hospital without a study log needs to take part in a training.</summary>
    public JobAuthorization Allow(SmallJob job) =>
        new(Signed, Sign(job.Compile(), TestPlans.OnlyTraining).Job, Snapshot: default);

    /// <summary>What the scheduler tells a coordinator once all hospitals have approved a job.</summary>
    public static JobProtocol.StartJob Start(JobAuthorization authorization)
    {
        var hospitals = authorization.Study.Plan.Hospitals;
        var approval = new StudyProtocol.RequestVerdict(authorization.SignedJob.Hash, Verdict.Approved);
        var consent = new JobApprovals(hospitals, hospitals.ToImmutableDictionary(hospital => hospital, _ => approval));
        return new JobProtocol.StartJob(authorization.SignedJob, hospitals, consent)
        {
            SubmittedAt =
            DateTimeOffset.UtcNow
        };
    }

    /// <summary>A job with the terms that a client derives, but without a signature.</summary>
    public static SignedJob Wrap(CompiledJob job, SignedStudy study, string author, AnalysisFactory? analyses = null)
    {
        try
        {
            var run = AnalysisRun.Open(job, analyses ?? AnalysisCatalog.BuiltIn.Create);
            return new SignedJob(study.Hash, job, run.Outline, run.NeedsAll(study.Plan.Hospitals), author);
        }
        catch (FaultException)
        {
            return new SignedJob(study.Hash, job, new JobOutline("unknown", "off"), NeedsAll: true, author);
        }
    }

    /// <summary>The outline that a client signs. A job that no client would send gets any outline.</summary>
    public static JobOutline DrawOutline(CompiledJob job, AnalysisFactory analyses)
    {
        try
        {
            return AnalysisRun.Open(job, analyses).Outline;
        }
        catch (FaultException)
        {
            return new JobOutline("unknown", "off");
        }
    }
}
