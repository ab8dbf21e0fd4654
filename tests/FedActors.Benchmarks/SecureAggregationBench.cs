using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.InteropServices;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Benchmarks;

/// <summary>
/// The cost of a round of the whole protocol in memory: the best value of several rounds. CPU time is for one thread.
/// </summary>
/// <param name="Hospitals">The number of invited hospitals.</param>
/// <param name="Parameters">Parameters of the model. The vectors have two more coordinates: the weight and the
/// constant.</param>
/// <param name="Dropout">The share of hospitals that dropped out after they had shared their secrets. This is the most
/// expensive moment.</param>
/// <param name="ClientCpuMs">Mean over the hospitals that stayed, all phases.</param>
/// <param name="ServerCpuMs">The hub in all phases: messages, signatures, sums, recovery and unmasking. Does not
/// include the work of the hospitals, or the collection of their garbage.</param>
/// <param name="UploadCpuMs">Receiving and hashing (SHA-256) all uploads. Not included in
/// <see cref="ServerCpuMs"/>.</param>
/// <param name="BytesUpPerHospital">Payload of all messages and chunks, mean over the hospitals that stayed.</param>
/// <param name="SumVerified">Whether the opened sum equals the integer sum over the survivors in every
/// coordinate.</param>
public sealed record SecureAggregationCost(
    int Hospitals, int Parameters, double Dropout, double ClientCpuMs, double ServerCpuMs, double UploadCpuMs,
    long BytesUpPerHospital, bool SumVerified);

/// <summary>
/// Measures one secure sum in memory, without actors. Keeps the vectors of only a few hospitals at a time.
/// </summary>
public static class SecureAggregationBench
{
    /// <summary>
    /// With more hospitals than this, steps without vectors run on all cores. CPU time still counts each thread alone.
    /// </summary>
    private const int ManyHospitals = 256;

    /// <summary>The number of hospitals that mask before the hub receives their vectors. The vectors must exceed the
    /// caches, as they do at a real hub.</summary>
    private const int MaskingAtOnce = 16;

    private const int WordBits = 32;
    private const int WarmUpRounds = 50;
    private const int MostRounds = 5;

    /// <summary>No new round starts after this time.</summary>
    private static readonly TimeSpan Enough = TimeSpan.FromSeconds(30);

