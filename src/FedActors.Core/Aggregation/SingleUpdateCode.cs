//  Code for single updates
//      As binary32: d values, the changes of the running statistics, and the loss. Then whole numbers of 32 bits: the
//      hospital's weight, and flags of 0 or 1. They say whether the hospital shortened its update, whether its training
//      failed, whether it has a loss, and for each tensor whether it exceeded its range.
//  Error:    relative, 2^-24 for each value. Statistics are rounded towards 0, so that no variance becomes negative.
//  Refuses:  updates with a value that is not finite, or with a weight that the plan does not allow.

using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Faults;

namespace FedActors.Core.Aggregation;

/// <summary>
/// The encoding of a single hospital's update for a robust rule, and of the result of a round.
/// </summary>
/// <param name="Values">d: the number of values in an update.</param>
/// <param name="WeightCap">The largest weight of a hospital.</param>
/// <param name="Range">The largest absolute value that an honest hospital sends.</param>
public sealed record SingleUpdateCode(int Values, int WeightCap, double Range) : UpdateCode
{
    private const int WeightAt = 0, ShortenedAt = 1, FailedAt = 2, HasLossAt = 3, TensorsAt = 4;

    // A result has the number of hospitals in the place of HasLossAt.
    private const int PartiesAt = HasLossAt;

    /// <inheritdoc />
    public override int Values { get; } = Values;

    /// <inheritdoc />
    public override int ValueBytes => sizeof(float);

    /// <inheritdoc />
    public override int Bytes => sizeof(float) * Words;

    /// <summary>Number of bytes in the result of a round. It has the words of an update, each with 64 bits.</summary>
    public int ResultBytes => sizeof(double) * Words;

    private int LossAt => Values + Statistics;

    private int Reals => LossAt + 1;

    private int Words => Reals + TensorsAt + Tensors;

    /// <inheritdoc />
    public override long LimitWeight(long patients) => Math.Clamp(patients, 1, WeightCap);

    /// <inheritdoc />
    public override double GetRange(long weight) => Range;

    /// <inheritdoc />
    public override void WriteValues(int at, ReadOnlySpan<double> values, long weight, Span<byte> encoded) =>
        TensorPrimitives.ConvertTruncating(values, MemoryMarshal.Cast<byte, float>(encoded)[at..Values]);

    /// <inheritdoc />
    public override void WriteDetails(UpdateDetails details, Span<byte> encoded)
    {
        encoded[(ValueBytes * Values)..].Clear();
        var reals = MemoryMarshal.Cast<byte, float>(encoded);
        for (var i = 0; i < details.Statistics.Length; i++)
            reals[Values + i] = RoundTowardsZero(details.Statistics[i]);
        reals[LossAt] = RoundTowardsZero(details.Loss ?? 0);
        var wholes = MemoryMarshal.Cast<byte, int>(encoded)[Reals..];
        wholes[WeightAt] = checked((int)details.Weight);
        wholes[ShortenedAt] = details.IsShortened ? 1 : 0;
        wholes[FailedAt] = details.HasFailed ? 1 : 0;
        wholes[HasLossAt] = details.Loss is null ? 0 : 1;
        foreach (var tensor in details.TensorsBeyond)
            wholes[TensorsAt + tensor] = 1;
    }

    /// <summary>The reason to refuse a received update, or null.</summary>
    /// <param name="encoded">Length <see cref="Bytes"/>.</param>
    public string? FaultOf(ReadOnlySpan<byte> encoded)
    {
        if (!TensorPrimitives.IsFiniteAll(MemoryMarshal.Cast<byte, float>(encoded)[..Reals]))
            return $"{FaultNumber.NotFinite.Code()}: The update contains a value that is not finite.";
        var wholes = MemoryMarshal.Cast<byte, int>(encoded)[Reals..];
        var weight = wholes[WeightAt];
        return weight < 1 || weight > WeightCap || wholes[ShortenedAt..].ContainsAnyExceptInRange(0, 1)
            ? $"{FaultNumber.SecaggBadUpload.Code()}: The update has a weight that the plan does not allow, or a flag "
                + "that is not 0 or 1."
            : null;
    }

