using System.Collections.Immutable;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Core.Aggregation;

/// <summary>
/// A sum of vectors mod 2^w. Addition is exact, so the result does not depend on the order in which updates arrive.
/// </summary>
public sealed class ModularSum : IUpdateSink
{
    private const int Stretch = 1 << 14;

    private readonly byte[] _words;

    /// <param name="ringBits">32 or 64.</param>
    /// <param name="bytes">Length of every vector in bytes, a multiple of the word size.</param>
    public ModularSum(int ringBits, int bytes) : this(ringBits, new byte[bytes]) { }

    private ModularSum(int ringBits, byte[] words)
    {
        if (ringBits is not (32 or 64) || words.Length % (ringBits / 8) != 0)
            throw new ArgumentException($"{words.Length} bytes cannot be divided into words of {ringBits} bits.");
        (RingBits, _words) = (ringBits, words);
    }

    /// <summary>w: 32 or 64.</summary>
    public int RingBits { get; }

    /// <summary>The sum so far, as little-endian words.</summary>
    public ReadOnlySpan<byte> Words => _words;

    int IUpdateSink.UpdateBytes => _words.Length;

    ImmutableArray<byte> IUpdateSink.Total => ImmutableCollectionsMarshal.AsImmutableArray(_words);

    /// <summary>The code of unmasked updates. If set, an uploaded update must fit this code. Otherwise one hospital
    /// could spoil the sum without being named.</summary>
    public FixedPointCode? Code { get; init; }

    string? IUpdateSink.Take(HospitalId hospital, ReadOnlySpan<byte> update)
    {
        if (Code?.IsSumOf(update, parties: 1) == false)
            return $"{FaultNumber.SecaggBadUpload.Code()}: The update has an impossible weight, constant or count.";
        Add(update);
        return null;
    }

    /// <summary>Adds a vector.</summary>
    /// <exception cref="ArgumentException">Its length differs from the sum's.</exception>
    public void Add(ReadOnlySpan<byte> residues)
    {
        if (residues.Length != _words.Length)
            throw new ArgumentException($"Cannot add {residues.Length} bytes to a sum of {_words.Length}.",
                nameof(residues));
        // TensorPrimitives ignores integer overflow, as addition mod 2^w requires.
        if (RingBits == 32)
            Add(MemoryMarshal.Cast<byte, uint>(residues), MemoryMarshal.Cast<byte, uint>(_words.AsSpan()));
        else
            Add(MemoryMarshal.Cast<byte, ulong>(residues), MemoryMarshal.Cast<byte, ulong>(_words.AsSpan()));
    }

    // Adds in parts of at most 256 kB. TensorPrimitives writes longer results directly to memory, and the next update
    // would have to load them into the cache again.
    private static void Add<T>(ReadOnlySpan<T> residues, Span<T> sum) where T : System.Numerics.IBinaryInteger<T>
    {
        for (var at = 0; at < sum.Length; at += Stretch)
        {
            var into = sum[at..Math.Min(at + Stretch, sum.Length)];
            TensorPrimitives.Add(into, residues.Slice(at, into.Length), into);
        }
    }
}
