//  Discrete Gaussian
//      Exact draws with P[X = x] proportional to exp(-x^2/(2 sigma^2)) over all integers, for any rational sigma^2.
//  Source:   Canonne, Kamath, Steinke, "The discrete Gaussian for differential privacy", NeurIPS 2020 (Algorithm 1 for
//            Bernoulli(exp(-gamma))). A draw has the magnitude k x + y: x from a small discrete Gaussian of sigma/k, y
//            uniform. It is kept with probability exp(-y (y + 2 k x)/(2 sigma^2)): Ducas et al., CRYPTO 2013 (BLISS),
//            Theorem 3.
//  How:      12 random bits of this test are drawn before y. They decide all but a few percent of the tests for every
//            y. The table for x has separate values for the undecided tests. GaussianBlock makes 64 draws at once.
//  Size:     for each sigma, a table of 512 bytes and one of about 150 kB for its rest.
//  Error:    none, given independent random bits: integers and fractions decide every draw.
//  Proof:    DiscreteGaussian.md

using System.Numerics;
using System.Runtime.CompilerServices;
using FedActors.Core.Numerics;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>
/// An exact rejection sampler for the discrete Gaussian distribution, which provides the noise for integer sums.
/// Immutable and thread-safe. The running time depends on the drawn values.
/// </summary>
public sealed class DiscreteGaussian
{
    private const int TestBits = 12;
    private const int KnownBits = 32;
    private const int SignIndex = 47;

    /// <summary>Number of draws from the table before the marked draws are finished.</summary>
    private const int BatchSize = 32 * GaussianBlock.Size;

    // Only one block in 200 has more marks.
    private const int MarksAtOnce = 4;

    // A job needs about ten tables. These take ten megabytes.
    private const int MaxShared = 64;

    private static readonly LruCache<Rational, Lazy<DiscreteGaussian>> Shared = new(MaxShared);

    private readonly DyadicTable _table;
    private readonly int _scaleBits;
    private readonly UInt128 _numeratorScale;
    private readonly UInt128 _denominator;
    private readonly ulong _halfInverse;
    private readonly int[] _acceptanceThresholds;

    /// <param name="variance">The parameter sigma^2, from 1/1000 to 2^70, with a denominator of at most 2^20.</param>
    /// <exception cref="ArgumentOutOfRangeException">The variance is out of range.</exception>
    public DiscreteGaussian(Rational variance)
    {
        variance = variance.Reduced();
        RequireInRange(variance);
        Variance = variance;
        // The small Gaussian's sigma^2 is at least 2^11 and below 2^13. A smaller sigma^2 is used as it is.
        while (variance.Numerator >= variance.Denominator << 2 * _scaleBits + 13)
            _scaleBits++;
        var baseVariance = new Rational(variance.Numerator, variance.Denominator << 2 * _scaleBits);
        _numeratorScale = (UInt128)variance.Denominator;
        _denominator = 2 * (UInt128)variance.Numerator;
        _halfInverse = _scaleBits == 0 ? 0 : (ulong)((baseVariance.Denominator << 31) / baseVariance.Numerator);
        _acceptanceThresholds =
            [.. Enumerable.Range(0, ComputeHalfNormalCdf(baseVariance, 128).Length).Select(ComputeAcceptanceThreshold)];
        _table = new DyadicTable(bits => SplitByAcceptance(ComputeHalfNormalCdf(baseVariance, bits)), stride: 2);
    }

    /// <summary>
    /// The parameter sigma^2. If sigma is at least 1, the variance of the noise is less than 1e-6 below it.
    /// </summary>
    public Rational Variance { get; }

    /// <summary>The table for x. The value 2 x means that x is kept for every y. The value 2 x + 1 means that x must be
    /// tested with y.</summary>
    internal DyadicTable Table => _table;

    /// <summary>The sampler that this process shares for a variance, so that its tables are built once.</summary>
    internal static DiscreteGaussian GetShared(Rational variance) =>
        Shared.GetOrAdd(variance, () => new(() => new DiscreteGaussian(variance))).Value;

    /// <summary>Checks a variance as the constructor does, but builds no table.</summary>
    internal static void RequireInRange(Rational variance)
    {
        if (variance.Numerator * 1000 < variance.Denominator || variance.Numerator > variance.Denominator << 70
            || variance.Denominator > 1 << 20)
            throw new ArgumentOutOfRangeException(
                nameof(variance), $"{variance}",
                "The variance must be from 1/1000 to 2^70, with a denominator of at most 2^20.");
    }

