namespace FedActors.Protocol.Machines;

/// <summary>The collector notices large garbage late, and a node's machine may have little more memory than its model
/// needs.</summary>
public static class LargeGarbage
{
    /// <summary>Shorter arrays are left to the collector.</summary>
    public const int LeastBytes = 1 << 25;

    /// <summary>Frees the memory of a step with arrays of this length.</summary>
    public static void Collect(long length)
    {
        if (length > LeastBytes)
            GC.Collect(2, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }
}
