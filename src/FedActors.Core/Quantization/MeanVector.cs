using System.Collections;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace FedActors.Core.Quantization;

/// <summary>
/// The mean of the parties' values. It keeps the sum as bytes and converts only the block being read, because holding
/// the mean of a binary32 model as doubles would take twice the model's memory.
/// </summary>
[CollectionBuilder(typeof(MeanVector), nameof(Create))]
public sealed class MeanVector : IEnumerable<double>
{
    private readonly ReadOnlyMemory<byte> _words;
    private readonly WordType _type;
    private readonly double _unit;

    private MeanVector(ReadOnlyMemory<byte> words, WordType type, double unit)
    {
        _words = words;
        _type = type;
        _unit = unit;
    }

    private enum WordType { Integer32, Integer64, Binary64 }

    /// <summary>The count of numbers.</summary>
    public int Length => _words.Length / (_type == WordType.Integer32 ? sizeof(int) : sizeof(long));

    /// <summary>Whether each number is +0. This converts none of them.</summary>
    public bool IsZero => !_words.Span.ContainsAnyExcept((byte)0);

    /// <summary>The sums as they arrived, for a step that has packed its own 64-bit words.</summary>
    public ReadOnlySpan<long> Words => MemoryMarshal.Cast<byte, long>(_words.Span);

    /// <summary>A copy of these numbers.</summary>
    public static MeanVector Create(ReadOnlySpan<double> numbers) =>
        FromDoubles(MemoryMarshal.AsBytes(numbers).ToArray());

    /// <summary>Converts consecutive numbers.</summary>
    /// <param name="index">The index of the first of them.</param>
    /// <param name="numbers">Overwritten.</param>
    public void Read(int index, Span<double> numbers)
    {
        if (_type == WordType.Binary64)
        {
            MemoryMarshal.Cast<byte, double>(_words.Span).Slice(index, numbers.Length).CopyTo(numbers);
        }
        else if (_type == WordType.Integer32)
        {
            var words = MemoryMarshal.Cast<byte, int>(_words.Span).Slice(index, numbers.Length);
            Divide(words, numbers, _unit);
        }
        else
        {
            var words = MemoryMarshal.Cast<byte, long>(_words.Span).Slice(index, numbers.Length);
            for (var i = 0; i < numbers.Length; i++)
                numbers[i] = words[i] / _unit;
        }
    }

    /// <summary>Converts all numbers at once. Use <see cref="Read"/> for a model.</summary>
    public IEnumerator<double> GetEnumerator()
    {
        var numbers = new double[Length];
        Read(0, numbers);
        return numbers.AsEnumerable().GetEnumerator();
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Signed integers, each divided by <paramref name="unit"/>.</summary>
    internal static MeanVector FromIntegers(ReadOnlyMemory<byte> words, int bits, double unit) =>
        new(words, bits == 32 ? WordType.Integer32 : WordType.Integer64, unit);

    internal static MeanVector FromDoubles(ReadOnlyMemory<byte> words) => new(words, WordType.Binary64, 1);

    // A conversion and a division give the same bits in a vector as for a single number.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Divide(ReadOnlySpan<int> words, Span<double> numbers, double unit)
    {
        var units = new Vector<double>(unit);
        var i = 0;
        for (; i <= words.Length - Vector<int>.Count; i += Vector<int>.Count)
        {
            Vector.Widen(new Vector<int>(words[i..]), out var low, out var high);
            (Vector.ConvertToDouble(low) / units).CopyTo(numbers[i..]);
            (Vector.ConvertToDouble(high) / units).CopyTo(numbers[(i + Vector<double>.Count)..]);
        }
        for (; i < words.Length; i++)
            numbers[i] = words[i] / unit;
    }
}