    /// <summary>Overwrites <paramref name="noise"/> with independent random numbers.</summary>
    public void Fill(IRandomSource random, Span<long> noise)
    {
        using var words = new RandomWordBuffer(random, noise.Length);
        Fill(words, noise);
    }

    internal void Fill(RandomWordBuffer words, Span<long> noise) => Fill(words, noise, GaussianBlock.IsAccelerated);

    internal void Fill(RandomWordBuffer words, Span<long> noise, bool accelerated)
    {
        while (noise.Length >= GaussianBlock.Size)
        {
            var batchLength = Math.Min(noise.Length, BatchSize) & -GaussianBlock.Size;
            Draw(words, noise[..batchLength], batchLength, accelerated);
            noise = noise[batchLength..];
        }
        if (noise.IsEmpty)
            return;
        Span<long> block = stackalloc long[GaussianBlock.Size];
        Draw(words, block, noise.Length, accelerated);
        block[..noise.Length].CopyTo(noise);
        block.Clear();
    }

    // Fills whole blocks, but finishes only the first draws. The others are not valid.
    [SkipLocalsInit]
    private void Draw(RandomWordBuffer words, Span<long> noise, int count, bool accelerated)
    {
        Span<(ulong OfRest, ulong MinusZero)> marks = stackalloc (ulong, ulong)[BatchSize / GaussianBlock.Size];
        marks = marks[..(noise.Length / GaussianBlock.Size)];
        var wordsPerBlock = GaussianBlock.GetWordsPerBlock(_scaleBits);
        for (int done = 0, blocks; done < marks.Length; done += blocks)
        {
            var bits = words.Take(wordsPerBlock, marks.Length - done);
            blocks = bits.Length / (8 * wordsPerBlock);
            GaussianBlock.Fill(_table, _scaleBits, bits,
                noise.Slice(done * GaussianBlock.Size, blocks * GaussianBlock.Size), marks.Slice(done, blocks),
                accelerated);
        }

        // Lists the marked draws first, then finishes them in loops with almost no random branches. So the processor
        // can work on several draws at once.
        Span<ushort> restIndexes = stackalloc ushort[BatchSize + MarksAtOnce];
        Span<ushort> redrawIndexes = stackalloc ushort[BatchSize + MarksAtOnce];
        var restCount = 0;
        var redrawCount = 0;
        for (var (block, position) = (0, 0); position < count; block++, position += GaussianBlock.Size)
        {
            var validMask = count - position < GaussianBlock.Size ? (1UL << count - position) - 1 : ulong.MaxValue;
            restCount = AppendMarkedIndexes(marks[block].OfRest & validMask, position, restIndexes, restCount);
            if ((marks[block].MinusZero & validMask) != 0)
                redrawCount =
                    AppendMarkedIndexes(marks[block].MinusZero & validMask, position, redrawIndexes, redrawCount);
        }
        foreach (var index in restIndexes[..restCount])
        {
            redrawIndexes[redrawCount] = index;
            redrawCount += DrawRest(words, out noise[index]);
        }
        foreach (var index in redrawIndexes[..redrawCount])
            noise[index] = Draw(words);
    }

    /// <summary>Adds the positions of the marks to the list. Writes a few invalid positions after them.</summary>
    /// <returns>The number of valid positions in the list.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int AppendMarkedIndexes(ulong marks, int start, Span<ushort> indexes, int count)
    {
        do
        {
            for (var i = 0; i < MarksAtOnce; i++)
            {
                indexes[count] = (ushort)(start + BitOperations.TrailingZeroCount(marks));
                count += marks != 0 ? 1 : 0;
                marks &= marks - 1;
            }
        }
        while (marks != 0);
        return count;
    }

    // Uses one word for a draw: 16 bits for x, one for the sign, and the lowest bits for y.
    private long Draw(RandomWordBuffer words)
    {
        while (true)
        {
            var word = words.Next();
            var x = _table.LookUp((int)(word >> 48));
            if (x == DyadicTable.Rest)
            {
                if (DrawRest(words, out var value) == 0)
                    return value;
            }
            else if (ComposeSignedValue(x, word) is var value && (value != 0 || (word >> SignIndex & 1) == 0))
            {
                return value;
            }
        }
    }

