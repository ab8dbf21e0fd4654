using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Payloads;

namespace FedActors.Core.Quantization;

/// <summary>
/// Pools the large arrays for one job at one hospital, because allocating memory costs five times as much as copying
/// it. A job with a large model reuses four arrays in every round: the model, the next model, its vector, and the
/// sealed bytes of the upload or sum. An array that is never returned is left to the garbage collector. Thread-safe.
/// </summary>
public sealed class JobBuffers
{
    private readonly Lock _lock = new();
    private readonly List<byte[]> _free = [];
    private readonly ConditionalWeakTable<byte[], object?> _rented = [];

    /// <summary>An array of exactly this length, with arbitrary content. The caller owns it.</summary>
    public byte[] Rent(int length)
    {
        if (length <= Payload.MaxInlineBytes)
            return new byte[length];
        var buffer = TakeFree(length) ?? LargeObjectCollector.Allocate(length);
        _rented.Add(buffer, null);
        return buffer;
    }

    /// <summary>Wipes any array, and keeps a rented one for the next round. Nobody may use it any more.</summary>
    public void Return(byte[]? buffer)
    {
        CryptographicOperations.ZeroMemory(buffer);
        if (buffer is null || !_rented.Remove(buffer))
            return;
        lock (_lock)
            _free.Add(buffer);
    }

    /// <summary>As <see cref="Return"/>, if these bytes are a rented array. Other bytes stay as they are.</summary>
    public void ReturnIfRented(ReadOnlyMemory<byte> bytes)
    {
        if (MemoryMarshal.TryGetArray(bytes, out var part) && part.Array is { } all && _rented.TryGetValue(all, out _))
            Return(all);
    }

    /// <summary>Leaves the returned arrays to the garbage collector.</summary>
    public void Clear()
    {
        lock (_lock)
            _free.Clear();
    }

    // If no array fits, the job has reached a step with other lengths.
    private byte[]? TakeFree(int length)
    {
        lock (_lock)
        {
            var buffer = _free.Find(free => free.Length == length);
            if (buffer is null)
                _free.Clear();
            else
                _free.Remove(buffer);
            return buffer;
        }
    }
}
