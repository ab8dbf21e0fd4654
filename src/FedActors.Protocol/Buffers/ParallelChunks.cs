namespace FedActors.Protocol.Buffers;

/// <summary>Splits work on a long vector into chunks and runs them on all cores.</summary>
internal static class ParallelChunks
{
    /// <summary>The length of each tile but the last, in bytes.</summary>
    public const int Bytes = 1 << 20;

    // More threads would only make the node's other work wait for the thread pool.
    private static readonly ParallelOptions Cores = new() { MaxDegreeOfParallelism = Environment.ProcessorCount };

    /// <summary>The number of tiles of a vector. An empty vector has one.</summary>
    public static int Count(int bytes) => (bytes - 1) / Bytes + 1;

    /// <summary>Returns when all tiles are done. A single tile runs on the caller's thread.</summary>
    /// <param name="work">Gets the first byte and the length of a tile.</param>
    public static void Run(int bytes, Action<int, int> work)
    {
        if (bytes <= Bytes)
            work(0, bytes);
        else
            Parallel.For(0, Count(bytes), Cores, tile => work(tile * Bytes, Math.Min(Bytes, bytes - tile * Bytes)));
    }
}
