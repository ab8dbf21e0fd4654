using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Federation;

/// <summary>
/// The storage of a simulation: one file for the hub's journal and blobs, and one folder for the job's keys and state,
/// which all hospitals share. Alternatively, everything stays in memory. The hospitals' journals always do.
/// </summary>
internal sealed record SimulationStorage(StateDatabase Hub, IJobStore Hospitals)
{
    public static SimulationStorage InMemory => new(StateDatabase.InMemory, new MemoryJobStore());

    /// <exception cref="FaultException">The folder's database cannot be opened.</exception>
    public static SimulationStorage In(string folder)
    {
        var journal = Path.Combine(folder, "state.db");
        var hospitals = Path.Combine(folder, JobFolder.Name);

        // Without its journal, the run begins anew. The hospitals must then not remember that its job has ended.
        if (!File.Exists(journal) && Directory.Exists(hospitals))
            Directory.Delete(hospitals, recursive: true);
        return new SimulationStorage(SqliteDatabase.Open(journal), new JobFolder(hospitals, isFlushed: false));
    }
}
