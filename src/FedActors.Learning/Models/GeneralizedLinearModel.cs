//  Generalised linear models
//      A score z = w·x + b for each patient, and a link that says what loss the score has. Parameters: w in the order
//      of the features, then b.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 4: gradient X^T r / n with residuals r =
//            dloss/dz. These kernels serve local steps. An exact fit uses GlmLikelihood.cs.
//  Speed:    with the library's dot product and a scalar link, a whole secure round takes 1.3 to 1.5 times as long
//            (160,000 patients, 30 inputs, 5 steps).
//  Repeats:  sums run over eight lanes in a fixed order with fused multiply-adds, so that a result has the same bits
//            with AVX2 as with AVX-512, and does not depend on threads.

using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using FedActors.Core.Numerics;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>Computes the loss from a score, for eight patients at a time.</summary>
public interface ILink
{
    /// <summary>The kind of outcome that the model learns.</summary>
    static abstract OutcomeKind Outcome { get; }

    /// <inheritdoc cref="IModel.Formula" />
    static abstract string Formula { get; }

    /// <summary>
    /// The score of a padding row with label 0. Its loss is 0, and its residual is negligible.
    /// </summary>
    static abstract double NoRow { get; }

    /// <summary>The prediction. Because the link is the canonical one of the loss, the residual is the prediction minus
    /// the label.</summary>
    static abstract Vector512<double> Answer(Vector512<double> scores);

    /// <summary>Adds <see cref="Answer"/> to an ONNX graph.</summary>
    static abstract string Export(OnnxGraph graph, string scores);

    /// <summary>The losses, and their derivatives by the score: the residuals.</summary>
    static abstract (Vector512<double> Loss, Vector512<double> Residual) LossAndResidual(
        Vector512<double> scores, Vector512<double> labels);
}

/// <summary>A model with a linear score and a link, for a fixed number of features.</summary>
/// <param name="features">At least 1.</param>
/// <exception cref="ArgumentOutOfRangeException">Fewer than 1 feature.</exception>
public abstract class GeneralizedLinearModel<TLink>(int features)
    : CheckedModel(features, ModelLayout.Linear([features], "bias", 1, TLink.Outcome)), IPerPatientModel
    where TLink : struct, ILink
{
    private const int Lanes = EightLanes.Count;

    // Rows per block: their features stay in the first-level cache between the forward and the backward pass.
    private const int Chunk = 64;

    /// <inheritdoc />
    public override string Formula => TLink.Formula;

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) =>
        TLink.Export(graph, graph.Linear(inputs, parameters, Features, outputs: 1));

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        Span<double> scores = stackalloc double[Chunk];
        for (var start = 0; start < patients.Rows; start += Chunk)
        {
            var count = Math.Min(Chunk, patients.Rows - start);
            Score(parameters, PatientBatch.All(patients), start, scores[..count]);
            for (var j = 0; j < Chunk; j += Lanes)
                TLink.Answer(Load(scores, j)).CopyTo(scores[j..]);
            scores[..count].CopyTo(answers[start..]);
        }
    }

    // One pass over the batch: scores, residuals, and the gradient if it has a buffer.
    [SkipLocalsInit]
    private protected override double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        gradient.Clear();
        Span<double> scores = stackalloc double[Chunk];
        Span<double> labels = stackalloc double[Chunk];
        var lossSum = Vector512<double>.Zero;
        var residualSum = Vector512<double>.Zero;
        for (var start = 0; start < batch.Count; start += Chunk)
        {
            var count = Math.Min(Chunk, batch.Count - start);
            var padded = (count + Lanes - 1) & -Lanes;
            scores[count..padded].Fill(TLink.NoRow);
            labels[count..padded].Clear();
            Label(batch, start, labels[..count]);
            Score(parameters, batch, start, scores[..count]);
            for (var j = 0; j < count; j += Lanes)
            {
                var (loss, residual) = TLink.LossAndResidual(Load(scores, j), Load(labels, j));
                lossSum += loss;
                residualSum += residual;
                residual.CopyTo(scores[j..]);
            }
            if (!gradient.IsEmpty)
                AddGradient(batch, start, scores[..count], gradient);
        }
        var each = 1.0 / batch.Count;
        if (!gradient.IsEmpty)
        {
            gradient[Features] = EightLanes.Total(residualSum);
            TensorPrimitives.Multiply(gradient, each, gradient);
        }
        return EightLanes.Total(lossSum) * each;
    }

    private static void Label(PatientBatch batch, int start, Span<double> labels)
    {
        var all = batch.Patients.Labels;
        for (var i = 0; i < labels.Length; i++)
            labels[i] = all[batch.RowAt(start + i)];
    }

    private void Score(ReadOnlySpan<double> parameters, PatientBatch batch, int start, Span<double> scores)
    {
        var bias = parameters[Features];
        if (Features < Lanes)
        {
            for (var i = 0; i < scores.Length; i++)
            {
                var row = Row(batch, start + i);
                var sum = bias;
                for (var k = 0; k < Features; k++)
                    sum = Math.FusedMultiplyAdd(parameters[k], row[k], sum);
                scores[i] = sum;
            }
            return;
        }
        ref var w = ref MemoryMarshal.GetReference(parameters);
        var whole = Features & -Lanes;
        var rest = (nuint)(Features - Lanes);
        var wRest = Vector512.LoadUnsafe(ref w, rest) & LastLanes(Features - whole);
        for (var i = 0; i < scores.Length; i++)
        {
            ref var x = ref MemoryMarshal.GetReference(Row(batch, start + i));
            var sum = wRest * Vector512.LoadUnsafe(ref x, rest);
            for (nuint k = 0; k < (nuint)whole; k += Lanes)
                sum = Vector512.FusedMultiplyAdd(Vector512.LoadUnsafe(ref w, k), Vector512.LoadUnsafe(ref x, k), sum);
            scores[i] = EightLanes.Total(sum) + bias;
        }
    }

    private void AddGradient(PatientBatch batch, int start, ReadOnlySpan<double> residuals, Span<double> gradient)
    {
        var weights = gradient[..Features];
        for (var i = 0; i < residuals.Length; i++)
            TensorPrimitives.FusedMultiplyAdd(Row(batch, start + i), residuals[i], weights, weights);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ReadOnlySpan<double> Row(PatientBatch batch, int index) =>
        batch.Patients.Values.Slice(batch.RowAt(index) * Features, Features);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<double> Load(ReadOnlySpan<double> from, int at) => Vector512.Create(from.Slice(at, Lanes));

    // The mask of the lanes that the last load of a row does not share with the blocks before it.
    private static Vector512<double> LastLanes(int count) => Vector512.GreaterThanOrEqual(
        Vector512.Create(0.0, 1, 2, 3, 4, 5, 6, 7), Vector512.Create((double)(Lanes - count)));
}
