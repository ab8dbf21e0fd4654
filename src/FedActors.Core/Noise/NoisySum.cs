using System.Buffers;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Quantization;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Noise;

//  A noisy sum
//      Draw patients by Poisson sampling, add their clipped contributions, round to a grid, and add discrete Gaussian
//      noise: all of it, or this hospital's share.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1;
//            Kairouz, Liu, Steinke, ICML 2021.
//  Output:   the noisy sum. No exact count, norm or batch size.

/// <summary>
/// Produces one round's noisy releases after the hospital has charged its privacy ledger. Every call draws fresh noise.
/// </summary>
/// <param name="hospitals">Those invited to the round.</param>
/// <param name="random">The operating system's generator.</param>
public sealed class NoisySum(StepNoise noise, int hospitals, IRandomSource random)
{
    private const int BlockSize = 1 << 13;

    /// <summary>The grid of the released sums.</summary>
    public QuantizationGrid Grid { get => field ??= noise.ChooseGrid(hospitals); init; }

    /// <inheritdoc cref="ClippedSum.FirstFailure"/>
    public Exception? FirstFailure { get; private set; }

    /// <summary>Encodes one sum on the grid: that of the vectors, and then the number for the dropped patients.
    /// </summary>
    /// <param name="encoding">As <see cref="StepNoise.CreateEncoding"/> gives it.</param>
    /// <param name="weight">The hospital's public number of patients.</param>
    /// <param name="encoded">As long as the encoding says; overwritten.</param>
    public async ValueTask ReleaseAsync(
        IPatientVectors patients, FixedPointEncoding encoding, long weight, Memory<byte> encoded,
        CancellationToken cancellationToken)
    {
        using var stream = Grid.OpenNoiseStream(random);
        var sum = await DrawAndAddAsync(patients, stream, cancellationToken);
        var block = new long[Math.Min(BlockSize, Grid.Dimension)];
        for (var first = 0; first < Grid.Dimension; first += BlockSize)
        {
            var released = block.AsSpan(0, Math.Min(BlockSize, Grid.Dimension - first));
            Grid.Release(sum, first, noise.WeightCap, stream, released);
            encoding.EncodeIntegers(first, released, encoded.Span);
        }
        encoding.WriteDetails(new UpdateDetails(weight), encoded.Span);
    }

    /// <summary>One sum with all of its noise, for a release that needs no secure sum. In units of the clip.</summary>
    public async ValueTask<double[]> ReleaseAloneAsync(IPatientVectors patients, CancellationToken cancellationToken)
    {
        if (Grid.Shares != 1)
            throw new InvalidOperationException("A share of the noise protects only a secure sum.");
        using var stream = Grid.OpenNoiseStream(random);
        var sum = await DrawAndAddAsync(patients, stream, cancellationToken);
        var released = new long[Grid.Dimension];
        Grid.Release(sum, first: 0, noise.WeightCap, stream, released);
        return Array.ConvertAll(released, units => Math.ScaleB(units, -Grid.Bits));
    }

    /// <summary>Draws patients, and adds their clipped vectors.</summary>
    public async ValueTask<ClippedSum> DrawAndAddAsync(
        IPatientVectors patients, NoiseStream stream, CancellationToken cancellationToken)
    {
        using var drawn = MemoryPool<int>.Shared.Rent(Math.Max(1, patients.Patients));
        var count = noise.Sampling.Draw(stream.Words, patients.Patients, drawn.Memory.Span);
        var length = Grid.Dimension - 1;
        var sum =
            await ClippedSum.AddAsync(patients, drawn.Memory[..count], length, noise.Privacy.Clip, cancellationToken);
        FirstFailure ??= sum.FirstFailure;
        return sum;
    }
}
