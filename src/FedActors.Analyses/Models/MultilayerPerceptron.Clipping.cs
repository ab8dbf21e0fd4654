//  A perceptron's gradients, clipped patient by patient
//  Norms:    the gradient of a row is, layer by layer, the outer product of the layer's input a and its delta d, so its
//            squared length is sum_layers (|a|² + 1) |d|². For a patient with several rows it is
//            sum_layers sum_rs (a_r·a_s + 1) (d_r·d_s).
//  Steps:    compute the norms (those of the patients' rows once for all steps), shorten the rows of the deltas, then
//            let the ordinary product make the sum. If a patient has too many rows for an exact sum, or if the rows
//            cancel, the patient is added alone, in blocks of the gradient. No patient's gradient is ever stored.
//  Source:   Goodfellow, "Efficient per-example gradient computations", 2015, for the norms.
//  Error:    clipped gradients are rounded one by one to a grid of at most clip 2^-14, and then add exactly:
//            Privacy/ExactSums.md.

using FedActors.Analyses.Numerics;
using FedActors.Core.Privacy;

namespace FedActors.Analyses.Models;

public sealed unsafe partial class MultilayerPerceptron
{
    /// <inheritdoc />
    public void ClippedGradientSum(ReadOnlySpan<double> parameters, PatientBatch batch, double clip, Span<double> sum)
    {
        CheckClippedSum(parameters, batch, sum);
        sum.Clear();
        var exact = new ExactSums(clip, Layout.Length);
        var memory = Reserve();
        Read(parameters, memory.Weights);
        for (int start = 0, count; start < batch.Count; start += count)
        {
            count = ClippedDeltas(memory, batch, start, exact);
            if (count == 0)
            {
                count = batch.UnitLength(start);
                AddAlone(memory, batch.Slice(start, count), clip, sum);
                continue;
            }
            for (var l = _layers.Length - 1; l >= 0; l--)
                AddGradient(memory, l, count, memory.Gradient, 0, 0, exact.Start);
            AddTo(sum, memory.Gradient);
        }
    }

    // The shortened deltas of the patients from an index of the batch on. The products then add them exactly. Returns
    // the number of rows, or 0 if the first patient does not fit into such a sum.
    private int ClippedDeltas(Memory memory, PatientBatch batch, int start, ExactSums exact)
    {
        var rows = batch.Slice(start, batch.WholeUnits(start, ExactSums.MostRows, exact.LongestUnit));
        if (rows.Count == 0)
            return 0;
        MakeDeltas(memory, rows);
        var room = exact.Room;
        for (int row = 0, count; row < rows.Count; row += count)
        {
            count = rows.UnitLength(row);
            room -= ClipUnit(memory, rows, row, count, exact);
            if (room < 0)
                return row;
        }
        return rows.Count;
    }

    // Adds the gradient of a single patient, in double precision. It is computed in blocks, first to measure its length
    // and then to add it. It is never stored as a whole. The weights do not change.
    private void AddAlone(Memory memory, PatientBatch unit, double clip, Span<double> sum)
    {
        var square = 0.0;
        var factor = 0.0;
        MakeDeltas(memory, unit.Slice(0, Math.Min(Chunk, unit.Count)));
        foreach (var isMeasuring in (ReadOnlySpan<bool>)[true, false])
        {
            for (var l = 0; l < _layers.Length; l++)
            {
                var layer = _layers[l];
                for (int first = 0, count; first <= layer.In; first += count)
                {
                    count = first < layer.In ? Math.Min(Chunk, layer.In - first) : 1;
                    MakeStretch(memory, unit, l, first, count);
                    for (var i = 0; i < count; i++)
                    {
                        var own = memory.Gradient + i * layer.Stride;
                        if (isMeasuring)
                            square += ActivationKernels.SquaredNorm(own, layer.Out);
                        else
                            ActivationKernels.AddTo(
                                ref sum[layer.Offset + (first + i) * layer.Out], own, layer.Out, factor);
                    }
                }
            }
            if (isMeasuring && (factor = NormClipping.Factor(Math.Sqrt(square), clip, Layout.Length)) == 0)
                return;
            factor = unit.LimitFactor(factor, unit.Count);
        }
    }

