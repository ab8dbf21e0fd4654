using System.Collections.Concurrent;
using System.Security.Cryptography;

namespace FedActors.Core.VectorCodes;

/// <summary>
/// A pool of arrays for updates. A new array for every hospital and round would live until the hub has the update. The
/// garbage collector would then copy it or scan the whole heap, again and again. Reusing a few arrays avoids this.
/// </summary>
public static class UpdateBuffers
{
    // A shorter array costs the garbage collector less than a lock.
    private const int LeastBytes = 1 << 10;

    // For each length, the pool keeps this many arrays, or this many bytes if that is more arrays. It keeps no longer
    // array.
    private const int MostKept = 64;
    private const int MostBytes = 1 << 25;

    private static readonly ConcurrentDictionary<int, Stack<byte[]>> Free = new();

    /// <summary>
    /// Returns an array of exactly this length with arbitrary content. The borrower owns it until <see cref="Return"/>.
    /// </summary>
    public static byte[] Rent(int length)
    {
        if (length >= LeastBytes && Free.TryGetValue(length, out var kept))
        {
            lock (kept)
            {
                if (kept.TryPop(out var buffer))
                    return buffer;
            }
        }
        return GC.AllocateUninitializedArray<byte>(length);
    }

    /// <summary>
    /// Wipes an array and keeps it for the next borrower, unless it is short. The caller must not use it any more. A
    /// message that still refers to the array must never be read, for example because its round is over.
    /// </summary>
    public static void Return(byte[] buffer)
    {
        CryptographicOperations.ZeroMemory(buffer);
        if (buffer.Length is < LeastBytes or > MostBytes)
            return;
        var kept = Free.GetOrAdd(buffer.Length, _ => new Stack<byte[]>());
        lock (kept)
        {
            if (kept.Count < Math.Max(MostKept, MostBytes / buffer.Length))
                kept.Push(buffer);
        }
    }
}
