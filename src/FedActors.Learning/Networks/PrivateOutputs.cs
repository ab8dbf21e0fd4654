using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Clipping;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Networks;

/// <summary>Runs a network for each row of each sampled patient, selected or not. A row's output is its prediction,
/// or its patient's scores for each class of a mask, or the norm and the loss of their mean gradient.</summary>
internal sealed class PrivateOutputs(QueryTable table, NetworkRows rows, float[] weights, Func<int, RowRandomness> draw)
    : INetworkOutputs
{
    /// <summary>The places in a row's output if the network computes gradients.</summary>
    public const int NormOffset = 0, LossOffset = 1;

    private BlockStream _stream = null!;
    private float[]? _mean;

    public int GradientLength => rows.Pass == NetworkPass.Gradient ? rows.OutputLength - 1 : 0;

    public ReadOnlyMemory<float> Gradient { get; private set; }

    /// <summary>The length of a row's output for this mask.</summary>
    public static int CountScores(ImageColumn mask) => 2 * mask.Shape[0];

    public void Prefetch(ReadOnlyMemory<int> drawn) =>
        _stream = new BlockStream(rows, weights, [.. drawn.ToArray().SelectMany(table.ListRows)], draw);

    public async ValueTask<double[][]> ComputeAsync(int patient, CancellationToken cancellationToken)
    {
        int[] own = [.. table.ListRows(patient)];
        try
        {
            if (rows.Pass == NetworkPass.Gradient)
                return [.. Enumerable.Repeat(await ComputeGradientAsync(own, cancellationToken), own.Length)];
            if (rows.Model.Network!.Mask is not null)
                return [.. Enumerable.Repeat(await ScoreMasksAsync(own, cancellationToken), own.Length)];
            var predictions = new List<double[]>();
            foreach (var row in own)
                predictions.Add(rows.Predict(await NextAsync(row, cancellationToken)));
            return [.. predictions];
        }
        // A patient's own failure is a NaN. An exception has hit a whole block.
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            var cause = e is FaultException known ? known.Faults[0].Code : UnexpectedError.Locate(e);
            throw new IncidentException($"The network runner failed: {cause}");
        }
    }

    private async ValueTask<double[]> ComputeGradientAsync(int[] own, CancellationToken cancellationToken)
    {
        // A single row needs no copy. If it is a stand-in, its patient is not used, and the sum ignores its numbers.
        var mean = own.Length == 1
            ? await _stream.NextAsync(cancellationToken)
            : await AverageAsync(own, cancellationToken);
        Gradient = mean.AsMemory(..^1);
        return [DeterministicSum.Norm(Gradient.Span), mean[^1]];
    }

    private async ValueTask<float[]> AverageAsync(int[] own, CancellationToken cancellationToken)
    {
        _mean ??= new float[rows.OutputLength];
        Array.Clear(_mean);
        foreach (var row in own)
        {
            var output = await NextAsync(row, cancellationToken);
            TensorPrimitives.MultiplyAdd(output, (float)table.GetRow(row).Weight, _mean, _mean);
        }
        return _mean;
    }

    // The Dice is 0 without the class, and the false finding is 0 with it, so their sum needs no branch.
    private async ValueTask<double[]> ScoreMasksAsync(int[] own, CancellationToken cancellationToken)
    {
        var classes = await rows.CompareAsync(own, _stream, cancellationToken);
        return [.. classes.SelectMany(overlap => new[] { overlap.Presence, overlap.Dice + overlap.FalseFinding })];
    }

    // The output of a dummy row need not be finite. It must not spoil their other rows.
    private async ValueTask<float[]> NextAsync(int row, CancellationToken cancellationToken)
    {
        var output = await _stream.NextAsync(cancellationToken);
        Keep(MemoryMarshal.Cast<float, int>(output.AsSpan()), bits: table.IsDummyRow(row) ? 0 : -1);
        return output;

        static void Keep(Span<int> values, int bits) => TensorPrimitives.BitwiseAnd(values, bits, values);
    }
}
