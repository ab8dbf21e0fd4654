using System.Data.Common;
using Akka.Actor;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Monitoring;

/// <summary>Asks the database whether it works now. The node's last write can be long ago.</summary>
internal static class DatabaseProbe
{
    public static async Task<Fault?> FindFaultAsync(
        StateDatabase? database, ActorSystem system, CancellationToken cancellationToken)
    {
        var storage = StorageHealth.Of(system);
        // A new connection does not show whether a write would succeed.
        if (storage.CurrentFault is { } problem && problem.Number != PeerFaults.DatabaseUnreachable)
            return problem;
        try
        {
            if (database is not null)
            {
                await database.ProbeAsync().WaitAsync(cancellationToken);
                await StateDatabase.RunOnOwnThread(database.RequireStandby).WaitAsync(cancellationToken);
            }
            if (storage.CurrentFault?.Number == PeerFaults.DatabaseUnreachable)
                storage.RecordSuccessfulRead();
            return null;
        }
        catch (DbException e)
        {
            return StorageHealth.CreateFault(e);
        }
    }
}
