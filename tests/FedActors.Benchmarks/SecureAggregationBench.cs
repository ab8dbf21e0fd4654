using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Federation;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Benchmarks;

/// <summary>The cost of one secure sum in memory, in processor time.</summary>
/// <param name="Dropout">The share of hospitals that drop out after they have dealt their shares. This is the most
/// expensive moment. Without dropouts, the attempt is direct.</param>
/// <param name="ClientCpuMs">Mean over the hospitals that stay: masking, shares, and opening the sum.</param>
/// <param name="ServerCpuMs">The hub: adding, and removing the masks.</param>
/// <param name="GenerationCpuMs">Mean over the hospitals: the key agreement, which serves many rounds.</param>
/// <param name="BytesUpPerHospital">The messages of a hospital that stays, in the wire format.</param>
/// <param name="SumVerified">Whether the opened sum equals the integer sum over the survivors.</param>
public sealed record SecureAggregationCost(
    int Hospitals, int Parameters, double Dropout, double ClientCpuMs, double ServerCpuMs, double GenerationCpuMs,
    long BytesUpPerHospital, bool SumVerified)
{
    /// <summary>A hospital's AES streams and its two tags, and nothing else.</summary>
    public double FloorCpuMs { get; init; }

    /// <summary>As <see cref="ClientCpuMs"/>, in the first sum of the process. It has 12 hospitals and 20,000 weights.
    /// </summary>
    public double FirstClientCpuMs { get; init; }

    public double Ratio => ClientCpuMs / FloorCpuMs;
}

/// <summary>Measures one secure sum, without actors. It keeps one hospital's vector at a time.</summary>
internal sealed class SecureAggregationBench
{
    private const int WordBits = 32;

    private static readonly RoundId Id = new("bench", 1, 1);

    private readonly ImmutableArray<HospitalId> _ids;
    private readonly Dictionary<HospitalId, Signer> _signers;
    private readonly Dictionary<HospitalId, JobKeys> _keys;
    private readonly Dictionary<HospitalId, KeyGeneration> _generations = [];
    private readonly SumShape _shape;
    private readonly long _seed;
    private double _clientMs;
    private double _serverMs;
    private long _bytesUp;

    private SecureAggregationBench(int hospitals, int parameters, long seed)
    {
        _ids = [.. Enumerable.Range(1, hospitals).Select(number => new HospitalId($"h{number:000}"))];
        var consortium = EphemeralKeys.Create(_ids);
        _signers = _ids.ToDictionary(
            id => id, id => new Signer(
                id, consortium.GetSecureAggregationOptions(id)
                    .Key, consortium.Hub.Roster, SecureRandomSource.Instance));
        _keys = _ids.ToDictionary(id => id, _ => new JobKeys());
        _shape = new SumShape(WordBits, parameters, Thresholds.For(hospitals), Plan: default);
        _seed = seed;
    }

    /// <param name="seed">Of the vectors.</param>
    public static SecureAggregationCost Run(int hospitals, int parameters, double dropout, long seed)
    {
        var first = new SecureAggregationBench(hospitals: 12, parameters: 20_000, seed).Measure(dropout: 0.25);
        var cost = new SecureAggregationBench(hospitals, parameters, seed).Measure(dropout);
        // A hospital masks with one stream for each hospital, and opens the sum with one for each survivor.
        var streams = 2 * hospitals - (int)(dropout * hospitals);
        return cost with { FirstClientCpuMs = first.ClientCpuMs, FloorCpuMs = MeasureFloor(streams, parameters) };
    }

    private static double MeasureFloor(int streams, int parameters)
    {
        var words = new byte[sizeof(int) * parameters];
        using var key = SecretKey.Copy(new byte[SecretKey.Size]);
        var times = CpuClock.Medians(
            () => MaskStream.Apply(0, words, WordBits, new byte[streams * MaskStream.KeySize], new bool[streams]),
            () => LinearTag.Compute(key, words, WordBits));
        return times[0] + 2 * times[1];
    }

    private static T Time<T>(ref double total, Func<T> work)
    {
        var start = CpuClock.Milliseconds;
        var result = work();
        total += CpuClock.Milliseconds - start;
        return result;
    }

