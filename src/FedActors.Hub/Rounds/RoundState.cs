using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Rounds;

/// <summary>
/// The supervisor's state of one attempt at a round. <see cref="Apply"/> follows the journal. Until the survivor set is
/// fixed, dropouts are kept only in memory. After a crash, the supervisor asks all hospitals again.
/// </summary>
public sealed record RoundState
{
    private const int ReasonsTold = 5;
    private const int HospitalsTold = 10;

    private RoundState(RoundId id, CohortRules rules) => (Id, Rules) = (id, rules);

    public static RoundState Before(RoundId id, CohortRules rules) => new(id, rules);

    public RoundId Id { get; }

    public CohortRules Rules { get; }

    public RoundPhase Phase { get; private init; } = RoundPhase.NotOpened;

    public DateTimeOffset OpenedAt { get; private init; }

    public DateTimeOffset Deadline { get; private init; }

    public Digest PlanHash { get; private init; }

    public Digest Model { get; private init; }

    /// <summary>The invited hospitals, sorted.</summary>
    public ImmutableArray<HospitalId> Cohort { get; private init; } = [];

    /// <summary>The shape of the sum for <see cref="Cohort"/>; null until the round is open.</summary>
    public SumShape? Shape { get; private init; }

    /// <summary>The hospitals in the sum, sorted; empty until the set is fixed.</summary>
    public ImmutableArray<HospitalId> Survivors { get; private init; } = [];

    public ImmutableSortedDictionary<HospitalId, Dropout> Dropped { get; private init; } =
        ImmutableSortedDictionary<HospitalId, Dropout>.Empty;

    /// <summary>Survivors that did not help to open the sum. They count as dropouts only if the sum stays
    /// closed.</summary>
    public ImmutableSortedDictionary<HospitalId, Dropout> Unheard { get; private init; } =
        ImmutableSortedDictionary<HospitalId, Dropout>.Empty;

    /// <summary>The sets that the secure session has fixed so far. U1 holds the hospitals that sent keys. U2 holds the
    /// hospitals that sent shares.</summary>
    public ImmutableArray<AggregationEvent> Session { get; private init; } = [];

    /// <summary>The running sum's blob, once it is durable.</summary>
    public Digest? Accumulator { get; private init; }

    /// <summary>Payload bytes that hospitals sent, once the survivor set is fixed.</summary>
    public long BytesUp { get; private init; }

    public RoundEvent.Aborted? Abort { get; private init; }

    /// <summary>
    /// Opens the round for <paramref name="cohort"/>. If the round is already open with the same plan and model, this
    /// agrees, writes nothing and keeps the first cohort.
    /// </summary>
    public Decision<RoundEvent> DecideOpen(
        Digest planHash, Digest model, ImmutableArray<HospitalId> cohort, SumShape shape, DateTimeOffset now)
    {
        if (Phase != RoundPhase.NotOpened)
            return planHash == PlanHash && model == Model
                ? Decision<RoundEvent>.Accept()
                : Decision<RoundEvent>.Reject($"Round {Id} is already open with another plan or model.");
        if (ShortOf(cohort) is { } shortage)
            return Decision<RoundEvent>.Accept(new RoundEvent.Aborted(now, shortage.Number, shortage.Reason, []));
        var deadline = now + Rules.Deadline;
        return Decision<RoundEvent>.Accept(new RoundEvent.Opened(now, Id, planHash, model, cohort, shape, deadline));
    }

    /// <summary>Marks a hospital as dropped out. This is not journaled at once, but together with the survivor set or
    /// the abort.</summary>
    public RoundState Drop(HospitalId hospital, DropReason reason, string detail, FaultNumber? number = null)
    {
        if (!CanDrop(hospital))
            return this;
        var dropout = new Dropout(hospital, Phase, reason, detail) { Number = number };
        return Phase is not (RoundPhase.Consistency or RoundPhase.Unmask or RoundPhase.Commit)
            ? this with { Dropped = Dropped.Add(hospital, dropout) }
            : this with { Unheard = Unheard.Add(hospital, dropout) };
    }

    /// <summary>Whether the round is open, and this hospital is invited and has not left.</summary>
    public bool CanDrop(HospitalId hospital) => Phase.IsOpen() && HospitalSet.Holds(Cohort, hospital)
        && !Dropped.ContainsKey(hospital) && !Unheard.ContainsKey(hospital);

