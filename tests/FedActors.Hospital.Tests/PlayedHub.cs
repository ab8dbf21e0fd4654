using System.Collections.Immutable;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests;

/// <summary>A hub that the test plays, and its real hospitals. Its methods are honest. A test lies by changing what
/// they return before it passes that on.</summary>
internal sealed class PlayedHub : IDisposable
{
    private readonly Dictionary<HospitalId, InlineHospital> _hospitals;
    private long _tickets;
    private long _serial;
    private int _attempt;

    public PlayedHub(SmallJob job, int hospitals = 5, bool needsAll = false)
    {
        Study = new MadeUpStudy(MadeUpStudy.NameHospitals(hospitals));
        Authorization = Study.Allow(job, needsAll);
        _hospitals = Ids.ToDictionary(id => id, id => new InlineHospital(CreateSite(id)));
    }

    public MadeUpStudy Study { get; }

    public JobAuthorization Authorization { get; }

    public ImmutableArray<HospitalId> Ids => Study.Roster.Hospitals;

    /// <summary>The committed sums. Hospitals get them when they ask.</summary>
    public List<SealedSum> Sums { get; } = [];

    /// <summary>The first member's answer in the newest key generation; null before the first.</summary>
    public KeyProtocol.Keys? Generation { get; private set; }

    /// <summary>The signature that the next key generation names.</summary>
    public Signature Submission { get; set; }

    public RoundId Next => new(Authorization.Terms.FullName, Sums.Count + 1, _attempt);

    public InlineHospital this[int index] => _hospitals[Ids[index]];

    public void Dispose()
    {
        foreach (var hospital in _hospitals.Values)
            hospital.Dispose();
        Study.Dispose();
    }

    /// <summary>Sends a message, and serves the sums that the hospital lacks. Returns its last answer.</summary>
    public IWireMessage? Ask(HospitalId id, IRoundMessage message)
    {
        var answer = _hospitals[id].Receive(message).LastOrDefault();
        return answer is SumsRequested wanted
            ? Ask(id, new Sums(wanted.Id, wanted.Round, [.. Sums.Skip(wanted.Round - 1)]))
            : answer;
    }

    /// <summary>As <see cref="Ask"/>, and the test fails for an answer of another kind.</summary>
    public T Ask<T>(HospitalId id, IRoundMessage message)
    {
        var answer = Ask(id, message);
        Assert.That(answer, Is.InstanceOf<T>(), $"{answer}");
        return (T)answer!;
    }

    /// <summary>Gives a hospital the policy <c>release = reviewed</c>. Returns its book.</summary>
    public MemoryBook Review(int hospital) => Approve(hospital, MadeUpSite.Lenient with { ReviewsResults = true });

    /// <summary>Gives a hospital a policy, and a study log in which the job is approved.</summary>
    public MemoryBook Approve(int hospital, HospitalPolicy policy)
    {
        var privacy = CreatePrivacy(policy);
        var book = new MemoryBook();
        var keys = MemberKey.List(Authorization.Study.Plan, Study.Roster);
        book.Add(new StudyEvent.StudyReceived(default, Authorization.Study, Ids[hospital]) { Keys = keys });
        book.Add(new StudyEvent.StudyApproved(
            default, Authorization.Study.Plan.Name, "", Authorization.Snapshot, 9)
        { Keys = keys });
        book.Add(new StudyEvent.JobReceived(default, Next.Job, Authorization.SignedJob));
        book.Add(new StudyEvent.JobDecided(default, Next.Job, "officer", IsApproved: true, ""));
        book.Add(new StudyEvent.ScopeRecorded(default, PrivacyScope.Identify(privacy.Ledger!.Ledger), "", ""));
        var site = this[hospital].Site;
        this[hospital].Site = site with
        {
            Privacy = privacy,
            Studies = new HospitalStudies(book, new StudyReader(TestPlans.OnlyTraining), TimeProvider.System),
        };
        return book;
    }

    public KeyProtocol.AnnouncementRequested WantAnnouncement() =>
        new(Next, ++_tickets, Authorization.SignedJob.Hash, NominalPatients: 0, Ledgers: [])
        {
            Submission =
            Submission
        };

