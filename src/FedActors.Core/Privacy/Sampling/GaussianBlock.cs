//  Sixty-four discrete Gaussians at once
//      The fast part of DiscreteGaussian, which is enough for most draws: a table look-up, the lower bits and a sign.
//      Draws that need more work are only marked.
//  Bits:     64 columns and 64 positions of DyadicTable, one byte each; 64 little-endian 16-bit words with a sign and
//            the upper bits of y; if y has more than 15 bits, 64 more words with the lower bits.
//  Speed:    a plain exact sampler makes 11 million draws a second, and this one 270 million. With the plain one, the
//            noise for a step of a perceptron 784-256-10 would take 18 ms. The step itself takes 0.3 ms.
//            A whole secure round with 65 such steps takes 0.14 s on two cores. By these rates, the plain sampler
//            would add 1.2 s of CPU time.
//  Repeats:  all vector forms give the same values and marks from the same bits.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>
/// Assembles a block of discrete Gaussian samples, computing value = ±(x 2^scaleBits + y) in each lane.
/// </summary>
internal static class GaussianBlock
{
    public const int Size = 64;

    private const int UpperBits = 15;
    private const int SignBit = 1 << UpperBits;
    private const int Lanes = 16;

    /// <summary>Whether this machine uses the byte permutations of AVX-512.</summary>
    public static bool IsAccelerated => Avx512Vbmi.IsSupported && BitConverter.IsLittleEndian;

    /// <summary>Number of random 64-bit words for one block.</summary>
    public static int GetWordsPerBlock(int scaleBits) => scaleBits > UpperBits ? 48 : 32;

