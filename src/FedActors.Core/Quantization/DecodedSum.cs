using System.Collections.Immutable;

namespace FedActors.Core.Quantization;

/// <summary>The decoded contents of a sum of encoded updates.</summary>
/// <param name="Mean">The weighted mean of the parties' values, length d.</param>
/// <param name="TotalWeight">Omega: the sum of the parties' weights.</param>
/// <param name="Parties">Number of parties in the sum.</param>
/// <param name="Shortened">Number of parties that shortened their update because it was beyond the range.</param>
/// <param name="Failed">Number of parties whose training failed. The sum contains their last finite update, or zeros.
/// </param>
/// <param name="Counts">The sums of the parties' counts. They are not checked.</param>
public sealed record DecodedSum(
    MeanVector Mean, long TotalWeight, int Parties, int Shortened = 0, int Failed = 0,
    ImmutableArray<long> Counts = default)
{
    /// <summary>The largest absolute loss that a sum can hold.</summary>
    public const double MaxLoss = 1e9;

    /// <summary>The weighted mean loss of the parties that sent a loss. NaN if none did. Infinite if a loss was beyond
    /// <see cref="MaxLoss"/>.</summary>
    public double Loss { get; init; } = double.NaN;

    /// <summary>The weighted mean changes of the running statistics. Empty if the parties sent none.</summary>
    public ImmutableArray<double> Statistics { get; init; } = [];

    /// <summary>The tensors that exceeded their range at some party, by their positions in the update.</summary>
    public ImmutableArray<int> OutOfRangeTensors { get; init; } = [];

    /// <summary>Has the memory for the model that follows from this sum; null for new memory.</summary>
    public JobBuffers? Buffers { get; init; }
}
