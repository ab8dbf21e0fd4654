using System.Buffers;
using FedActors.Core.Privacy;
using FedActors.Protocol.Numerics;

namespace FedActors.Core.Noise;

//  A sum with noise
//      Draw patients by Poisson sampling, add their clipped contributions, round to a grid, and add discrete Gaussian
//      noise: all of it, or this hospital's share.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1;
//            Kairouz, Liu, Steinke, ICML 2021.
//  Output:   the noisy sum. No count, norm or batch size.

/// <summary>The releases of one round. A hospital makes them after it has charged its ledger. Each call draws new
/// noise.</summary>
/// <param name="hospitals">Those invited to the round.</param>
/// <param name="random">The operating system's generator.</param>
public sealed class NoisySum(StepNoise noise, int hospitals, IRandomSource random)
{
    /// <summary>The grid of the released sums.</summary>
    public NoisyGrid Grid { get => field ??= noise.ChooseGrid(hospitals); init; }

    /// <summary>The exception that a sum has caused; null if none did. The hospital then releases only noise.</summary>
    public Exception? Cause { get; private set; }

    /// <summary>One sum on the grid.</summary>
    /// <param name="model">The round's parameters; zeros if the question has none.</param>
    /// <param name="released">As long as <paramref name="model"/>; overwritten.</param>
    public async ValueTask ReleaseAsync(
        IClipsPatients patients, ReadOnlyMemory<double> model, Memory<long> released, CancellationToken stop)
    {
        using var stream = Grid.Open(random);
        await ReleaseAsync(patients, model, stream, released, stop);
    }

    /// <summary>As the other overload, with noise that is open already.</summary>
    public async ValueTask ReleaseAsync(
        IClipsPatients patients, ReadOnlyMemory<double> model, NoiseStream stream, Memory<long> released,
        CancellationToken stop)
    {
        using var sum = MemoryPool<double>.Shared.Rent(model.Length);
        await AddClippedAsync(patients, stream, model, sum.Memory[..model.Length], stop);
        Grid.Release(sum.Memory.Span[..model.Length], noise.WeightCap, stream, released.Span);
    }

    /// <summary>Draws patients and adds their clipped contributions. The sum has no noise yet, so only
    /// <see cref="Grid"/> may read it.</summary>
    /// <param name="sum">As long as <paramref name="model"/>; overwritten.</param>
    public async ValueTask AddClippedAsync(
        IClipsPatients patients, NoiseStream stream, ReadOnlyMemory<double> model, Memory<double> sum,
        CancellationToken stop)
    {
        using var drawn = MemoryPool<int>.Shared.Rent(Math.Max(1, patients.Patients));
        var count = noise.Sampling.Draw(stream.Words, patients.Patients, drawn.Memory.Span);
        try
        {
            await patients.ClippedSumAsync(model, drawn.Memory[..count], noise.Privacy.Clip, sum, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw;
        }
        // Catch every exception: a patient's values may have caused it, so the hub must not learn of it.
        catch (Exception e)
        {
            Cause = e;
            sum.Span.Clear();
        }
    }
}
