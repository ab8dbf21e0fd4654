using System.Collections.Immutable;
using FedActors.Hub.Services;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// Tracks the hospitals that a phase is still waiting for, the phase's deadline, and the hospitals that have left the
/// attempt.
/// </summary>
internal sealed class PendingHospitals(string job, TimeSpan extension, IHospitalView hospitals, ReactionBuilder effects)
{
    /// <summary>The message of the deadline's timer.</summary>
    public sealed record Due;

    /// <summary>The message of the timer that looks for hospitals that are gone.</summary>
    public sealed record Tick;

    private const string ConnectionLost = "Its connection to the hub was lost.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<HospitalId, Dropout> _dropped = [];
    private HashSet<HospitalId> _awaited = [];
    private long _bytesMoved;

    public RoundPhase Phase { get; private set; }

    public DateTimeOffset Deadline { get; private set; }

    public IReadOnlySet<HospitalId> Awaited => _awaited;

    /// <summary>Sorted by hospital.</summary>
    public ImmutableArray<Dropout> Dropped => [.. _dropped.Values];

    /// <summary>Whether all hospitals that have not answered are away for longer than the hub's patience.</summary>
    public bool AwaitsOnlyGone => _awaited.All(hospitals.IsGone);

    public bool HasDropped(HospitalId hospital) => _dropped.ContainsKey(hospital);

    /// <summary>Begins a phase that waits for those of these hospitals that have not left.</summary>
    public void Begin(RoundPhase phase, IEnumerable<HospitalId> asked, TimeSpan length, DateTimeOffset now)
    {
        if (Phase == RoundPhase.NotOpened)
            effects.Repeat(new Tick(), PollInterval);
        Phase = phase;
        _awaited = [.. asked.Where(hospital => !HasDropped(hospital))];
        Restart(length, now);
    }

    /// <summary>Gives the hospitals this much time, from now on.</summary>
    public void Restart(TimeSpan length, DateTimeOffset now)
    {
        Deadline = now + length;
        _bytesMoved = hospitals.CountBytesMoved(job);
        effects.StartTimer(new Due(), length);
    }

    /// <summary>Extends a deadline that has passed, if a file of the job has made progress since it began.</summary>
    public bool TryExtend(DateTimeOffset now)
    {
        if (hospitals.CountBytesMoved(job) == _bytesMoved)
            return false;
        Restart(extension, now);
        return true;
    }

    /// <summary>Notes an answer. Returns false if the phase does not wait for this hospital.</summary>
    public bool Take(HospitalId hospital) => _awaited.Remove(hospital);

    /// <summary>The hospital's first reason counts.</summary>
    public void Drop(Dropout dropout)
    {
        _awaited.Remove(dropout.Hospital);
        _dropped.TryAdd(dropout.Hospital, dropout);
    }

    public void Drop(HospitalId hospital, FaultNumber number, string what) => Drop(
        new Dropout(hospital, Phase, DropReason.Malformed, $"{number.Code()}: {what}") { Number = number });

    public Dropout Describe(RoundProtocol.Declined declined) =>
        Dropout.Of(declined, Phase);

    /// <summary>A hospital that the hub cannot reach.</summary>
    public void DropAbsent(HospitalId hospital) =>
        Drop(Dropout.NotAsked(hospital, Phase, hospitals.ExplainAbsence(hospital)));

    /// <summary>Waits no longer for the hospitals that have not answered.</summary>
    public void DropSilent()
    {
        foreach (var hospital in _awaited.ToArray())
        {
            var detail = hospitals.IsGone(hospital) ? ConnectionLost : "It did not answer before the deadline.";
            Drop(new Dropout(hospital, Phase, DropReason.Silent, detail));
        }
    }

    /// <summary>Stops the timers.</summary>
    public void End()
    {
        _awaited = [];
        effects.CancelTimer(new Due());
        effects.CancelTimer(new Tick());
    }
}