    /// <summary>Hospitals that have gone away and that the attempt does not wait for. If too few others are left, this
    /// is empty, and the attempt waits for all until its deadline. But if so many hospitals have declined to train that
    /// no return can save the attempt, it does not wait.</summary>
    /// <param name="isGone">Whether a hospital has been away for longer than the hub's patience.</param>
    /// <param name="needed">Hospitals that the sum must hold.</param>
    public ImmutableArray<HospitalId> NotAwaited(Func<HospitalId, bool> isGone, int needed)
    {
        var left = Cohort.Where(hospital => !Dropped.ContainsKey(hospital) && !Unheard.ContainsKey(hospital));
        var gone = left.Where(isGone).ToImmutableArray();
        return AreEnough([.. left.Except(gone)], needed)
            || Phase == RoundPhase.Training && !AreEnough([.. Cohort.Where(MayCount)], needed)
            ? gone
            : [];

        // The update of a silent hospital can still arrive.
        bool MayCount(HospitalId hospital) => Dropped.GetValueOrDefault(hospital)?.Reason is null or DropReason.Silent;
    }

    /// <summary>Whether these hospitals can make a sum.</summary>
    /// <param name="needed">Hospitals that the sum must hold.</param>
    public bool AreEnough(ImmutableArray<HospitalId> hospitals, int needed) =>
        hospitals.Length >= needed && Rules.Require.All(hospitals.Contains);

    /// <summary>Aborts, because too few hospitals have said that they are ready.</summary>
    /// <param name="ready">Sorted.</param>
    /// <param name="needed">Hospitals that the sum must hold.</param>
    public Decision<RoundEvent> DecideUnready(ImmutableArray<HospitalId> ready, int needed, DateTimeOffset now)
    {
        var shortage = ShortOf(ready) ?? (HubFaults.TooFewHospitals,
            $"Too few hospitals are ready: {ready.Length}, where the round needs {needed}.");
        return Decision<RoundEvent>.Accept(Aborted(now, shortage, Missing(ready)));
    }

    /// <summary>
    /// Fixes the survivor set: the accumulator holds the updates of <paramref name="complete"/>. Aborts if they are too
    /// few, or if a required hospital is missing. A hospital that neither sent an update nor declined counts as silent.
    /// </summary>
    /// <param name="accumulator">SHA-256 of the accumulator's bytes. They must be durable before the event is.</param>
    public Decision<RoundEvent> DecideSurvivors(
        ImmutableArray<HospitalId> complete, Digest accumulator, long bytesUp, DateTimeOffset now)
    {
        if (Phase != RoundPhase.MaskedInput)
            return Decision<RoundEvent>.Reject($"Round {Id} is in {Phase}: its survivor set cannot be fixed.");
        var survivors = HospitalSet.IsSorted(complete) ? complete : complete.Sort();
        if (!HospitalSet.IsSorted(survivors) || !HospitalSet.IsSubset(survivors, Cohort))
            return Decision<RoundEvent>.Reject(
                $"Round {Id}: the set holds a hospital twice, or one that was not invited.");
        var dropped = Missing(survivors);
        return Decision<RoundEvent>.Accept(ShortOf(survivors) is { } shortage
            ? Aborted(now, shortage, dropped)
            : new RoundEvent.SurvivorSetFixed(now, survivors, dropped, accumulator, bytesUp));
    }

    /// <summary>Training is over. Aborts if too few updates are ready for a secure sum.</summary>
    /// <param name="trained">Hospitals whose update is ready, sorted.</param>
    public Decision<RoundEvent> DecideTrained(ImmutableArray<HospitalId> trained, DateTimeOffset now) =>
        ShortOf(trained) is { } shortage
            ? Decision<RoundEvent>.Accept(Aborted(now, shortage, Missing(trained)))
            : Decision<RoundEvent>.Accept();

    /// <summary>Fixes U1 or U2 of the secure session. The set must be durable before the hub announces it.</summary>
    public Decision<RoundEvent> DecideSession(AggregationEvent fixedSet, DateTimeOffset now) => (Phase, fixedSet) switch
    {
        (RoundPhase.AdvertiseKeys, AggregationEvent.KeysFixed keys) =>
            Decision<RoundEvent>.Accept(new RoundEvent.KeysFixed(now, keys)),
        (RoundPhase.ShareKeys, AggregationEvent.SharesFixed shares) =>
            Decision<RoundEvent>.Accept(new RoundEvent.SharesFixed(now, shares)),
        _ => Decision<RoundEvent>.Reject($"Round {Id} in {Phase} cannot fix {fixedSet.GetType().Name}."),
    };

    /// <summary>
    /// Enters a phase that has no event of its own: collecting keys, unmasking, or committing. This is not journaled.
    /// After a crash, the attempt continues from its last event.
    /// </summary>
    public RoundState Reach(RoundPhase phase) => (Phase, phase) switch
    {
        (RoundPhase.Training, RoundPhase.AdvertiseKeys) or (RoundPhase.Consistency, RoundPhase.Unmask)
            or (not (RoundPhase.NotOpened or RoundPhase.Training or RoundPhase.Aborted), RoundPhase.Commit) =>
            this with { Phase = phase },
        _ => this,
    };

