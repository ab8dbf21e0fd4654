using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

//  Masking ledger
//      What a hospital must remember over restarts. Its journal holds the rounds that it masked for, the only vector
//      and the only survivor set of each session, the models that it may train on, and the heads of other hospitals'
//      privacy ledgers.

/// <summary>A hospital's memory of its sessions. Immutable. Equal journals give equal ledgers.</summary>
public sealed record MaskingLedger
{
    private MaskingLedger() { }

    /// <summary>The state of an empty journal.</summary>
    public static MaskingLedger Empty { get; } = new();

    /// <summary>The last known heads of other hospitals' privacy ledgers.</summary>
    public LedgerWitness Witness { get; private init; } = LedgerWitness.Empty;

    /// <summary>The models that this hospital may train on.</summary>
    public ModelChain Models { get; private init; } = ModelChain.Empty;

    private ImmutableDictionary<Digest, (long Round, int Attempt)> Last { get; init; } =
        ImmutableDictionary<Digest, (long, int)>.Empty;

    private ImmutableDictionary<Digest, Entry> Open { get; init; } = ImmutableDictionary<Digest, Entry>.Empty;

    /// <summary>The last attempt that this hospital masked for. If there is none, a value before the first
    /// attempt.</summary>
    /// <param name="training">The training run, as in <see cref="RoundSpec.Training"/>.</param>
    public (long Round, int Attempt) LastOf(Digest training) => Last.GetValueOrDefault(training);

    /// <summary>This ledger with the heads of privacy ledgers that an earlier one knew.</summary>
    public MaskingLedger WithWitnessOf(MaskingLedger earlier) => this with { Witness = earlier.Witness };

    /// <summary>Whether the attempt is newer than all attempts that this hospital masked for.</summary>
    public bool IsAhead(RoundSpec spec) => (spec.Round, spec.Attempt).CompareTo(LastOf(spec.Training)) > 0;

    /// <summary>Sessions whose stored messages the hub may request again.</summary>
    public IEnumerable<Digest> Sessions => Open.Keys;

    /// <summary>The jobs of those sessions, sorted.</summary>
    public IEnumerable<string> JobsWithSessions =>
        Open.Values.Select(entry => entry.Masked.Job).Distinct().Order(StringComparer.Ordinal);

    /// <summary>The job of one of those sessions; null for any other session.</summary>
    public string? FindJob(Digest session) => Of(session)?.Masked.Job;

    /// <summary>Those sessions of one job.</summary>
    public IEnumerable<Digest> ListSessions(string job) =>
        Open.Where(pair => pair.Value.Masked.Job == job).Select(pair => pair.Key);

    /// <summary>Sessions that are over when the hub offers an attempt: all of its job, except the session of that
    /// attempt.</summary>
    /// <param name="training">As <see cref="RoundSpec.Training"/>.</param>
    public IEnumerable<Digest> SessionsBefore(RoundId offered, Digest training) => ListSessions(offered.Job)
        .Where(session => Open[session].Masked.Spec is var spec
            && (spec.Training, spec.Round, spec.Attempt) != (training, offered.Round, offered.Attempt));

    /// <summary>The event that restores this ledger.</summary>
    public MaskingEvent.Snapshot ToSnapshot()
    {
        var attempts = Last.Select(pair => new LastMasked(pair.Key, pair.Value.Round, pair.Value.Attempt));
        return new MaskingEvent.Snapshot(
            Witness.ListAll(), Models.ListNewest(), Models.ListParameters(), [.. attempts],
            [.. Open.Values.Select(entry => entry.Masked)],
            [.. Open.Values.Select(entry => entry.Signed).OfType<MaskingEvent.SurvivorSetSigned>()],
            [.. Open.Values.Select(entry => entry.Released).OfType<MaskingEvent.SharesReleased>()]);
    }

    internal Entry? Of(Digest session) => Open.GetValueOrDefault(session);

    /// <summary>The ledger after <paramref name="event"/>.</summary>
    /// <exception cref="InvalidOperationException">The journal holds an event this ledger cannot follow.</exception>
    public MaskingLedger Apply(MaskingEvent @event) => (@event, Of(@event.Session)) switch
    {
        (MaskingEvent.MaskedReady e, null) when IsAhead(e.Spec) => this with
        {
            Last = Last.SetItem(e.Spec.Training, (e.Spec.Round, e.Spec.Attempt)),
            Open = Open.RemoveRange(ListSessions(e.Job)).Add(e.Session, new Entry(e, null, null)),
            Witness = Witness.Remember(e.Ledgers),
        },
        (MaskingEvent.SurvivorSetSigned e, { Signed: null } entry) =>
            this with { Open = Open.SetItem(e.Session, entry with { Signed = e }) },
        (MaskingEvent.SharesReleased e, { Signed: { } signed, Released: null } entry)
            when signed.Hospitals.SequenceEqual(e.Hospitals) =>
            this with { Open = Open.SetItem(e.Session, entry with { Released = e }) },
        (MaskingEvent.ModelKnown e, _) => this with { Models = Models.Add(e) },
        (MaskingEvent.SessionsClosed e, _) => this with { Open = Open.RemoveRange(ListSessions(e.Job)) },
        (MaskingEvent.Snapshot e, _) when ReferenceEquals(this, Empty) => Restore(e),
        _ => throw new InvalidOperationException(
            $"The ledger of session {@event.Session} cannot follow {@event.GetType().Name}."),
    };

    /// <summary>Forgets the stored messages of a session, once its receipt is stored.</summary>
    public MaskingLedger Close(Digest session) => this with { Open = Open.Remove(session) };

    private static MaskingLedger Restore(MaskingEvent.Snapshot snapshot) => new()
    {
        Witness = LedgerWitness.Empty.Remember(snapshot.Ledgers),
        Models = ModelChain.Restore(snapshot.Models, snapshot.Parameters),
        Last = snapshot.Attempts.ToImmutableDictionary(last => last.Training, last => (last.Round, last.Attempt)),
        Open = snapshot.Masked.ToImmutableDictionary(masked => masked.Session, masked => new Entry(masked,
            snapshot.Signed.FirstOrDefault(signed => signed.Session == masked.Session),
            snapshot.Released.FirstOrDefault(released => released.Session == masked.Session))),
    };

    internal sealed record Entry(
        MaskingEvent.MaskedReady Masked, MaskingEvent.SurvivorSetSigned? Signed, MaskingEvent.SharesReleased? Released);
}
