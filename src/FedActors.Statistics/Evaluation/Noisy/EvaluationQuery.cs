using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>Applies a model or a score to one row of a private query. It is immutable, as the query is.</summary>
public interface IRowPredictor
{
    /// <inheritdoc cref="IPatientQuery.ScratchLength"/>
    int ScratchLength { get; }

    /// <summary>One case of <see cref="Predictions.Values"/>. It may lie in the scratch.</summary>
    ReadOnlySpan<double> Predict(PatientRow row, Span<double> scratch);
}

/// <summary>What a patient adds to a <see cref="PrivateEvaluation"/>.</summary>
/// <param name="Levels">The number of levels of each variable of the subgroups.</param>
public sealed record EvaluationQuery(
    IRowPredictor Predictor, NoisyEvaluation Overall, double OverallWeight, NoisyEvaluation ByLevel, double LevelWeight,
    ImmutableArray<int> Levels) : IPatientQuery
{
    public int ScratchLength => Predictor.ScratchLength;

    public void Write(PatientRows patient, Span<double> vector)
    {
        foreach (var row in patient)
            Add(row, patient.Scratch, vector);
    }

    private void Add(PatientRow row, Span<double> scratch, Span<double> vector)
    {
        var prediction = Predictor.Predict(row, scratch);
        Overall.Add(prediction, row.Outcome, row.Weight * OverallWeight, vector[..Overall.Length]);
        var start = Overall.Length;
        for (var k = 0; k < Levels.Length; k++)
        {
            var cells = vector.Slice(start + (int)row.Values[k] * ByLevel.Length, ByLevel.Length);
            ByLevel.Add(prediction, row.Outcome, row.Weight * LevelWeight, cells);
            start += Levels[k] * ByLevel.Length;
        }
    }
}

/// <summary>Counts the patients as <see cref="NoisyOutcome.Patients"/> does.</summary>
public sealed class OutcomeCount : IPatientQuery
{
    public void Write(PatientRows patient, Span<double> vector)
    {
        foreach (var row in patient)
            vector[vector.Length > 1 ? (int)row.Outcome : 0] += row.Weight;
    }
}

/// <summary>The last values of a row are its prediction.</summary>
/// <param name="Count">The number of these values.</param>
/// <param name="AreLogOdds">Whether they compare each further class with the first one.</param>
public sealed record GivenPrediction(int Count, bool AreLogOdds) : IRowPredictor
{
    public int ScratchLength => Count + 1;

    public ReadOnlySpan<double> Predict(PatientRow row, Span<double> scratch)
    {
        if (!AreLogOdds)
            return row.Values[^Count..];
        scratch[0] = 0;
        row.Values[^Count..].CopyTo(scratch[1..]);
        StableMath.Softmax(scratch);
        return scratch;
    }
}
