using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Numerics;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Models;

/// <summary>A built-in model with fixed weights, for the rows of a private query.</summary>
internal sealed class RowModel : IRowPredictor
{
    private readonly IModel _model;
    private readonly ImmutableArray<double> _weights;

    /// <param name="weights">As long as the model's layout says.</param>
    public RowModel(ModelPlan model, ReadOnlySpan<double> weights)
    {
        _model = ModelCatalog.Create(model);
        var copy = weights.ToArray();
        Subnormals.Flush(copy);
        _weights = ImmutableCollectionsMarshal.AsImmutableArray(copy);
    }

    public int ScratchLength => _model.ScratchLength;

    public ReadOnlySpan<double> Predict(PatientRow row, Span<double> scratch)
    {
        var prediction = _model.PredictRow(_weights.AsSpan(), row.Terms, scratch);
        Subnormals.Flush(prediction);
        return prediction;
    }

    /// <inheritdoc cref="IModel.AddGradient"/>
    public double AddGradient(PatientRow row, Span<double> gradient, Span<double> scratch) =>
        _model.AddGradient(_weights.AsSpan(), row, gradient, scratch);
}

/// <summary>The gradient of a patient's loss.</summary>
/// <param name="AveragesRows">Whether their loss is the mean of their rows' losses, and not their sum.</param>
internal sealed record GradientQuery(RowModel Model, bool AveragesRows) : IPatientQuery
{
    public int ScratchLength => Model.ScratchLength;

    public void Write(PatientRows patient, Span<double> vector)
    {
        foreach (var row in patient)
        {
            var weight = AveragesRows ? row.Weight : Math.Sign(row.Weight);
            Model.AddGradient(row with { Weight = weight }, vector, patient.Scratch);
        }
    }
}