    public void BeginGeneration(params ImmutableArray<HospitalId> members)
    {
        var wanted = WantAnnouncement();
        var list = new KeyProtocol.Members(
            Next, [.. members.Select(id => Ask<KeyProtocol.AnnouncementSent>(id, wanted).Announcement)]);
        var keys = members.Select(id => Ask<KeyProtocol.Keys>(id, list)).ToList();
        var parcels = keys.SelectMany(sent => sent.Envelopes).ToLookup(envelope => envelope.To);
        foreach (var id in members)
            Ask(id, new KeyProtocol.AllKeys(Next, keys[0].Generation, [.. parcels[id]]));
        Generation = keys[0];
        _serial = 0;
    }

    /// <summary>The next attempt at the next round.</summary>
    /// <param name="invited">Empty for all hospitals.</param>
    public Offered MakeOffer(bool isGuarded, params ImmutableArray<HospitalId> invited)
    {
        if (Generation is null)
            BeginGeneration(Ids);
        _attempt++;
        var offer = new RoundOffer(
            Next, Generation!.Generation, Generation.KeyId, ++_serial, isGuarded, Ids, invited.IsEmpty ? Ids : invited);
        return new Offered(offer, OfferStage.Confirmed) { Previous = Sums.LastOrDefault() };
    }

    /// <summary>Plays an attempt without dropouts. The sum is not committed.</summary>
    public SealedSum Collect(Offered offered)
    {
        var offer = offered.Offer;
        if (!offer.IsGuarded)
            return Add(offer, [.. offer.Invited.Select(id => Ask<Upload>(id, offered))], masks: null);

        var all = offer.Invited;
        var deals = all.Select(id => Ask<Deal>(id, offered)).ToList();
        var uploads = all.Select(id => Ask<Upload>(id, PackInbox(offer, deals, id))).ToList();
        var request = new UnmaskRequest(
            offer.Id, [.. all.Select(id => Ask<Consistency>(id, new Survivors(offer.Id, all)))]);
        ImmutableArray<UnmaskResponse> responses = [.. all.Select(id => Ask<UnmaskResponse>(id, request))];
        return Add(
            offer, uploads, new UnmaskingKeys(all, [.. deals.Select(deal => deal.Dealer)], all, all.Length, responses));
    }

    /// <summary>Commits rounds with these hospitals; empty for all.</summary>
    public void RunRounds(int rounds, params ImmutableArray<HospitalId> invited)
    {
        for (var round = 0; round < rounds; round++)
            Sums.Add(Collect(MakeOffer(Authorization.SignedJob.ChooseQuorum(Ids).AllowsDropouts(Ids), invited)));
    }

    public static Inbox PackInbox(RoundOffer offer, List<Deal> deals, HospitalId holder)
    {
        var position = offer.Invited.IndexOf(holder);
        var envelopes = deals.Where(deal => deal.Hospital != holder).Select(deal => deal.Envelopes[position]);
        return new Inbox(offer.Id, [.. deals.Select(deal => deal.Hospital)], [.. envelopes]);
    }

    /// <summary>The sum with the lowest bit of its first word changed.</summary>
    public static SealedSum Spoil(SealedSum sum)
    {
        var words = sum.Vector.Words.TakeBytes();
        words[0] ^= 1;
        return sum.With(Payload.Of(ByteString.Wrap(words)));
    }

    /// <summary>What any hospital of the study can do, and so a hub that it helps.</summary>
    public SecretKey StealKey(int index, Digest id)
    {
        var keys = new JobKeys();
        keys.Import(this[index].Site.Store.Read(Next.Job, JobFileKind.Keys)![0]);
        return keys.Find(id)!;
    }

    private static SealedSum Add(RoundOffer offer, List<Upload> uploads, UnmaskingKeys? masks)
    {
        var sum = new VectorSum(uploads[0].Vector.WordBits, (int)uploads[0].Vector.Words.Length);
        foreach (var upload in uploads)
            sum.Add(upload.Vector);
        if (masks is not null)
            sum.Remove(masks);
        return new SealedSum(offer, [.. uploads.Select(upload => upload.Contribution)], sum.ToVector());
    }

    private HospitalSite CreateSite(HospitalId id)
    {
        var site = Study.CreateSite(hospital: id) with { FixedAuthorization = Authorization };
        return Authorization.SignedJob.Outline.HasNoise
            ? site with { Privacy = CreatePrivacy(MadeUpSite.Lenient) }
            : site;
    }

    private static HospitalPrivacyOptions CreatePrivacy(HospitalPolicy policy)
    {
        var ledger = PrivacyLedgerFile.InMemory("ward", new CompositionRule(null, 0), DateTimeOffset.UnixEpoch);
        return new HospitalPrivacyOptions(policy, ledger, null, SecureRandomSource.Instance, TimeProvider.System);
    }
}