    /// <summary>Ends the attempt because of a fault that it cannot recover from.</summary>
    public Decision<RoundEvent> DecideAbort(FaultNumber number, string reason, DateTimeOffset now) =>
        Phase is RoundPhase.Aborted or RoundPhase.Closed
            ? Decision<RoundEvent>.Accept()
            : Decision<RoundEvent>.Accept(Aborted(now, (number, reason), [.. Dropped.Values, .. Unheard.Values]));

    /// <exception cref="InvalidOperationException">The journal holds an event this state cannot follow.</exception>
    public RoundState Apply(RoundEvent @event) => (Phase, @event) switch
    {
        (RoundPhase.NotOpened, RoundEvent.Opened e) when e.Id == Id => this with
        {
            Phase = RoundPhase.Training,
            OpenedAt = e.At,
            Deadline = e.Deadline,
            PlanHash = e.PlanHash,
            Model = e.Model,
            Cohort = e.Cohort,
            Shape = e.Shape,
        },
        (RoundPhase.Training or RoundPhase.AdvertiseKeys, RoundEvent.KeysFixed e) =>
            this with { Phase = RoundPhase.ShareKeys, Session = Session.Add(e.Keys) },
        (RoundPhase.ShareKeys, RoundEvent.SharesFixed e) =>
            this with { Phase = RoundPhase.MaskedInput, Session = Session.Add(e.Shares) },
        (RoundPhase.MaskedInput, RoundEvent.SurvivorSetFixed e) => this with
        {
            Phase = RoundPhase.Consistency,
            Survivors = e.Survivors,
            Dropped = e.Dropped.ToImmutableSortedDictionary(drop => drop.Hospital, drop => drop),
            Accumulator = e.Accumulator,
            BytesUp = e.BytesUp,
        },
        (_, RoundEvent.Aborted e) when !Phase.IsOver() => this with
        {
            Phase = RoundPhase.Aborted,
            Abort = e,
            Dropped = e.Dropped.ToImmutableSortedDictionary(drop => drop.Hospital, drop => drop),
        },
        _ => throw new InvalidOperationException($"Round {Id} in {Phase} cannot follow {@event.GetType().Name}."),
    };

    // The dropouts. A hospital that is not present (sorted) and gave no reason was silent.
    private ImmutableArray<Dropout> Missing(ImmutableArray<HospitalId> present) =>
    [
        .. Cohort.Where(hospital => !HospitalSet.Holds(present, hospital)).Select(hospital =>
            Dropped.GetValueOrDefault(hospital)
            ?? new Dropout(hospital, Phase, DropReason.Silent, "Nothing came before the deadline.")),
    ];

    private static RoundEvent.Aborted Aborted(
        DateTimeOffset now, (FaultNumber Number, string Reason) why, ImmutableArray<Dropout> dropped) =>
        new(now, why.Number, Because(why.Reason, dropped), dropped);

    private (FaultNumber Number, string Reason)? ShortOf(ImmutableArray<HospitalId> present)
    {
        if (present.Length < Rules.Minimum)
            return (HubFaults.TooFewHospitals,
                $"Too few hospitals took part: {present.Length}, where the job asks for {Rules.Minimum}.");
        var missing = Rules.Require.Where(hospital => !HospitalSet.Holds(present, hospital)).ToArray();
        return missing.Length > 0
            ? (HubFaults.HospitalRequired, $"The round needs {string.Join(", ", missing)}, which did not take part.")
            : null;
    }

    // Groups the hospitals by reason, because one fault of a job may affect all of them. If there are many reasons, the
    // text names the first few. The event holds all of them.
    private static string Because(string reason, ImmutableArray<Dropout> dropped)
    {
        if (dropped.Length == 0)
            return reason;
        var reasons = dropped.GroupBy(drop => $"{drop.Reason}: {drop.Detail}", drop => drop.Hospital).ToArray();
        var untold = reasons.Skip(ReasonsTold).Sum(group => group.Count());
        return $"{reason} Missing: "
            + string.Join("; ", reasons.Take(ReasonsTold).Select(group => $"{Named([.. group])} ({group.Key})"))
            + (untold > 0 ? $"; and {untold} more for other reasons" : "");

        static string Named(HospitalId[] hospitals) => hospitals.Length <= HospitalsTold
            ? string.Join(", ", hospitals)
            : $"{string.Join(", ", hospitals.Take(HospitalsTold))} and {hospitals.Length - HospitalsTold} more";
    }
}
