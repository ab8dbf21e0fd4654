using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// An actor that applies any members file imported into the node's identity folder, and reports each newer file,
/// whether it was imported or arrived over the network. Parent: the node's system. Children: none.
/// </summary>
public sealed class MembersFileWatcher : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>Watch → hospital gateway or hub connection. The node has a new members file.</summary>
    /// <param name="Left">The hospitals that left, or have another key now.</param>
    public sealed record Changed(ImmutableHashSet<HospitalId> Left) : INoSerializationVerificationNeeded;

    private sealed record Tick : INoSerializationVerificationNeeded;

    private sealed record Accepted : INoSerializationVerificationNeeded;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly MemberIdentity _identity;
    private readonly IActorRef _listener;
    private readonly Action _notify;
    private MembersFile _reported;
    private DateTime _examined;

    /// <param name="listener">The hospital gateway or the hub connection. Nobody if this node has neither.</param>
    public MembersFileWatcher(MemberIdentity identity, IActorRef listener)
    {
        _identity = identity;
        _listener = listener;
        _reported = identity.Members;
        var self = Self;
        _notify = () => self.Tell(new Accepted());
        Receive<Tick>(_ => ReadFolder());
        Receive<Accepted>(_ => Report());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(MemberIdentity identity, IActorRef listener) =>
        Akka.Actor.Props.Create<MembersFileWatcher>(identity, listener);

    protected override void PreStart()
    {
        _identity.Changed += _notify;
        Report();
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), Interval);
    }

    protected override void PostStop() => _identity.Changed -= _notify;

    private void ReadFolder()
    {
        var path = _identity.Folder.MembersPath;
        var written = File.GetLastWriteTimeUtc(path);
        if (written == _examined)
            return;
        _examined = written;
        try
        {
            _identity.Accept(MembersFile.ReadBytes(path), path);
        }
        catch (FaultException refused)
        {
            _log.Error("{Fault} The node is using version {Version}", refused.Faults[0], _identity.Roster.Version);
        }
    }

    private void Report()
    {
        var before = _reported;
        var now = _identity.Members;
        if (now == before)
            return;
        _reported = now;
        // Also disconnect hospitals with a new key, because they connected with the old one.
        var left = before.Roster.Hospitals.Where(id => !before.Roster.KeyOf(id)!.Equals(now.Roster.KeyOf(id)));
        _listener.Tell(new Changed([.. left]));
        _log.Info("The node is now using version {Version} of the members file. Joined: {Joined}. Left: "
            + "{Departed}. New keys: {Replaced}",
            now.List.Version, ListMissing(now, before), ListMissing(before, now), ListNewKeys(now, before));
        if (now.List.Hubs.Except(before.List.Hubs).ToList() is [_, ..] added)
            _log.Warning("The hub's address has changed to {Hubs}. Each hospital must restart its node to use it",
                string.Join(", ", added));
        if (now.Find(_identity.Name, _identity.SiteKey.Public) is null)
            Stop("The office has revoked or replaced this node's key");
        else if (!now.Roster.Coordinator.Equals(before.Roster.Coordinator) && HubCluster.Of(Context.System) is not null)
            Stop("The hub has a new key, but this node is in the cluster of its old key");
    }

    private void Stop(string reason)
    {
        _log.Error("{Reason}. The node is shutting down and must be restarted", reason);
        Context.System.Terminate();
    }

    private static string ListMissing(MembersFile of, MembersFile from)
    {
        var known = from.List.Members.Select(member => member.Name);
        return Join([.. of.List.Members.Select(member => member.Name).Except(known)]);
    }

    private static string ListNewKeys(MembersFile now, MembersFile before)
    {
        var replaced = now.List.Members.Where(item => before.List.Find(item.Name) is { } old && old.Key != item.Key);
        return Join([.. replaced.Select(member => member.Name)]);
    }

    private static string Join(List<string> names) => names.Count == 0 ? "none" : string.Join(", ", names);
}