    /// <summary>The values of an encoded update.</summary>
    public ReadOnlySpan<float> ValuesOf(ReadOnlySpan<byte> encoded) =>
        MemoryMarshal.Cast<byte, float>(encoded)[..Values];

    /// <summary>The details of an encoded update.</summary>
    public UpdateDetails ReadDetails(ReadOnlySpan<byte> encoded)
    {
        var reals = MemoryMarshal.Cast<byte, float>(encoded);
        var wholes = MemoryMarshal.Cast<byte, int>(encoded)[Reals..].ToArray();
        return new UpdateDetails(wholes[WeightAt])
        {
            IsShortened = wholes[ShortenedAt] == 1,
            HasFailed = wholes[FailedAt] == 1,
            Loss = wholes[HasLossAt] == 1 ? reals[LossAt] : null,
            Statistics = [.. reals[Values..LossAt]],
            TensorsBeyond = [.. Enumerable.Range(0, Tensors).Where(tensor => wholes[TensorsAt + tensor] == 1)],
        };
    }

    /// <summary>Completes the result of a round. Loss and running statistics are medians over the hospitals, so that a
    /// few wrong values cannot change them much.</summary>
    /// <param name="updates">The details of all updates, at least one.</param>
    /// <param name="result">Length <see cref="ResultBytes"/>: the rule's d doubles, then zeros.</param>
    public void CompleteResult(IReadOnlyList<UpdateDetails> updates, Span<byte> result)
    {
        var reals = MemoryMarshal.Cast<byte, double>(result);
        for (var i = 0; i < Statistics; i++)
            reals[Values + i] = FindMedian(updates.Select(update => update.Statistics[i]));
        reals[LossAt] = FindMedian(updates.Select(update => update.Loss).OfType<double>());
        var wholes = MemoryMarshal.Cast<byte, long>(result)[Reals..];
        wholes[WeightAt] = updates.Sum(update => update.Weight);
        wholes[ShortenedAt] = updates.Count(update => update.IsShortened);
        wholes[FailedAt] = updates.Count(update => update.HasFailed);
        wholes[PartiesAt] = updates.Count;
        foreach (var tensor in updates.SelectMany(update => update.TensorsBeyond))
            wholes[TensorsAt + tensor]++;
    }

    /// <summary>Reads a result. Returns null if the bytes are not a result of this many hospitals.</summary>
    /// <param name="result">The decoded sum keeps these bytes. They must not change.</param>
    /// <param name="parties">The expected number of hospitals.</param>
    public DecodedSum? Read(ReadOnlyMemory<byte> result, int parties)
    {
        if (result.Length != ResultBytes)
            return null;
        var reals = MemoryMarshal.Cast<byte, double>(result.Span);
        var wholes = MemoryMarshal.Cast<byte, long>(result.Span)[Reals..].ToArray();
        if (wholes[PartiesAt] != parties)
            return null;
        var mean = MeanVector.FromDoubles(result[..(sizeof(double) * Values)]);
        return new DecodedSum(mean, wholes[WeightAt], parties, (int)wholes[ShortenedAt], (int)wholes[FailedAt])
        {
            Loss = Math.Abs(reals[LossAt]) > DecodedSum.LargestLoss ? double.PositiveInfinity : reals[LossAt],
            Statistics = [.. reals[Values..LossAt]],
            TensorsBeyond = [.. Enumerable.Range(0, Tensors).Where(tensor => wholes[TensorsAt + tensor] > 0)],
        };
    }

    private static float RoundTowardsZero(double number)
    {
        var nearest = (float)number;
        if (Math.Abs(nearest) <= Math.Abs(number))
            return nearest;
        return nearest > 0 ? MathF.BitDecrement(nearest) : MathF.BitIncrement(nearest);
    }

    private static double FindMedian(IEnumerable<double> numbers)
    {
        var sorted = numbers.Order().ToArray();
        return sorted.Length == 0 ? double.NaN : (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }
}
