using Akka.Configuration;
using FedActors.Hospital.Agent;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Storage;

namespace FedActors.Simulation;

/// <summary>
/// The storage of a simulation. One file holds the hub's journal and blobs, and another holds the hospitals' journals.
/// Each hospital also has a spool. Alternatively, everything stays in memory.
/// </summary>
public sealed class SimulationStorage
{
    public const string MemoryJournal = "akka.persistence.journal.inmem";

    private readonly StateDatabase _hub;
    private readonly StateDatabase _hospitals;
    private readonly string? _spool;

    private SimulationStorage(StateDatabase hub, StateDatabase hospitals, string? spool) =>
        (_hub, _hospitals, _spool) = (hub, hospitals, spool);

    public static SimulationStorage InMemory { get; } = new(StateDatabase.InMemory, StateDatabase.InMemory, null);

    /// <exception cref="FaultException">The folder's databases cannot be opened.</exception>
    public static SimulationStorage In(string folder) => new(
        SqliteDatabase.Open(Path.Combine(folder, "state.db")),
        SqliteDatabase.Open(Path.Combine(folder, "hospitals.db")),
        Path.Combine(folder, "spool"));

    public StateDatabase Hub => _hub;

    public string HospitalJournal => _spool is null ? MemoryJournal : "hospital-journal";

    public Config PersistenceConfig() => _spool is null
        ? _hub.PersistenceConfig()
        : _hub.PersistenceConfig().WithFallback(_hospitals.JournalConfig(HospitalJournal));

    public ISpool SpoolOf(HospitalId hospital) => Spool(hospital, "masked");

    /// <summary>The spool for a hospital's own state between rounds.</summary>
    public ISpool OwnOf(HospitalId hospital) => Spool(hospital, "state");

    private ISpool Spool(HospitalId hospital, string extension) => _spool is null
        ? new MemorySpool()
        : new FileSpool(Path.Combine(_spool, hospital.FileName), isFlushed: false, extension);
}