    /// <summary>Measures a few rounds, after smaller rounds as a warm-up, and returns the best values.</summary>
    /// <param name="hospitals">At least 3.</param>
    /// <param name="parameters">At least 1.</param>
    /// <param name="dropout">The share of hospitals that drop out, in [0, 1). The number is rounded down.</param>
    /// <param name="seed">Seeds the keys, the updates and the dropouts. Never use this outside a benchmark.</param>
    /// <param name="mostRounds">The most rounds. Slow rounds are repeated less often.</param>
    /// <exception cref="ArgumentOutOfRangeException">An argument is out of its range, or more hospitals drop out than a
    /// round tolerates.</exception>
    public static SecureAggregationCost Run(
        int hospitals, int parameters, double dropout, long seed, int mostRounds = MostRounds)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(hospitals, Thresholds.LeastHospitals);
        ArgumentOutOfRangeException.ThrowIfLessThan(parameters, 1);
        if (!(dropout >= 0 && dropout < 1))
            throw new ArgumentOutOfRangeException(nameof(dropout), dropout, "At least 0 and below 1.");
        var tolerated = Thresholds.For(hospitals).ToleratedDropouts;
        if ((int)(dropout * hospitals) > tolerated)
            throw new ArgumentOutOfRangeException(
                nameof(dropout), dropout,
                $"{hospitals} hospitals tolerate {tolerated} dropouts, not {(int)(dropout * hospitals)}.");
        for (var i = 0; i < WarmUpRounds; i++)
            using (var warm = new Round(12, 20_000, 3, seed))
                warm.Play();
        var rounds = new List<SecureAggregationCost>();
        var watch = Stopwatch.StartNew();
        do
        {
            using var round = new Round(hospitals, parameters, (int)(dropout * hospitals), seed);
            rounds.Add(round.Play());
        }
        while (rounds.Count < mostRounds && watch.Elapsed < Enough);
        return rounds[0] with
        {
            Dropout = dropout,
            ClientCpuMs = rounds.Min(round => round.ClientCpuMs),
            ServerCpuMs = rounds.Min(round => round.ServerCpuMs),
            UploadCpuMs = rounds.Min(round => round.UploadCpuMs),
            SumVerified = rounds.All(round => round.SumVerified),
        };
    }

    private sealed class Round : IDisposable
    {
        private readonly int _parameters;
        private readonly int _dropouts;
        private readonly long _seed;
        private readonly SiteKey _coordinator;
        private readonly Roster _roster;
        private readonly RoundSpec _spec;
        private readonly AggregationSession _hub;
        private readonly LocalView _view;
        private readonly Dictionary<HospitalId, Member> _members = [];
        private readonly byte[] _expected;
        private double _serverMs, _uploadMs;

        public Round(int hospitals, int parameters, int dropouts, long seed)
        {
            (_parameters, _dropouts, _seed) = (parameters, dropouts, seed);
            _coordinator = SiteKey.Create(new Repeatable(seed, 0));
            var keys = Enumerable.Range(1, hospitals).ToDictionary(
                i => new HospitalId($"hospital-{i:0000}"), i => SiteKey.Create(new Repeatable(seed, i)));
            _roster = new Roster(_coordinator.Public,
                keys.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Public)));
            _view = new LocalView(Digest.Of("model"u8), Digest.Of("plan"u8), null);
            var thresholds = Thresholds.For(hospitals);
            var ring = new RingSpec(WordBits, parameters + 2, parameters + 1, 10, 1, 1000, 0);
            var minute = TimeSpan.FromMinutes(1);
            _spec = new RoundSpec(
                Digest.Of("bench"u8), 1, 1, _roster.HashKeys(_roster.Hospitals), _view.Model, _view.Task,
                Digest.Of([]), _roster.Hospitals,
                ring, thresholds, GraphSpec.For(thresholds), NoiseSpec.None,
                new PhaseDeadlines(minute, minute, minute, minute));
            // The roster's keys are used once here, because their first use costs more than later ones.
            foreach (var (id, key) in keys)
                if (!_roster.KeyOf(id)!.Verifies(_spec.Roster, key.Sign(_spec.Roster)))
                    throw new InvalidOperationException($"The key of {id} does not verify its own signature.");
            _hub = new AggregationSession(_spec, _roster, _coordinator);
            _expected = new byte[ring.Bytes];
            var number = 0;
            foreach (var id in _roster.Hospitals)
                _members.Add(id, new Member(keys[id], new HospitalMasking(
                    id, keys[id], _roster, new MaskingPolicy(), new Repeatable(seed, ++number + hospitals),
                    MaskingLedger.Empty), number));
        }

        public SecureAggregationCost Play()
        {
            while (_hub.Phase is AggregationPhase.Advertising or AggregationPhase.Sharing)
                Phase(_members.Keys);
            var staying = _roster.Hospitals.RemoveAll(Draw(_roster.Hospitals).Contains);

            GC.Collect();
            var inboxes = Messages(staying).Cast<Inbox>().ToArray();
            var vectors = inboxes.Take(MaskingAtOnce).Select(_ => new byte[_spec.Ring.Bytes]).ToArray();
            foreach (var some in inboxes.Chunk(vectors.Length))
            {
                var masked = some.Zip(vectors, Mask).ToArray();
                GC.Collect();
                // Like the hub: verifies an announcement when it arrives, and asks for the vector later.
                var uploads = Server(() => masked.Select(Begin).ToArray());
                foreach (var (upload, vector) in uploads.Zip(vectors))
                    Upload(upload, vector);
                Server(() => _hub.Accumulator);                                 // the vectors are not read later
            }
            Server(_hub.DeadlinePassed);
            while (!_hub.IsOver)
                Phase(staying);

            var verified = _hub.Sum is { } sum && sum.Survivors.SequenceEqual(staying)
                && sum.Residues.AsSpan().SequenceEqual(_expected);
            return new SecureAggregationCost(
                _spec.Cohort.Length, _parameters, 0, staying.Average(id => _members[id].CpuMs), _serverMs, _uploadMs,
                (long)staying.Average(id => _members[id].BytesUp), verified);
        }

        public void Dispose()
        {
            _coordinator.Dispose();
            foreach (var member in _members.Values)
            {
                member.Masking.Dispose();
                member.Key.Dispose();
            }
        }

        /// <summary>
        /// Asks the hospitals until the hub can continue. On a sparse graph this can take two passes: hospitals that
        /// sign after the quorum are asked for shares only in the second pass.
        /// </summary>
        private void Phase(IEnumerable<HospitalId> answering)
        {
            do
                Ask([.. answering.Where(_hub.Awaited.Contains)]);
            while (!_hub.IsReady && !_hub.Awaited.IsEmpty);
            Server(_hub.Advance);
        }

        private void Ask(ImmutableArray<HospitalId> asked)
        {
            var messages = Messages(asked);
            var answers = new FromHospital[messages.Length];
            if (messages.Length > ManyHospitals)
                Parallel.For(0, messages.Length, i => answers[i] = Answer(asked[i], messages[i]));
            else
                for (var i = 0; i < messages.Length; i++)
                    answers[i] = Answer(asked[i], messages[i]);
            GC.Collect();
            var received = Server(() => answers.TakeWhile(_ => !EnoughAnswered).Count(Receive));
            foreach (var message in answers.Take(received))
                _members[message.Hospital].BytesUp += Size(message);
        }

        private FromCoordinator[] Messages(ImmutableArray<HospitalId> hospitals) =>
            Server(() => hospitals.Select(id => _hub.MessagesFor(id).Single()).ToArray());

        private bool Receive(FromHospital message) => _hub.Receive(message) is SessionDecision.Rejected rejected
            ? throw new InvalidOperationException(rejected.Why.ToString())
            : true;

        /// <summary>Like the hub: a quorum of signatures or shares is enough.</summary>
        private bool EnoughAnswered => _hub.Phase is AggregationPhase.Agreeing or AggregationPhase.Unmasking
            && _hub.IsReady;

        private FromHospital Answer(HospitalId id, FromCoordinator message) =>
            _members[id].Measure(masking => message switch
        {
            RoundOpen open => masking.Receive(open, _view),
            Roster1 roster => masking.Receive(roster),
            Survivors survivors => masking.Receive(survivors),
            UnmaskRequest request => masking.Receive(request),
            _ => throw new InvalidOperationException($"{message.GetType().Name} is not a question of this phase."),
        });

        private Masked Mask(Inbox inbox, byte[] vector)
        {
            var (id, member) = (inbox.To, _members[inbox.To]);
            Fill(vector, member.Number);
            // the oracle: plain integer sums, independent of the tested code
            for (var i = 0; i < _spec.Ring.Coordinates; i++)
                BinaryPrimitives.WriteUInt32LittleEndian(_expected.AsSpan(4 * i), unchecked(
                    BinaryPrimitives.ReadUInt32LittleEndian(_expected.AsSpan(4 * i))
                    + BinaryPrimitives.ReadUInt32LittleEndian(vector.AsSpan(4 * i))));
            var masked = (Masked)member.Measure(masking => masking.Receive(inbox, vector));
            member.BytesUp += Size(masked) + vector.Length;
            return masked;
        }

        private MaskedUpload Begin(Masked masked)
        {
            _hub.Begin(masked, out var upload);
            return upload!;
        }

        private void Upload(MaskedUpload upload, byte[] vector)
        {
            using (upload)
            {
                var start = ThreadCpuClock.Milliseconds;
                for (var (index, at) = (0, 0); at < vector.Length; index++, at += ChunkSize)
                {
                    // A view of the vector: it is overwritten only after all vectors are in the sum.
                    var bytes = ByteString.Own(vector.AsMemory(at, Math.Min(ChunkSize, vector.Length - at)));
                    var chunk = new MaskedChunk(_hub.Session, upload.Hospital, index, bytes);
                    if (upload.Append(chunk) is SessionDecision.Rejected rejected)
                        throw new InvalidOperationException(rejected.Why.ToString());
                }
                _uploadMs += ThreadCpuClock.Milliseconds - start;
                Server(() => _hub.Add(upload));
            }
        }

        /// <summary>A made-up encoded update: uniform residues, the weight, the constant.</summary>
        private void Fill(byte[] vector, int number)
        {
            new Repeatable(_seed, -number).Fill(vector);
            BinaryPrimitives.WriteInt32LittleEndian(vector.AsSpan(4 * _parameters), 100 + number);
            BinaryPrimitives.WriteInt32LittleEndian(vector.AsSpan(4 * _parameters + 4), 1);
        }

        private HashSet<HospitalId> Draw(ImmutableArray<HospitalId> hospitals)
        {
            var order = new uint[hospitals.Length];
            new Repeatable(_seed, int.MaxValue).Fill(MemoryMarshal.AsBytes(order.AsSpan()));
            return [.. Enumerable.Range(0, order.Length).OrderBy(i => order[i]).Take(_dropouts)
                .Select(i => hospitals[i])];
        }

        // Measures many small steps at once, because each reading of the clock is a system call. A few hundred calls
        // would take 2 of 100 milliseconds.
        private T Server<T>(Func<T> step)
        {
            var start = ThreadCpuClock.Milliseconds;
            var result = step();
            _serverMs += ThreadCpuClock.Milliseconds - start;
            return result;
        }

        /// <summary>The payload of a message in bytes, without the overhead of the wire format.</summary>
        private static long Size(FromHospital message) => Digest.Size + 24 + Signature.Size + message switch
        {
            Advertise => 2 * P256Point.Size + 2 * Digest.Size,
            Shares shares => Digest.Size + shares.Envelopes.Sum(envelope => 24L + envelope.Envelope.Length),
            Masked => 3 * Digest.Size,
            Consistency => 4 * Digest.Size,
            UnmaskResponse response => Digest.Size + response.Shares.Sum(share => 24L + share.Share.Length),
            _ => throw new InvalidOperationException($"The size of {message.GetType().Name} is unknown."),
        };
    }

    private sealed record Member(SiteKey Key, HospitalMasking Masking, int Number)
    {
        public double CpuMs { get; private set; }

        public long BytesUp { get; set; }

        public FromHospital Measure(Func<HospitalMasking, MaskingDecision> step)
        {
            var start = ThreadCpuClock.Milliseconds;
            var decision = step(Masking);
            CpuMs += ThreadCpuClock.Milliseconds - start;
            return decision is MaskingDecision.Accepted accepted
                ? accepted.Send.Single()
                : throw new InvalidOperationException(((MaskingDecision.Rejected)decision).Why.ToString());
        }
    }

    /// <summary>Bytes that follow from a seed and a number. They are not secret.</summary>
    private sealed class Repeatable(long seed, int number) : IRandomSource
    {
        private readonly SplitMix64 _random = new(unchecked((ulong)(seed + ((long)number << 32))));

        public void Fill(Span<byte> bytes)
        {
            foreach (ref var word in MemoryMarshal.Cast<byte, ulong>(bytes))
                word = _random.NextUInt64();
            foreach (ref var rest in bytes[^(bytes.Length % sizeof(ulong))..])
                rest = unchecked((byte)_random.NextUInt64());
        }
    }
}