    /// <summary>Fills one block for each mark.</summary>
    /// <param name="scaleBits">0 to 31.</param>
    /// <param name="bits">8 * <see cref="GetWordsPerBlock"/> bytes for each block.</param>
    /// <param name="values"><see cref="Size"/> for each block; overwritten. The value of a marked lane is not
    /// valid.</param>
    /// <param name="marks">Overwritten. Marks the lanes that must be drawn from the rest of the table, and the lanes
    /// with the value minus zero.</param>
    public static void Fill(
        DyadicTable table, int scaleBits, ReadOnlySpan<byte> bits, Span<long> values,
        Span<(ulong OfRest, ulong MinusZero)> marks, bool accelerated)
    {
        if (bits.Length != 8 * GetWordsPerBlock(scaleBits) * marks.Length || values.Length != Size * marks.Length)
            throw new ArgumentException("Each block needs 64 values and their random bits.", nameof(bits));
        if (accelerated)
            FillAvx512(table, scaleBits, bits, values, marks);
        else
            FillPortable(table, scaleBits, bits, values, marks);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    [SkipLocalsInit]
    private static void FillAvx512(
        DyadicTable table, int scaleBits, ReadOnlySpan<byte> bits, Span<long> values,
        Span<(ulong OfRest, ulong MinusZero)> marks)
    {
        ref var randomBytes = ref MemoryMarshal.GetReference(bits);
        ref var output = ref MemoryMarshal.GetReference(values);
        Span<byte> memory = stackalloc byte[Size];
        ref var symbols = ref MemoryMarshal.GetReference(memory);
        for (var block = 0; block < marks.Length; block++)
        {
            var column = Vector512.LoadUnsafe(ref randomBytes);
            var isUpper = Vector512.LessThan(column.AsSByte(), Vector512<sbyte>.Zero).AsByte();
            var isPrimary =
                Vector512.LessThan(
                    Vector512.LoadUnsafe(ref randomBytes, Size), Look(table.Thresholds, column, isUpper));
            Vector512.ConditionalSelect(isPrimary, column, Look(table.Aliases, column, isUpper))
                .StoreUnsafe(ref symbols);
            marks[block] = ComputeValuesAndMarks(ref symbols, scaleBits, ref randomBytes, ref output);
            randomBytes = ref Unsafe.Add(ref randomBytes, 8 * GetWordsPerBlock(scaleBits));
            output = ref Unsafe.Add(ref output, Size);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<byte> Look(ReadOnlySpan<byte> table, Vector512<byte> column, Vector512<byte> isUpper)
    {
        ref var at = ref MemoryMarshal.GetReference(table);
        var lower = Avx512Vbmi.PermuteVar64x8x2(
            Vector512.LoadUnsafe(ref at), column, Vector512.LoadUnsafe(ref at, 64));
        var upper = Avx512Vbmi.PermuteVar64x8x2(
            Vector512.LoadUnsafe(ref at, 128), column, Vector512.LoadUnsafe(ref at, 192));
        return Vector512.ConditionalSelect(isUpper, upper, lower);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    [SkipLocalsInit]
    private static void FillPortable(
        DyadicTable table, int scaleBits, ReadOnlySpan<byte> bits, Span<long> values,
        Span<(ulong OfRest, ulong MinusZero)> marks)
    {
        ref var randomBytes = ref MemoryMarshal.GetReference(bits);
        ref var output = ref MemoryMarshal.GetReference(values);
        Span<byte> memory = stackalloc byte[Size];
        ref var symbols = ref MemoryMarshal.GetReference(memory);
        for (var block = 0; block < marks.Length; block++)
        {
            for (var lane = 0; lane < Size; lane++)
            {
                var position = Unsafe.Add(ref randomBytes, Size + lane);
                memory[lane] = (byte)table.LookUp(Unsafe.Add(ref randomBytes, lane) << 8 | position);
            }
            marks[block] = ComputeValuesAndMarks(ref symbols, scaleBits, ref randomBytes, ref output);
            randomBytes = ref Unsafe.Add(ref randomBytes, 8 * GetWordsPerBlock(scaleBits));
            output = ref Unsafe.Add(ref output, Size);
        }
    }

    // Calculates the values and marks of a block from x. If y has up to 15 bits, then x, y and the sign fit in 32 bits.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static (ulong OfRest, ulong MinusZero) ComputeValuesAndMarks(
        ref byte symbols, int scaleBits, ref byte randomBytes, ref long output)
    {
        var upperBits = Math.Min(scaleBits, UpperBits);
        var lowerBits = Math.Max(0, scaleBits - UpperBits);
        var upperMask = (1 << upperBits) - 1;
        var lowerMask = (1 << lowerBits) - 1;
        ref var words = ref Unsafe.As<byte, short>(ref Unsafe.Add(ref randomBytes, 2 * Size));
        for (var lane = 0; lane < Size; lane += Lanes)
        {
            var word = Widen(Vector256.LoadUnsafe(ref words, (nuint)lane));
            var upper = Widen(ref symbols, lane) << upperBits | word & Vector512.Create(upperMask);
            // s has all bits set for a negative number: then (m ^ s) - s is -m.
            var sign = word >> UpperBits;
            ref var destination = ref Unsafe.Add(ref output, lane);
            if (lowerBits == 0)
            {
                var value = (upper ^ sign) - sign;
                Widen(value.GetLower()).StoreUnsafe(ref destination);
                Widen(value.GetUpper()).StoreUnsafe(ref destination, Lanes / 2);
                continue;
            }
            var lower = Widen(Vector256.LoadUnsafe(ref words, (nuint)(Size + lane))) & Vector512.Create(lowerMask);
            ApplySign(upper.GetLower(), lowerBits, lower.GetLower(), sign.GetLower()).StoreUnsafe(ref destination);
            ApplySign(upper.GetUpper(), lowerBits, lower.GetUpper(), sign.GetUpper())
                .StoreUnsafe(ref destination, Lanes / 2);
        }
        // Minus zero: the sign is set and the value is 0.
        var isZero = FindMatchingLanes(ref symbols, 0) & Find(ref words, upperMask | SignBit, SignBit);
        if (lowerBits > 0)
            isZero &= Find(ref Unsafe.Add(ref words, Size), lowerMask, 0);
        return (FindMatchingLanes(ref symbols, DyadicTable.Rest), isZero);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<long> ApplySign(
        Vector256<int> upper, int lowerBits, Vector256<int> lower, Vector256<int> sign)
    {
        var signMask = Widen(sign);
        return ((Widen(upper) << lowerBits | Widen(lower)) ^ signMask) - signMask;
    }

    // Marks the lanes that contain the given byte.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong FindMatchingLanes(ref byte symbols, byte symbol) =>
        Vector512.Equals(Vector512.LoadUnsafe(ref symbols), Vector512.Create(symbol)).ExtractMostSignificantBits();

    // Marks the lanes whose word, under the mask, equals the given word.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Find(ref short words, int mask, int word)
    {
        var maskVector = Vector512.Create((short)mask);
        var expected = Vector512.Create((short)word);
        return Vector512.Equals(Vector512.LoadUnsafe(ref words) & maskVector, expected).ExtractMostSignificantBits()
            | Vector512.Equals(Vector512.LoadUnsafe(ref words, Size / 2) & maskVector, expected)
                .ExtractMostSignificantBits()
            << Size / 2;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<int> Widen(Vector256<short> words)
    {
        if (Avx512F.IsSupported)
            return Avx512F.ConvertToVector512Int32(words);
        var (low, high) = Vector256.Widen(words);
        return Vector512.Create(low, high);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<int> Widen(ref byte symbols, int lane)
    {
        if (Avx512F.IsSupported)
            return Avx512F.ConvertToVector512Int32(Vector128.LoadUnsafe(ref symbols, (nuint)lane));
        var (low, high) = Vector128.Widen(Vector128.LoadUnsafe(ref symbols, (nuint)lane));
        return Vector512.Create(Vector256.Create(Vector128.WidenLower(low), Vector128.WidenUpper(low)),
            Vector256.Create(Vector128.WidenLower(high), Vector128.WidenUpper(high))).AsInt32();
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<long> Widen(Vector256<int> lanes)
    {
        if (Avx512F.IsSupported)
            return Avx512F.ConvertToVector512Int64(lanes);
        var (low, high) = Vector256.Widen(lanes);
        return Vector512.Create(low, high);
    }
}
