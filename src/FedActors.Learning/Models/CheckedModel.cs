using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>The base of all models. It checks the arguments, so that a model only has to compute.</summary>
public abstract class CheckedModel : IModel
{
    // The scores of a row can lie on the stack.
    private const int MostClasses = 1_000;

    private protected CheckedModel(int features, ModelLayout layout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(features, 1);
        if (layout is { Outcome: OutcomeKind.Class, Outputs: < 2 or > MostClasses })
            throw new ArgumentException(
                $"The number of classes must be 2 to {MostClasses}, not {layout.Outputs}.", nameof(layout));
        Features = features;
        Layout = layout;
        Output = new OutputLayer(layout.Outcome);
    }

    /// <inheritdoc />
    public ModelLayout Layout { get; }

    /// <inheritdoc />
    public abstract string Formula { get; }

    internal int Features { get; }

    private protected OutputLayer Output { get; }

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
        Answer(parameters, patients, answers);
    }

    /// <summary>Returns the mean loss. Overwrites the gradient, unless its buffer is empty.</summary>
    private protected abstract double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient);

    /// <summary>Like <see cref="Predict"/>, after the lengths were checked.</summary>
    private protected abstract void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers);

    private protected static void CheckLength(int actual, int expected, string name)
    {
        if (actual != expected)
            throw new ArgumentException($"{name} has {actual} entries, but the model needs {expected}.", name);
    }

    private protected void CheckBatch(ReadOnlySpan<double> parameters, PatientBatch batch)
    {
        CheckTable(parameters, batch.Patients);
        if (batch.Count == 0)
            throw new ArgumentException("A batch without patients has no loss.", nameof(batch));
    }

    private protected void CheckTable(ReadOnlySpan<double> parameters, PatientTable patients)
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
