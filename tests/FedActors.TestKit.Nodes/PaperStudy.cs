using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Core.Studies;
using FedActors.Data;
using FedActors.Hub.Adding;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Identity;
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

    /// <summary>A job for tests that never read it.</summary>
    public static SignedJob UnreadJob { get; } = new(Study: default, Text: "", Author, new Signature(new byte[64]));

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

    public SchedulerProtocol.Submit Sign(string job) => new(SignedJob.Sign(Signed.Hash, job, Author, _key), "job.conf");
}
