using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Statistics.Evaluation.Comparison;
using FedActors.Statistics.Evaluation.NoisyRanks;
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
    /// <summary>Evaluates the second prediction at the end of the vector; null if the job ranks only one.</summary>
    public NoisyEvaluation? Second { get; init; }

    public double SecondWeight { get; init; }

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
        Second?.Add(prediction[1..], row.Outcome, row.Weight * SecondWeight, vector[start..]);
    }
}

/// <summary>Counts the patients in the cells of each scale. A row adds its weight, divided by the root of the number
/// of scales, to one cell of each. So its vector is as long as its weight.</summary>
/// <param name="Scales">One for each value of a prediction.</param>
/// <param name="CountsSeveralRows">Whether the vector ends with the counts of <see cref="NoisyPatientAuroc"/>.</param>
internal sealed record QuantileQuery(IRowPredictor Predictor, ImmutableArray<RankScale> Scales, bool CountsSeveralRows)
    : IPatientQuery
{
    public int ScratchLength => Predictor.ScratchLength;

    public void Write(PatientRows patient, Span<double> vector)
    {
        var mean = new PatientMean();
        foreach (var row in patient)
        {
            var values = Predictor.Predict(row, patient.Scratch);
            for (var k = 0; k < Scales.Length; k++)
                vector[k * RankScale.Cells + Scales[k].FindCell(values[k])] += row.Weight / Math.Sqrt(Scales.Length);
            mean.Add(row, values[0]);
        }
        if (CountsSeveralRows)
            NoisyPatientAuroc.Count(mean, vector);
    }
}

/// <summary>What a patient adds to the comparison of two predictions.</summary>
internal sealed record DifferenceQuery(IRowPredictor Predictor, NoisyComparison Comparison) : IPatientQuery
{
    public int ScratchLength => Predictor.ScratchLength;

    public void Write(PatientRows patient, Span<double> vector)
    {
        foreach (var row in patient)
            Comparison.Add(Predictor.Predict(row, patient.Scratch), row.Outcome, row.Weight, vector);
    }
}

/// <summary>What a patient adds to the sum that refines an AUROC or a C-index. A row adds its weight times a number
/// from -1 to 1, whose unit follows from earlier noisy sums. So its vector is at most as long as its weight.</summary>
internal sealed record InfluenceQuery(IRowPredictor Predictor, NoisyConcordance Concordance) : IPatientQuery
{
    public int ScratchLength => Predictor.ScratchLength;

    public void Write(PatientRows patient, Span<double> vector)
    {
        foreach (var row in patient)
        {
            var influence = Concordance.GetInfluence(Predictor.Predict(row, patient.Scratch), row.Outcome);
            vector[0] += row.Weight * influence / Concordance.LargestInfluence;
        }
    }
}

/// <summary>A prediction of one number, followed by some values of its row.</summary>
/// <param name="First">The place of the first of these values.</param>
internal sealed record ExtendedPrediction(IRowPredictor Inner, int First, int Count) : IRowPredictor
{
    public int ScratchLength => Inner.ScratchLength + 1 + Count;

    public ReadOnlySpan<double> Predict(PatientRow row, Span<double> scratch)
    {
        var values = scratch[Inner.ScratchLength..];
        values[0] = Inner.Predict(row, scratch[..Inner.ScratchLength])[0];
        row.Values.Slice(First, Count).CopyTo(values[1..]);
        return values;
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