    private void MakeDeltas(Memory memory, PatientBatch rows)
    {
        Forward(memory, rows, scale: 1);
        for (var l = _layers.Length - 1; l > 0; l--)
            DeltaBelow(memory, l, rows.Count);
    }

    // Computes some rows of a layer's gradient, the biases last. If a patient has more rows than the buffer, the
    // network runs again for each block.
    private void MakeStretch(Memory memory, PatientBatch unit, int l, int first, int count)
    {
        var layer = _layers[l];
        for (var at = 0; at < unit.Count; at += Chunk)
        {
            var rows = unit.Slice(at, Math.Min(Chunk, unit.Count - at));
            if (unit.Count > Chunk)
                MakeDeltas(memory, rows);
            var deltas = new MatrixView(memory.Deltas(l), layer.Stride, 1);
            var keep = at == 0 ? 0 : 1;
            if (first == layer.In)
                ActivationKernels.AddRows(deltas.At, rows.Count, layer.Stride, memory.Gradient, keep);
            else
                MatrixProduct.Run(
                    count, layer.Out, rows.Count, memory.Input(l).Transposed.From(first), deltas, memory.Gradient,
                    layer.Stride, keep, memory.Scratch, _form);
        }
    }

    // Returns the share of an exact sum's capacity that the patient uses.
    private double ClipUnit(Memory memory, PatientBatch rows, int first, int count, ExactSums exact)
    {
        var inputs = rows.Patients.SingleSquaredNorms;
        var square = 0.0;
        var reach = 0.0;
        var widest = 0.0;
        for (var row = first; row < first + count; row++)
        {
            var own = RowSquare(memory, row, inputs[rows.RowAt(row)], ref widest);
            square += own;
            reach += Math.Sqrt(own);
            for (var other = first; other < row; other++)
                square += 2 * RowProduct(memory, row, other);
        }
        if (count > 1 && widest > ExactSums.WidestInput)
            return double.PositiveInfinity;
        var factor = count == 1 ? exact.Factor(reach) : exact.Factor(square, reach, count);
        factor = (float)rows.LimitFactor(factor, count);
        for (var row = first; row < first + count; row++)
            ScaleRow(memory, row, factor);
        return factor > 0 ? factor * reach : 0;
    }

    /// <param name="inputSquare">The squared length of the patient's row. It is the same in every step.</param>
    /// <param name="widest">Raised to the squared length of any layer's input.</param>
    private double RowSquare(Memory memory, int row, double inputSquare, ref double widest)
    {
        var square = 0.0;
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l];
            var place = (nint)row * layer.Stride;
            widest = Math.Max(widest, inputSquare);
            square += (inputSquare + 1) * ActivationKernels.SquaredNorm(memory.Deltas(l) + place, layer.Out);
            if (l < _layers.Length - 1)
                inputSquare = ActivationKernels.SquaredNorm(memory.Answers(l) + place, layer.Out);
        }
        return square;
    }

    private double RowProduct(Memory memory, int row, int other)
    {
        var sum = 0.0;
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l];
            var input = memory.Input(l);
            var deltas = new MatrixView(memory.Deltas(l), layer.Stride, 1);
            sum += (ActivationKernels.Dot(input.From(row).At, input.From(other).At, layer.In) + 1)
                * ActivationKernels.Dot(deltas.From(row).At, deltas.From(other).At, layer.Out);
        }
        return sum;
    }

    private void ScaleRow(Memory memory, int row, float factor)
    {
        for (var l = 0; l < _layers.Length; l++)
        {
            var delta = memory.Deltas(l) + (nint)row * _layers[l].Stride;
            if (factor > 0)
            {
                ActivationKernels.ScaleToOdd(delta, _layers[l].Stride, factor);
                continue;
            }
            // 0 times NaN would still be NaN.
            new Span<float>(delta, _layers[l].Stride).Clear();
            new Span<float>(memory.Input(l).From(row).At, _layers[l].In).Clear();
        }
    }
}