    /// <summary>
    /// Draws a value from the rest of the table. Tests it without branches, because the processor cannot predict the
    /// result.
    /// </summary>
    /// <returns>0, or 1 if the whole draw must be repeated.</returns>
    private int DrawRest(RandomWordBuffer words, out long value)
    {
        // The first word has 13 bits for x and its kind, the sign, and y in the lowest bits. The second word is for the
        // test.
        var word = words.Next();
        var testWord = words.Next();
        var drawn = _table.DrawRest(word, words);
        var x = drawn >> 1;
        var isTested = (ulong)drawn & 1;
        var y = GetLowBits(word);
        value = ComposeSignedValue(x, word);
        if (value == 0 && (word >> SignIndex & 1) != 0)
            return 1;
        if (x >= _acceptanceThresholds.Length)
            return isTested == 0 || IsAccepted(x, y, testWord, words) ? 0 : 1;
        var bound = _acceptanceThresholds[x];
        var (first, second, surplus) = SplitIntoUniforms(testWord, bound);
        var (min, max) = GetGammaBounds(x, y);
        // The highest bit of a difference is the result of a comparison: first below gamma, then not below gamma/2.
        var isRejected = first - min & max / 2 - (second << KnownBits - TestBits);
        var isUndecided = first - max & ~isRejected | surplus - bound;
        if (((ulong)isUndecided >> 63 & isTested) != 0)
            return IsAccepted(x, y, testWord, words) ? 0 : 1;
        return (int)((ulong)isRejected >> 63 & isTested);
    }

    private long ComposeSignedValue(int x, ulong word)
    {
        var sign = -(long)(word >> SignIndex & 1);
        return (((long)x << _scaleBits) + GetLowBits(word) ^ sign) - sign;
    }

    private long GetLowBits(ulong word) => (long)(word & (1UL << _scaleBits) - 1);

    /// <summary>2^12 times the largest gamma for this x, rounded up. If the first 12 bits of the test are at least this
    /// number, x is kept for every y.</summary>
    private int ComputeAcceptanceThreshold(int x)
    {
        var k = BigInteger.One << _scaleBits;
        var bound = (k - 1) * (k - 1 + 2 * k * x) * (BigInteger)_numeratorScale << TestBits;
        return (int)BigInteger.Min(1 << TestBits, (bound + (BigInteger)_denominator - 1) / (BigInteger)_denominator);
    }

    /// <summary>Returns true with probability exp(-gamma), gamma = y (y + 2 k x)/(2 sigma^2). The first 12 bits of the
    /// first uniform number are known to be below <see cref="ComputeAcceptanceThreshold"/>.</summary>
    /// <param name="testWord">The random word for the test.</param>
    private bool IsAccepted(int x, long y, ulong testWord, RandomWordBuffer words)
    {
        var bound = x < _acceptanceThresholds.Length ? _acceptanceThresholds[x] : ComputeAcceptanceThreshold(x);
        var (first, second, surplus) = SplitIntoUniforms(testWord, bound);
        while (surplus < (1L << 32) % bound)
            (first, second, surplus) = SplitIntoUniforms(words.Next(), bound);
        var numerator = checked(_numeratorScale * (UInt128)y * ((UInt128)y + ((UInt128)x << (_scaleBits + 1))));
        if (numerator <= _denominator)
            return SampleBernoulliExp(numerator, _denominator, (ulong)first, KnownBits, (ulong)second, words);
        // For gamma above 1, exp(-gamma) is a product of exp(-1) and the rest. The known bits are not needed then.
        for (; numerator > _denominator; numerator -= _denominator)
            if (!SampleBernoulliExp(1, 1, DrawTestBits(words), TestBits, DrawTestBits(words), words))
                return false;
        return SampleBernoulliExp(numerator, _denominator, DrawTestBits(words), TestBits, DrawTestBits(words), words);
    }

    /// <summary>Splits a word into two uniform numbers: 32 bits, of which the first 12 are below
    /// <paramref name="bound"/>, and 12 bits. The first 12 bits come from a product. If its lower half (the surplus) is
    /// below 2^32 mod bound, the word must not be used, because it would make some results more likely.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static (long First, long Second, long Surplus) SplitIntoUniforms(ulong word, int bound)
    {
        var product = (word >> 32) * (ulong)bound;
        return ((long)(product >> 32 << KnownBits - TestBits | word & (1u << KnownBits - TestBits) - 1),
            (long)((uint)word >> KnownBits - TestBits), (uint)product);
    }

