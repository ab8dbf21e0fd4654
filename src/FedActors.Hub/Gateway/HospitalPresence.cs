using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Gateway;

/// <summary>
/// Tracks which hospitals the leader can reach. The <see cref="GatewayMachine"/> updates it, and the hub's other state
/// machines read it. A hospital that has been offline for longer than the hub's grace period counts as gone, and no
/// round waits for it. Thread-safe.
/// </summary>
/// <param name="members">The hospitals of the federation at this moment, sorted.</param>
/// <param name="timeout">How long a hospital may be away.</param>
internal class HospitalPresence(Func<ImmutableArray<HospitalId>> members, TimeSpan timeout, TimeProvider clock)
    : IHospitalView
{
    private readonly DateTimeOffset _start = clock.GetUtcNow();
    private readonly ConcurrentDictionary<HospitalId, (DateTimeOffset At, bool IsLost)> _heard = new();
    private readonly ConcurrentDictionary<HospitalId, string> _versions = new();

    public TimeSpan Timeout => timeout;

    public ImmutableArray<HospitalId> Members => members();

    /// <summary>The hospitals that an operator has suspended. Rounds treat them as absent.</summary>
    public ImmutableHashSet<HospitalId> Suspended { get; private set; } = [];

    public void Suspend(ImmutableHashSet<HospitalId> hospitals) => Suspended = hospitals;

    /// <summary>The version of a hospital's software; empty if it has not connected yet.</summary>
    public string VersionOf(HospitalId hospital) => _versions.GetValueOrDefault(hospital, "");

    /// <summary>When a hospital was last heard, or null.</summary>
    public DateTimeOffset? LastHeard(HospitalId hospital) =>
        _heard.TryGetValue(hospital, out var last) && last.At != default ? last.At : null;

    /// <summary>Whether a round can invite the hospital now.</summary>
    public bool IsAttached(HospitalId hospital) => ExplainAbsence(hospital) is null;

    public string? ExplainAbsence(HospitalId hospital)
    {
        if (!HospitalSet.Contains(Members, hospital))
            return "no longer a member";
        if (Suspended.Contains(hospital))
            return "suspended";
        if (!_heard.TryGetValue(hospital, out var last) || last.IsLost || clock.GetUtcNow() - last.At > timeout)
            return "offline";
        return null;
    }

    public bool IsGone(HospitalId hospital) => !HospitalSet.Contains(Members, hospital) || Suspended.Contains(hospital)
        || clock.GetUtcNow() - (_heard.TryGetValue(hospital, out var last) ? last.At : _start) > timeout;

    public HospitalView Describe(HospitalId hospital) =>
        new(hospital, IsAttached(hospital), LastHeard(hospital), Suspended: null)
        {
            Version = VersionOf(hospital),
        };

    internal void Receive(HospitalId hospital) => _heard[hospital] = (clock.GetUtcNow(), false);

    // The text comes from another node and is shown to operators.
    internal void RecordVersion(HospitalId hospital, string version) =>
        _versions[hospital] =
            version.Length <= 40 && version.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-') ? version : "?";

    /// <summary>The hospital's key has changed. The open round must not wait for its signatures.</summary>
    internal void Forget(HospitalId hospital) => _heard[hospital] = (default, true);

    /// <summary>The hospital's connection has ended. The hospital may return at any moment.</summary>
    internal void Lose(HospitalId hospital)
    {
        if (_heard.TryGetValue(hospital, out var last))
            _heard[hospital] = (last.At, true);
    }
}
