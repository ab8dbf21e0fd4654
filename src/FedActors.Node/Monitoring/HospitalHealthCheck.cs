using Akka.Actor;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Faults;
using FedActors.Node.Configuration;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Monitoring;

/// <summary>Checks a hospital's contact with the hub, its database, its studies, its policy and its ledger.</summary>
internal sealed class HospitalHealthCheck(
    NodeOptions options, HospitalRole hospital, ActorSystem system, TimeProvider clock)
    : FaultHealthCheck
{
    private long? _unheardSince;

    protected override async Task FindFaultsAsync(List<Fault> faults, CancellationToken cancellationToken)
    {
        var now = clock.GetUtcNow();
        if (hospital.Connectivity.FindFault(now) is { } unreachable)
            faults.Add(unreachable);
        else if (WaitsTooLongForWitnesses())
            faults.Add(new Fault(HospitalFaults.WitnessesUnheard,
                "The hub has not shown this node the heads of its records, so the node will not take part in "
                    + "any job.", "",
                "Ask the hub's operator whether this hospital is suspended, and whether the hub can write its "
                    + "database."));
        // The fault's own text is about a hub.
        if (await DatabaseProbe.FindFaultAsync(hospital.Database, system, cancellationToken) is { } problem)
            faults.Add(new Fault(
                problem.Number, "This hospital's database cannot be read or written.", "node.storage",
                "Read the node's log. The hospital will take part again once the database can be written."));
        var studyLog = hospital.StudyLog.Read();
        if (studyLog.Damage is { } damage)
            faults.Add(damage);
        if (hospital.RollbackDetector?.Problem is { } uncompared && uncompared != studyLog.Damage)
            faults.Add(uncompared);
        if (studyLog.FindRollbackFault(now) is { } oldCopy)
            faults.Add(oldCopy);
        faults.AddRange(studyLog.Incidents.Open.Select(incident => incident.ToFault()));
        if (hospital.Privacy?.Ledger is { Ledger: var ledger }
            && studyLog.Scope?.Scope.FindChange(ledger) is { } change)
            faults.Add(change);
        if (studyLog.FindReconciliationFault(hospital.Privacy?.Ledger?.Ledger.ReconciledAt ?? -1) is { } unreconciled)
            faults.Add(unreconciled);
        if (hospital.Privacy?.PolicyFault is { } faulty)
            faults.Add(faulty);
        if ((hospital.Privacy?.Unavailable ?? hospital.Privacy?.Ledger?.Refusal) is { } refusal)
            faults.Add(refusal.ToFault(options.Hospital!.Privacy!.Ledger));
    }

    private bool WaitsTooLongForWitnesses()
    {
        if (hospital.RollbackDetector is not { HasReceivedAllHeads: false })
            return false;
        _unheardSince ??= clock.GetTimestamp();
        return clock.GetElapsedTime(_unheardSince.Value) > HubConnectivity.MaxSilence;
    }
}
