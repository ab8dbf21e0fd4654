using System.Collections.Immutable;

namespace FedActors.Core.Quantization;

/// <summary>Encodes one party's update as bytes: first the values, then the accompanying details.</summary>
public abstract record UpdateEncoding
{
    /// <summary>d: the number of values in an update.</summary>
    public abstract int Values { get; }

    /// <summary>The number of bytes of one encoded value.</summary>
    public abstract int ValueBytes { get; }

    /// <summary>The number of bytes in an encoded update.</summary>
    public abstract int Bytes { get; }

    /// <summary>The count of numbers in <see cref="UpdateDetails.Statistics"/>.</summary>
    public int Statistics { get; init; }

    /// <summary>The number of tensors that <see cref="UpdateDetails.OutOfRangeTensors"/> can name.</summary>
    public int Tensors { get; init; }

    /// <summary>Whether an update has a loss, running statistics and the tensors beyond a range. Only a training
    /// without noise sends them.</summary>
    public bool DescribesTraining => Tensors > 0;

    /// <summary>The weight of a party with this many patients.</summary>
    public abstract long LimitWeight(long patients);

    /// <summary>The largest absolute value that a party of this weight may send.</summary>
    public abstract double GetRange(long weight);

    /// <summary>Encodes some consecutive values of an update.</summary>
    /// <param name="index">The index of the first of them.</param>
    /// <param name="values">Each within ±<see cref="GetRange"/>.</param>
    /// <param name="weight">The party's weight.</param>
    /// <param name="encoded">Length <see cref="Bytes"/>. Only the bytes of these values change.</param>
    /// <exception cref="ArgumentException">A value is not finite or is beyond the range.</exception>
    public abstract void WriteValues(int index, ReadOnlySpan<double> values, long weight, Span<byte> encoded);

    /// <summary>Encodes everything after the values.</summary>
    /// <param name="details">They fit this code.</param>
    /// <param name="encoded">Length <see cref="Bytes"/>.</param>
    /// <exception cref="ArgumentException">A length, the weight or a count is out of range.</exception>
    public abstract void WriteDetails(UpdateDetails details, Span<byte> encoded);

    /// <summary>Encodes a short vector at once, without a loss and without running statistics.</summary>
    /// <param name="values">Length <see cref="Values"/>, each within ±<see cref="GetRange"/>.</param>
    /// <param name="weight">The party's weight.</param>
    /// <param name="encoded">Length <see cref="Bytes"/>; overwritten.</param>
    /// <param name="counts">As <see cref="UpdateDetails.Counts"/>.</param>
    /// <param name="hasFailed">Whether the sum counts this party as failed.</param>
    /// <exception cref="ArgumentException">A length, the weight, a count or a value is out of range.</exception>
    public void Encode(
        ReadOnlySpan<double> values, long weight, Span<byte> encoded, ReadOnlySpan<long> counts = default,
        bool hasFailed = false)
    {
        if (values.Length != Values || encoded.Length != Bytes)
            throw new ArgumentException(
                $"{Values} values and {Bytes} bytes are needed, not {values.Length} and {encoded.Length}.");
        WriteDetails(new UpdateDetails(weight) { Counts = [.. counts], HasFailed = hasFailed }, encoded);
        WriteValues(0, values, weight, encoded);
    }
}

/// <summary>The metadata that a party sends along with its update values.</summary>
/// <param name="Weight">The party's weight in the means.</param>
public sealed record UpdateDetails(long Weight)
{
    /// <summary>Whether the party shortened its update.</summary>
    public bool IsShortened { get; init; }

    /// <summary>Whether the party's training failed.</summary>
    public bool HasFailed { get; init; }

    /// <summary>Whole numbers that are added without a weight.</summary>
    public ImmutableArray<long> Counts { get; init; } = [];

    /// <summary>The training loss, a finite number; null if the party has none.</summary>
    public double? Loss { get; init; }

    /// <summary>The changes of the running statistics, each within twice <see cref="ModelBound.Weight"/>. Empty if
    /// none has changed.</summary>
    public ImmutableArray<double> Statistics { get; init; } = [];

    /// <summary>The tensors that exceeded their range, as indexes in the update.</summary>
    public ImmutableArray<int> OutOfRangeTensors { get; init; } = [];
}
