using System.Buffers;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Models;

/// <summary>The base of all models. It checks the arguments, so that a model only has to compute its rows.</summary>
internal abstract class ModelBase : IModel
{
    private const int MaxClasses = 1_000;

    private protected ModelBase(int features, ModelLayout layout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(features, 1);
        if (layout is { Outcome: OutcomeKind.Class, Outputs: < 2 or > MaxClasses })
            throw new ArgumentException(
                $"The number of classes must be 2 to {MaxClasses}, not {layout.Outputs}.", nameof(layout));
        Features = features;
        Layout = layout;
        Output = new OutputLayer(layout.Outcome);
    }

    /// <inheritdoc />
    public ModelLayout Layout { get; }

    /// <inheritdoc />
    public abstract string Formula { get; }

    /// <inheritdoc />
    public abstract int ScratchLength { get; }

    internal int Features { get; }

    private protected OutputLayer Output { get; }

    /// <summary>The most rows that <see cref="Forward"/> and <see cref="Backward"/> take, one after the other. Their
    /// scratch is as many times as long.</summary>
    private protected virtual int RowsAtOnce => 1;

    /// <inheritdoc />
    public abstract string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs);

    /// <inheritdoc />
    public double Loss(ReadOnlySpan<double> parameters, PatientBatch batch)
    {
        CheckBatch(parameters, batch);
        return Pass(parameters, batch, default);
    }

    /// <inheritdoc />
    public double LossAndGradient(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        CheckLength(gradient.Length, Layout.Length, nameof(gradient));
        CheckBatch(parameters, batch);
        return Pass(parameters, batch, gradient);
    }

    /// <inheritdoc />
    public void Predict(ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        CheckLength(parameters.Length, Layout.Length, nameof(parameters));
        CheckLength(patients.Features, Features, nameof(patients));
        CheckLength(answers.Length, patients.Rows * Layout.Outputs, nameof(answers));
        var scratch = new double[ScratchLength];
        for (var row = 0; row < patients.Rows; row++)
            PredictRow(parameters, patients.Row(row), scratch).CopyTo(answers[(row * Layout.Outputs)..]);
    }

    /// <inheritdoc />
    public Span<double> PredictRow(ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch)
    {
        Forward(parameters, inputs, scratch);
        var scores = scratch[^Layout.Outputs..];
        Output.Predict(scores);
        return scores;
    }

    /// <inheritdoc />
    public double AddGradient(
        ReadOnlySpan<double> parameters, PatientRow row, Span<double> gradient, Span<double> scratch)
    {
        Forward(parameters, row.Terms, scratch);
        var residuals = scratch[^Layout.Outputs..];
        var loss = Output.Differentiate(residuals, row.Outcome);
        foreach (ref var residual in residuals)
            residual = Subnormals.Flush(row.Weight * residual);
        if (!gradient.IsEmpty)
            Backward(parameters, row.Terms, scratch, gradient);
        return loss;
    }

    /// <summary>Writes the scores of the rows to the end of the scratch.</summary>
    private protected abstract void Forward(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch);

    /// <summary>Adds to the gradient. The loss's derivatives have replaced the scores of <see cref="Forward"/>.
    /// </summary>
    private protected abstract void Backward(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch, Span<double> gradient);

    // Returns the mean loss. Overwrites the gradient, unless its buffer is empty.
    private double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        gradient.Clear();
        var rows = Math.Min(RowsAtOnce, batch.Count);
        var buffer = ArrayPool<double>.Shared.Rent(rows * (Features + ScratchLength));
        var loss = 0.0;
        for (var first = 0; first < batch.Count; first += rows)
            AddRows(parameters, batch.Slice(first, Math.Min(rows, batch.Count - first)), gradient, buffer, ref loss);
        ArrayPool<double>.Shared.Return(buffer);
        TensorPrimitives.Multiply(gradient, 1.0 / batch.Count, gradient);
        return loss / batch.Count;
    }

    private void AddRows(
        ReadOnlySpan<double> parameters, PatientBatch rows, Span<double> gradient, Span<double> buffer, ref double loss)
    {
        var inputs = rows.ReadInputs(buffer);
        var scratch = buffer.Slice(inputs.Length, rows.Count * ScratchLength);
        Forward(parameters, inputs, scratch);
        var residuals = scratch[^(rows.Count * Layout.Outputs)..];
        for (var i = 0; i < rows.Count; i++)
            loss += Output.Differentiate(
                residuals.Slice(i * Layout.Outputs, Layout.Outputs), rows.Patients.Labels[rows.RowAt(i)]);
        Subnormals.Flush(residuals);
        if (!gradient.IsEmpty)
            Backward(parameters, inputs, scratch, gradient);
    }

    private static void CheckLength(int actual, int expected, string name)
    {
        if (actual != expected)
            throw new ArgumentException($"{name} has {actual} entries, but the model needs {expected}.", name);
    }

    private void CheckBatch(ReadOnlySpan<double> parameters, PatientBatch batch)
    {
        CheckTable(parameters, batch.Patients);
        if (batch.Count == 0)
            throw new ArgumentException("A batch without patients has no loss.", nameof(batch));
    }

    private void CheckTable(ReadOnlySpan<double> parameters, PatientTable patients)
    {
        CheckLength(parameters.Length, Layout.Length, nameof(parameters));
        CheckLength(patients.Features, Features, nameof(patients));
        if (patients.Outcomes.Kind != Layout.Outcome)
            throw new ArgumentException(
                $"A model of {Layout.Outcome} outcomes cannot use {patients.Outcomes.Kind} outcomes.",
                nameof(patients));
        if (Layout.Outcome == OutcomeKind.Class)
            CheckLength(patients.Outcomes.Classes, Layout.Outputs, "classes");
    }
}
