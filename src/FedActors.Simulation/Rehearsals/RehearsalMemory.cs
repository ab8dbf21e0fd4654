using FedActors.Protocol.Faults;
using FedActors.Simulation.Faults;

namespace FedActors.Simulation.Rehearsals;

/// <summary>An estimate of the memory that a rehearsal needs.</summary>
/// <param name="Hospitals">The number of hospitals.</param>
/// <param name="Cells">Rows times columns, over all hospitals.</param>
/// <param name="UpdateLength">The count of numbers in one update.</param>
/// <param name="HasProgram">Whether each hospital also runs a training program.</param>
public sealed record RehearsalMemory(int Hospitals, long Cells, long UpdateLength, bool HasProgram)
{
    private const long Megabyte = 1 << 20;
    private const long BytesOfNode = 250 * Megabyte;

    // Python with PyTorch and a small network. A program can need much more.
    private const long BytesOfProgram = 400 * Megabyte;

    // A hospital holds the query's result, the table, and the prepared inputs.
    private const long BytesOfCell = 3 * sizeof(double);

    private const long BytesOfNumberAtHospital = 4 * sizeof(double);
    private const long BytesOfNumberAtHub = 5 * sizeof(double);

    /// <summary>The bytes that the machine, or its container, has left now.</summary>
    public static long MeasureFreeBytes()
    {
        // The runtime measures the machine's memory only during a collection.
        GC.Collect(0);
        var memory = GC.GetGCMemoryInfo();
        return Math.Max(0, memory.TotalAvailableMemoryBytes - memory.MemoryLoadBytes);
    }

    /// <summary>FA-8002 if the rehearsal does not fit into so many bytes; otherwise null.</summary>
    /// <param name="where">The job's query.</param>
    public Fault? Check(long freeBytes, string where)
    {
        var hub = BytesOfNode + UpdateLength * BytesOfNumberAtHub;
        var hospital = BytesOfNode + UpdateLength * BytesOfNumberAtHospital + Cells * BytesOfCell / Hospitals;
        if (HasProgram)
            hospital += BytesOfProgram;
        var needed = hub + Hospitals * hospital;
        if (needed <= freeBytes)
            return null;
        var fitting = Math.Max(0, freeBytes - hub) / hospital;
        return new Fault(SimulationFaults.RehearsalTooLarge,
            Invariant($"A rehearsal of {Hospitals:#,0} hospitals needs about {needed / Megabyte:#,0} MB of memory. ")
                + Invariant($"This machine has {freeBytes / Megabyte:#,0} MB free, ")
                + Invariant($"which is enough for {fitting:#,0} hospitals."),
            where, "Select fewer hospitals in the query, or use 'fedactors simulate', which needs only one process.");
    }
}
