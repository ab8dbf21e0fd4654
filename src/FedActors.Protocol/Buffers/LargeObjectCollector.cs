namespace FedActors.Protocol.Buffers;

/// <summary>
/// Forces a garbage collection to free large arrays, because the runtime reclaims them late and a node may have little
/// more memory than its model needs. Collecting is expensive, since the next large array then needs fresh pages, so a
/// round that only reuses its job's buffers never triggers it.
/// </summary>
public static class LargeObjectCollector
{
    /// <summary>Shorter arrays are left to the collector.</summary>
    public const int MinBytes = 1 << 25;

    /// <summary>Frees the memory of a step with arrays of this length.</summary>
    public static void Collect(long length)
    {
        if (length > MinBytes)
            GC.Collect(2, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }

    /// <summary>A new array with arbitrary content. If it is large, the garbage makes room for it first.</summary>
    public static byte[] Allocate(int length)
    {
        Collect(length);
        return GC.AllocateUninitializedArray<byte>(length);
    }
}
