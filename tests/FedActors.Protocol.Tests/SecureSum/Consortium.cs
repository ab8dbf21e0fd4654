using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>The hospitals of one job, without actors. The test plays their hub. Two consortia with the same seed draw
/// the same secrets, so one stands for a memory snapshot of the other.</summary>
internal sealed class Consortium : IDisposable
{
    public static readonly Digest Job = Digest.Of("job"u8);

    private readonly MadeUpStudy _study;
    private long _serial;

    public Consortium(int hospitals, long seed = 1)
    {
        Ids = MadeUpStudy.NameHospitals(hospitals).Sort();
        _study = new MadeUpStudy(Ids);
        foreach (var (index, id) in Ids.Index())
        {
            Signers[id] = new Signer(id, _study.Keys[id], Roster, new TestRandom(1000 * seed + index));
            Keys[id] = new JobKeys();
        }
        Shape = new SumShape(WordBits: 32, Words: 4, Thresholds.For(hospitals), Digest.Of("plan"u8));
        BeginGeneration(Ids);
    }

    public ImmutableArray<HospitalId> Ids { get; }

    public Roster Roster => _study.Roster;

    public Dictionary<HospitalId, Signer> Signers { get; } = [];

    public Dictionary<HospitalId, JobKeys> Keys { get; } = [];

    public Dictionary<HospitalId, KeyGeneration> Generations { get; } = [];

    /// <summary>What each hospital derives from its state. A test may change it between two hospitals.</summary>
    public SumShape Shape { get; set; }

    public static RoundId FirstRound { get; } = new("job", 1, 1);

    public void Dispose() => _study.Dispose();

    /// <summary>Words that differ from hospital to hospital, so that a sum shows whom it holds.</summary>
    public long[] ValuesOf(HospitalId id) =>
        [.. Enumerable.Range(1, Shape.Words).Select(word => (word % 2 == 0 ? word : -word) * (1L << Ids.IndexOf(id)))];

    public long[] AddValues(IEnumerable<HospitalId> ids) =>
        [.. Enumerable.Range(0, Shape.Words).Select(word => ids.Sum(id => ValuesOf(id)[word]))];

    public KeyExchange Greet(HospitalId id, int lastRound = 0) =>
        new(Signers[id], Job, lastRound, reviews: false, ledger: null);

    public KeyProtocol.Keys Answer(KeyExchange exchange, IEnumerable<KeyAnnouncement> announcements)
    {
        var id = exchange.Announcement.Hospital;
        return exchange.Answer(new KeyProtocol.Members(FirstRound, [.. announcements]), Ids, Keys[id], Signers[id]);
    }

    public void BeginGeneration(ImmutableArray<HospitalId> members, int lastRound = 0) =>
        BeginGeneration(members, _ => lastRound);

    public void BeginGeneration(ImmutableArray<HospitalId> members, Func<HospitalId, int> lastRound)
    {
        var exchanges = members.Select(id => Greet(id, lastRound(id))).ToList();
        var parcels = exchanges.SelectMany(own => Answer(own, exchanges.Select(one => one.Announcement)).Envelopes)
            .ToLookup(envelope => envelope.To);
        foreach (var (id, exchange) in members.Zip(exchanges))
        {
            Generations[id] = exchange.Complete([.. parcels[id]], Keys[id], Signers[id]);
            exchange.Dispose();
        }
        _serial = 0;
    }

    /// <summary>The next offer to all members of the first hospital's key generation.</summary>
    public RoundOffer MakeOffer(bool isGuarded = false)
    {
        var generation = Generations[Ids[0]];
        return new RoundOffer(
            FirstRound, generation.Id, generation.KeyId, ++_serial, isGuarded, Ids, generation.Members);
    }

    public SumCipher CreateSeal(HospitalId id, RoundOffer offer) => new(Keys[id].Find(offer.KeyId)!, offer, Shape);

    public AttemptKeys Use(HospitalId id, RoundOffer offer) => Generations[id].Use(offer, CreateSeal(id, offer));

    public Upload Mask(HospitalId id, RoundOffer offer, long[]? values = null, SignedLedgerHead? note = null) =>
        Use(id, offer).MaskDirectly(Encode(values ?? ValuesOf(id)), note);

    public GuardedAttempt Guard(HospitalId id, RoundOffer offer, long[]? values = null) =>
        new(Use(id, offer), Encode(values ?? ValuesOf(id)), note: null, Signers[id].Random);

    /// <summary>The sum of a direct attempt.</summary>
    public SealedSum AddDirectly(RoundOffer offer, Func<HospitalId, long[]>? values = null) =>
        Add(offer, [.. offer.Invited.Select(id => Mask(id, offer, values?.Invoke(id)))]);

    public SealedSum Add(RoundOffer offer, IReadOnlyList<Upload> uploads, UnmaskingKeys? masks = null)
    {
        var sum = new VectorSum(Shape.WordBits, Shape.Bytes);
        foreach (var upload in uploads)
            sum.Add(upload.Vector);
        if (masks is not null)
            sum.Remove(masks);
        return new SealedSum(offer, [.. uploads.Select(upload => upload.Contribution)], sum.ToVector());
    }

    /// <summary>What the first hospital reads; null if it refuses the sum.</summary>
    public long[]? Open(SealedSum sum) => CreateSeal(Ids[0], sum.Offer).Open(sum) is { } words ? Decode(words) : null;

    /// <summary>What the hub reads with a colluder's job key: the words of uploads without their pads.</summary>
    public long[] RemovePads(params IEnumerable<(SumCipher Seal, Upload Upload)> uploads)
    {
        var words = new byte[Shape.Bytes];
        using var pads = new Masks();
        foreach (var (seal, upload) in uploads)
        {
            upload.Vector.Words.AddTo(words, Shape.WordBits);
            pads.Subtract(seal.DerivePad(upload.Contribution));
        }
        pads.Apply(tag: 0, words, Shape.WordBits);
        return Decode(words);
    }

    public long[] Decode(ReadOnlySpan<byte> words) => Shape.WordBits == 64
        ? MemoryMarshal.Cast<byte, long>(words).ToArray()
        : Array.ConvertAll(MemoryMarshal.Cast<byte, int>(words).ToArray(), word => (long)word);

    private byte[] Encode(long[] values) => Shape.WordBits == 64
        ? [.. values.SelectMany(BitConverter.GetBytes)]
        : [.. values.SelectMany(value => BitConverter.GetBytes((int)value))];
}
