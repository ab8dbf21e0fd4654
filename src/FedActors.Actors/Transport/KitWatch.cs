using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Provisioning;
using FedActors.Core.Identity;

namespace FedActors.Actors.Transport;

/// <summary>
/// Checks whether the kit in the node's folder has changed, and applies its new list of members without a restart.
/// Parent: the node's system. Children: none.
/// </summary>
public sealed class KitWatch : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan Rhythm = TimeSpan.FromSeconds(1);

    /// <summary>Watch → hospital gateway or hub connection. The node has a new list of members.</summary>
    /// <param name="Left">The members that left, or have another key now.</param>
    public sealed record Changed(ImmutableHashSet<HospitalId> Left) : INoSerializationVerificationNeeded;

    private sealed record Look : INoSerializationVerificationNeeded;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Kit _kit;
    private readonly IActorRef _listener;
    private Digest? _seen;
    private Digest? _taken;

    /// <param name="listener">The hospital gateway or the hub connection. Nobody if this node has neither.</param>
    public KitWatch(Kit kit, IActorRef listener)
    {
        (_kit, _listener) = (kit, listener);
        Receive<Look>(_ =>
        {
            // A kit is copied file by file. Wait until two checks in a row see the same files.
            var (last, now) = (_seen, kit.Imprint());
            _seen = now;
            if (now == _taken || now != last)
                return;
            _taken = now;
            ApplyNewKit();
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(Kit kit, IActorRef listener) => Akka.Actor.Props.Create<KitWatch>(kit, listener);

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Look), new Look(), Rhythm);

    private void ApplyNewKit()
    {
        var before = _kit.NewestRoster;
        var fault = _kit.TakeUpMembers();
        var now = _kit.NewestRoster;
        if (fault is not null)
            _log.Error("{Fault}", fault);
        if (now.Version == before.Version)
            return;
        // Also disconnect members with a new key, because they connected with the old one.
        _listener.Tell(new Changed(
            [.. before.Hospitals.Where(hospital => !before.KeyOf(hospital)!.Equals(now.KeyOf(hospital)))]));
        if (fault is not null)
            return;
        var joined = now.Hospitals.Except(before.Hospitals).ToArray();
        var left = before.Hospitals.Except(now.Hospitals).ToArray();
        _log.Info("The node now uses the kit of version {Version}. Joined: {Joined}. Left: {Departed}",
            now.Version, Names(joined), Names(left));
        if (!now.Coordinator.Equals(before.Coordinator) && HubCluster.Of(Context.System) is not null)
        {
            _log.Error("The hub has a new key, but this node is in the cluster of its old key. The node stops and "
                + "must be started again");
            Context.System.Terminate();
        }
    }

    private static string Names(HospitalId[] hospitals) =>
        hospitals.Length == 0 ? "none" : string.Join(", ", hospitals);
}
