using FedActors.Hospital.Agent;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Storage;

namespace FedActors.Simulation.Federation;

/// <summary>
/// The storage of a simulation: one file for the hub's journal and blobs, and a spool for each hospital. Alternatively,
/// everything stays in memory. The hospitals' journals always do: after a restart, the hospitals have new keys, and
/// take the job's state from the hub in their process.
/// </summary>
public sealed class SimulationStorage
{
    private readonly string? _spool;

    private SimulationStorage(StateDatabase hub, string? spool)
    {
        Hub = hub;
        _spool = spool;
    }

    public static SimulationStorage InMemory { get; } = new(StateDatabase.InMemory, spool: null);

    public StateDatabase Hub { get; }

    /// <exception cref="FaultException">The folder's database cannot be opened.</exception>
    public static SimulationStorage In(string folder) =>
        new(SqliteDatabase.Open(Path.Combine(folder, "state.db")), Path.Combine(folder, "spool"));

    /// <summary>Where a hospital keeps large masked vectors.</summary>
    public ISpool SpoolOf(HospitalId hospital) => _spool is null
        ? new MemorySpool()
        : new FileSpool(Path.Combine(_spool, hospital.FileName), isFlushed: false);
}