    private SecureAggregationCost Measure(double dropout)
    {
        var generationMs = 0.0;
        var generation = Time(ref generationMs, BeginGeneration);
        var survivors = _ids[(int)(dropout * _ids.Length)..];
        var offer =
            new RoundOffer(Id, generation.Id, generation.KeyId, Serial: 1, survivors.Length < _ids.Length, _ids, _ids);
        var sum = offer.IsGuarded ? AddGuarded(offer, survivors) : AddDirectly(offer);

        var openMs = 0.0;
        var words = Time(ref openMs, () => CreateSeal(survivors[0], offer).Open(sum));
        var expected = new int[_shape.Words];
        foreach (var id in survivors)
        {
            foreach (var (index, value) in DrawValues(id).Index())
                expected[index] += value;
        }
        return new SecureAggregationCost(
            _ids.Length, _shape.Words, dropout, _clientMs / survivors.Length + openMs, _serverMs,
                generationMs / _ids.Length,
            _bytesUp / survivors.Length, MemoryMarshal.AsBytes(expected.AsSpan()).SequenceEqual(words));
    }

    private KeyGeneration BeginGeneration()
    {
        var exchanges = _ids.ToDictionary(id => id, id => new KeyExchange(_signers[id], default, 0, false, null));
        var members = new KeyProtocol.Members(Id, [.. _ids.Select(id => exchanges[id].Announcement)]);
        var parcels = _ids.SelectMany(id => exchanges[id].Answer(members, _ids, _keys[id], _signers[id]).Envelopes)
            .ToLookup(envelope => envelope.To);
        foreach (var id in _ids)
            _generations[id] = exchanges[id].Complete([.. parcels[id]], _keys[id], _signers[id]);
        return _generations[_ids[0]];
    }

    private SealedSum AddDirectly(RoundOffer offer)
    {
        var sum = new VectorSum(WordBits, _shape.Bytes);
        ImmutableArray<Contribution> names = [.. _ids.Select(id => Add(sum, MaskDirectly(id, offer)))];
        return new SealedSum(offer, names, sum.ToVector());
    }

    private Upload MaskDirectly(HospitalId id, RoundOffer offer)
    {
        var vector = new byte[_shape.Bytes];
        Fill(vector, id);
        return Answer(() => Use(id, offer).MaskDirectly(vector, note: null));
    }

    // All attempts share one array. Each hospital's values are written into it just before it is masked.
    private SealedSum AddGuarded(RoundOffer offer, ImmutableArray<HospitalId> survivors)
    {
        var vector = new byte[_shape.Bytes];
        var attempts = _ids.Except(survivors).ToDictionary(id => id, Deal);
        foreach (var id in survivors)
            Answer(() => (attempts[id] = Deal(id)).Deal);

        var sum = new VectorSum(WordBits, _shape.Bytes);
        var names = new List<Contribution>();
        foreach (var id in survivors)
        {
            var envelopes = _ids.Remove(id).Select(dealer => attempts[dealer].Deal.Envelopes[_ids.IndexOf(id)]);
            var inbox = new Inbox(Id, _ids, [.. envelopes]);
            Fill(vector, id);
            names.Add(Add(sum, Answer(() => attempts[id].Answer(inbox))));
        }

        var quorum = _shape.Thresholds.Quorum;
        var signatures = survivors.Select(
            id => Answer(() => attempts[id].Answer(new Survivors(Id, survivors), _signers[id].Key)));
        var request = new UnmaskRequest(Id, [.. signatures.ToList().Take(quorum)]);
        var responses = survivors.Select(id => Answer(() => attempts[id].Answer(request, _signers[id].Roster)));
        var masks = new UnmaskingKeys(
            _ids, [.. _ids.Select(id => attempts[id].Deal.Dealer)], survivors, quorum, [.. responses]);
        return Time(ref _serverMs, () =>
        {
            sum.Remove(masks);
            return new SealedSum(offer, [.. names], sum.ToVector());
        });

        GuardedAttempt Deal(HospitalId id) => new(Use(id, offer), vector, note: null, SecureRandomSource.Instance);
    }

    private Contribution Add(VectorSum sum, Upload upload) => Time(ref _serverMs, () =>
    {
        sum.Add(upload.Vector);
        return upload.Contribution;
    });

    private T Answer<T>(Func<T> answer)
        where T : IWireMessage
    {
        var message = Time(ref _clientMs, answer);
        _bytesUp += WireSerializer.Write(message).Length;
        return message;
    }

    private SumCipher CreateSeal(HospitalId id, RoundOffer offer) => new(_keys[id].Find(offer.KeyId)!, offer, _shape);

    private AttemptKeys Use(HospitalId id, RoundOffer offer) => _generations[id].Use(offer, CreateSeal(id, offer));

    private void Fill(byte[] vector, HospitalId id) => MemoryMarshal.AsBytes(DrawValues(id).AsSpan()).CopyTo(vector);

    // So small that no sum of them wraps.
    private int[] DrawValues(HospitalId id)
    {
        var random = new SplitMix64(unchecked((ulong)(1000 * _seed + _ids.IndexOf(id))));
        return [.. Enumerable.Range(0, _shape.Words).Select(_ => unchecked((int)random.NextUInt64()) >> 9)];
    }
}
