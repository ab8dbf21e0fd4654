using System.Collections.Immutable;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Site;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>The links of a record in memory. No link ever returns.</summary>
internal sealed class SimulatedChain(Func<int> countEntries) : IHashChain
{
    private ImmutableList<Digest> _links = [];
    private long _made;

    public ImmutableList<Digest> ReadLinks()
    {
        while (_links.Count < countEntries())
            _links = _links.Add(Digest.Of(BitConverter.GetBytes(++_made)));
        return _links;
    }

    /// <summary>Call this when the record has lost entries.</summary>
    public void Shorten() => _links = _links.GetRange(0, Math.Min(_links.Count, countEntries()));
}

/// <summary>One hospital's IT copies its disk, and later puts that copy back. This class also checks invariant 7 for
/// it. It compares only numbers of entries, at the moment when the copy returns.</summary>
internal sealed class OldDisk(FaultSimulator world)
{
    private readonly HashSet<HospitalId> _knowingPeers = [];
    private HospitalNode? _victim;
    private bool _hubKnows;

    /// <summary>Whether the copy is back, and lacks an entry.</summary>
    public bool HasLost { get; private set; }

    public bool IsNoticed => _victim?.Officer.Events.OfType<StudyEvent.Restored>().Any() == true;

    public void Begin()
    {
        _victim = world.Time.Choose(world.Hospitals.Values);
        world.Time.After(world.Time.UpTo(world.Time.Choose(2, 12)), Copy);
    }

    /// <summary>A hub that hides heads shows no hospital its own.</summary>
    public IWireMessage Hide(HospitalId receiver, IWireMessage message) =>
        world.Scenario.HidesHeads && message is WitnessProtocol.HeadsShown shown
            ? shown with { Heads = shown.Heads.RemoveAll(head => head.Hospital == receiver) }
            : message;

    /// <summary>A hospital is about to let a vector or a result go.</summary>
    /// <param name="partners">The other hospitals of the sum.</param>
    public void CheckRelease(HospitalNode hospital, IEnumerable<HospitalId> partners)
    {
        var isKnown = _hubKnows && !world.Scenario.HidesHeads || partners.Any(_knowingPeers.Contains);
        Invariants.Require(hospital != _victim || !isKnown || IsNoticed,
            $"Invariant 7: {hospital} releases from an old disk, although a witness has seen a later head.");
    }

    /// <summary>A hospital is about to mark itself as restored.</summary>
    public void CheckAlarm(HospitalId hospital, IEnumerable<StudyEvent> studyLog)
    {
        Invariants.Require(hospital == _victim?.Id && HasLost, $"{hospital} has lost nothing, but raises an alarm.");
        // A second witness may know of more decisions than the first.
        var known = studyLog.OfType<StudyEvent.Restored>().Select(restore => restore.Loss!.Seen.Decisions).ToList();
        Invariants.Require(known.Distinct().Count() == known.Count, $"{hospital} raises the same alarm again.");
    }

    private void Copy()
    {
        var victim = _victim!;
        world.Time.Note($"the disk of {victim} is copied");
        var copy = victim.CopyDisk();
        world.Time.After(world.Time.UpTo(world.Time.Choose(3, 20)), () => PutBack(victim, copy));
    }

    private void PutBack(HospitalNode victim, HospitalNode.Disk copy)
    {
        world.Strikes(1);
        victim.Kill("for an old copy of its disk");
        HasLost = victim.Officer.Events.Count > copy.Entries || victim.Releases.Entries.Count > copy.Releases;
        var atHub = world.Database.Open("scheduler").Events.OfType<SchedulerEvent.RecordsWitnessed>();
        _hubKnows = atHub.SelectMany(seen => seen.Heads).Any(IsLost);
        var peers = world.Hospitals.Values.Where(peer => peer.Remembered.Any(IsLost));
        _knowingPeers.UnionWith(peers.Select(peer => peer.Id));
        var lostEntries = victim.Officer.Events.Count - copy.Entries;
        victim.PutBack(copy);
        // The book can grow as long again before the node starts.
        var forks = world.Time.Choose(0, lostEntries, lostEntries + 3);
        for (var entry = 0; entry < forks; entry++)
            victim.Officer.Add(new StudyEvent.LedgerReconciled(default, Officer: "", Record: default));

        bool IsLost(RecordHead head) =>
            head.Hospital == victim.Id
                && (head.StudyLog.Entries > copy.Entries || head.Releases.Entries > copy.Releases);
    }
}
