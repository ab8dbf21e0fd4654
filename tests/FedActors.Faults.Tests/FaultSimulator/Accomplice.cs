using FedActors.Core.Steps;
using FedActors.Hospital.Site;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>A revoked hospital that gives the hub its job keys. The hub then begins a new key generation after each
/// round, and replaces that round's sum with one under a stolen key. Only sums from before the revocation may be
/// forged, so it leaves those alone.</summary>
internal sealed class Accomplice(FaultSimulator world)
{
    private readonly Dictionary<string, Loot> _loot = [];
    private readonly Dictionary<string, int> _offered = [];                     // each job's highest round
    private readonly Dictionary<(string Job, int Round), JobHistory> _histories = [];
    private readonly Dictionary<(string Job, int Round), Digest> _firstGenerations = [];

    /// <summary>Null before the revocation.</summary>
    public HospitalId? Revoked { get; private set; }

    /// <summary>How many forged sums the hub has sent.</summary>
    public int Forgeries { get; private set; }

    /// <summary>Every other hospital gets the new members file at once. The hub ends the connections of this one.
    /// </summary>
    public void Revoke(HospitalNode hospital)
    {
        world.Time.Note($"FAULT: {hospital} is revoked, and helps the hub");
        Revoked = hospital.Id;
        foreach (var job in hospital.Store.ListJobs())
        {
            if (hospital.Store.Read(job, JobFileKind.Keys) is [var keys, ..])
                _loot[job] = new Loot(keys[^JobKeys.EntrySize..][..SecretKey.Size], _offered.GetValueOrDefault(job));
        }
        var old = world.Identity.Roster;
        var members = old.Hospitals.Remove(hospital.Id).Select(id => KeyValuePair.Create(id, old.KeyOf(id)!));
        var roster = new Roster(old.Coordinator, members) { People = old.People };
        foreach (var other in world.Hospitals.Values.Where(other => other != hospital))
            other.Roster = roster;
        foreach (var hub in world.Cluster.Nodes)
            hub.Gateway.Post(new GatewayMachine.MembersLeft([hospital.Id]), null);
    }

    /// <summary>A forger needs the job's state. It would follow from its own forged sums.</summary>
    public void Follow(JobHistory history) => _histories[(history.Run.Context.Name, history.NextRound)] = history;

    /// <summary>The offer as the hub sends it; null if the hub has no reason to change it.</summary>
    public Offered? Change(Offered offered)
    {
        var job = offered.Id.Job;
        _offered[job] = Math.Max(offered.Id.Round, _offered.GetValueOrDefault(job));
        if (offered.Previous is not { Offer: var offer } || _loot.GetValueOrDefault(job) is not { } loot
            || offer.Id.Round <= loot.HighestRound)
            return null;

        // An unknown key generation makes the hospitals ask for a new one. Their Hellos then name the round to forge.
        _firstGenerations.TryAdd((job, offered.Id.Round), offered.Offer.Generation);
        if (_firstGenerations[(job, offered.Id.Round)] == offered.Offer.Generation)
            return offered with { Offer = offered.Offer with { Generation = default } };

        Forgeries++;
        var history = _histories[(job, offer.Id.Round)];
        var round = history.PlanOfferedRound(offer);
        var vector = new byte[round.Encoding.Bytes];
        round.Encoding.Encode(new double[round.Encoding.Values], weight: MadeUpData.PatientsEach, vector);
        using var key = SecretKey.Copy(loot.Key);
        var forged =
            SumForger.Forge(key, offer with { KeyId = key.ComputeKeyId() }, history.GetSumShape(round), vector);
        return offered with { Previous = forged };
    }

    /// <param name="Key">The newest job key of the revoked hospital.</param>
    /// <param name="HighestRound">The highest round that the hub had offered at the revocation.</param>
    private sealed record Loot(byte[] Key, int HighestRound);
}