    /// <summary>
    /// A lower and an upper bound on 2^32 gamma, from 16 bits of y. They decide almost all tests without wide numbers.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private (long Min, long Max) GetGammaBounds(int x, long y)
    {
        var part = (ulong)(y << 16 >> _scaleBits);
        var twice = (ulong)x << 17;
        return ((long)(checked(part * (part + twice) * _halfInverse) >> 32),
            (long)(checked((part + 1) * (part + 1 + twice) * (_halfInverse + 1)) >> 32) + 1);
    }

    /// <summary>Returns true with probability exp(-gamma), for gamma at most 1: if the first k for which
    /// Bernoulli(gamma/k) fails is odd.</summary>
    /// <param name="digit">The first <paramref name="bits"/> bits of the uniform number for k = 1.</param>
    /// <param name="next">The first 12 bits of the one for k = 2.</param>
    private static bool SampleBernoulliExp(
        UInt128 numerator, UInt128 denominator, ulong digit, int bits, ulong next, RandomWordBuffer words)
    {
        var k = 1u;
        for (; IsBelow(numerator, checked(denominator * k), digit, bits, words); k++)
            (digit, bits, next) = (next, TestBits, DrawTestBits(words));
        return (k & 1) == 1;
    }

    private static ulong DrawTestBits(RandomWordBuffer words) => words.Next() >> 64 - TestBits;

    /// <summary>Whether a uniform real number is below numerator/denominator. Draws only as many of its bits as needed.
    /// </summary>
    /// <param name="digit">Its first <paramref name="bits"/> bits.</param>
    private static bool IsBelow(UInt128 numerator, UInt128 denominator, ulong digit, int bits, RandomWordBuffer words)
    {
        while (numerator < denominator)
        {
            var scaled = checked(numerator << bits);
            var lower = checked(digit * denominator);
            if (scaled <= lower)
                return false;
            if (scaled - lower >= denominator)
                return true;
            numerator = scaled - lower;
            digit = DrawTestBits(words);
            bits = TestBits;
        }
        return true;
    }

    // Splits each x into two values: one that is kept for every y, and one that must be tested.
    private FixedPointInterval[] SplitByAcceptance(FixedPointInterval[] sums)
    {
        var split = new FixedPointInterval[2 * sums.Length];
        var before = new FixedPointInterval(0, 0);
        for (var x = 0; x < sums.Length; x++)
        {
            var tested = x < _acceptanceThresholds.Length ? _acceptanceThresholds[x] : ComputeAcceptanceThreshold(x);
            var sure = (1 << TestBits) - tested;
            split[2 * x] = new FixedPointInterval(
                sums[x].Low * sure + before.Low * tested >> TestBits,
                (sums[x].High * sure + before.High * tested >> TestBits) + 1);
            split[2 * x + 1] = before = sums[x];
        }
        return split;
    }

    /// <summary>P[X &lt;= x] for x = 0, 1, ..., where P[X = x] is proportional to exp(-x^2/(2 variance)) for x of at
    /// least 0.
    /// </summary>
    private static FixedPointInterval[] ComputeHalfNormalCdf(Rational variance, int bits)
    {
        // The extra bits cover a few thousand roundings. The ratio of neighbours is exp(-(2x + 1)/(2 variance)).
        var precision = bits + 32;
        var one = BigInteger.One << precision;
        var ratio = FixedPointInterval.ExpMinus(new Rational(variance.Denominator, 2 * variance.Numerator), precision);
        var step = ratio.Times(ratio, precision);
        var weights = new List<FixedPointInterval> { new(one, one) };
        while (weights[^1].High > BigInteger.One << 20)
        {
            weights.Add(weights[^1].Times(ratio, precision));
            ratio = ratio.Times(step, precision);
        }
        // After n weights, each next one is smaller by a ratio of at most r, with r/(1 - r) <= variance/n <= n, because
        // n is beyond 10 sigma.
        return Normalised(weights, bits, weights[^1].High * weights.Count);
    }

    /// <summary>The cumulative sums divided by the total. The total includes an omitted part between 0 and
    /// <paramref name="rest"/>.</summary>
    internal static FixedPointInterval[] Normalised(List<FixedPointInterval> weights, int bits, BigInteger rest)
    {
        var sums = new FixedPointInterval[weights.Count];
        var sum = new FixedPointInterval(0, 0);
        for (var i = 0; i < sums.Length; i++)
            sums[i] = sum = sum.Plus(weights[i]);
        var total = new FixedPointInterval(sum.Low, sum.High + rest);
        return [.. sums.Select(part =>
            new FixedPointInterval((part.Low << bits) / total.High, (part.High << bits) / total.Low + 1))];
    }
}
