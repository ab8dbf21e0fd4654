using System.Collections.Immutable;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Data;
using FedActors.Data.Queries;
using FedActors.Hub.Adding;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.Studies;

namespace FedActors.TestKit;

/// <summary>A study of all columns, and its researcher, for tests without an office.</summary>
public sealed class PaperStudy
{
    private const string Author = "rita";

    private readonly SiteKey _key = SiteKey.Create(SecureRandomSource.Instance, isSimulated: true);

    /// <param name="hub">The study has all of its hospitals.</param>
    public PaperStudy(HubIdentity hub)
    {
        var keys = hub.Roster.Hospitals.Select(hospital => KeyValuePair.Create(hospital, hub.Roster.KeyOf(hospital)!));
        var roster = new Roster(hub.Roster.Coordinator, keys) { People = [new(Author, Role.Researcher, _key.Public)] };
        Hub = new HubIdentity(hub.Key, roster);
        Signed = SignedStudy.Sign(roster.Federation, Plan("ward", roster.Hospitals), Author, _key);
    }

    /// <summary>The hub, with the researcher among its members.</summary>
    public HubIdentity Hub { get; }

    public SignedStudy Signed { get; }

    public static StudyPlan Plan(string dataset, params ImmutableArray<HospitalId> hospitals) => new(
        OpenStudy.Usual, "A test.", "", DateOnly.MaxValue, [Author], hospitals, dataset, ["*"], Jobs: [],
        new PrivacyBudget(1000, 0.1));

    /// <summary>Runs a query, as an approval does.</summary>
    public static Snapshot TakeSnapshot(PatientSource source, DataDictionary dictionary, byte[] holdoutKey) =>
        Snapshot.Take(Plan("ward"), DatasetRows.Read(source, dictionary), holdoutKey);

    /// <summary>Runs a query, and stores its rows. Returns the snapshot's hash.</summary>
    public static Digest StoreSnapshot(SnapshotStore store, PatientSource source, DataDictionary dictionary)
    {
        using var draft = store.Write(TakeSnapshot(source, dictionary, holdoutKey: new byte[32]));
        draft.Publish();
        return draft.Hash;
    }

    /// <summary>Compiles and signs the text of a job file, as a researcher's client does.</summary>
    public SchedulerProtocol.Submit Sign(string job) =>
        Sign(JobSubmission.Prepare(JobFile.Of(job, "job.conf", []), Signed.Plan).Job);

    /// <summary>Puts a job into the study, and signs it.</summary>
    public SchedulerProtocol.Submit Sign(CompiledJob job) =>
        new(SignedJob.Sign(Signed.Hash, job.Within(Signed.Plan.Name), Author, _key), "job.conf");

    /// <summary>The message that starts a job at a coordinator, with the approval of all hospitals.</summary>
    public JobProtocol.StartJob Start(CompiledJob job, AnalysisFactory analyses)
    {
        var signed = Sign(job).Job;
        var hospitals = Signed.Plan.Hospitals;
        var approval = new StudyProtocol.Answer(signed.Hash, Verdict.Approved);
        var consent = new Consent(hospitals, hospitals.ToImmutableDictionary(hospital => hospital, _ => approval));
        return new JobProtocol.StartJob(AnalysisRun.Open(signed.Job, analyses), hospitals, GlobalModel.None,
            new JobProtocol.JobOrigin(Signed, signed), consent);
    }
}
