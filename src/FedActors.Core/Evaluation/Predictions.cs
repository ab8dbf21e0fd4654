using System.Collections.Immutable;
using FedActors.Core.Jobs;

namespace FedActors.Core.Evaluation;

/// <summary>A model's predictions for some cases, with the true outcomes.</summary>
public sealed record Predictions
{
    /// <param name="answers">Case after case: the probability of label 1, that of each class or label, the expected
    /// number, or the log of the relative hazard.</param>
    /// <exception cref="ArgumentException">The number of answers does not fit the number of cases.</exception>
    public Predictions(ReadOnlyMemory<double> answers, Outcomes truth)
    {
        (Answers, Truth) = (answers, truth);
        if (answers.Length != truth.Rows * Outputs)
            throw new ArgumentException(
                $"{truth.Rows} cases need {truth.Rows * Outputs} answers, not {answers.Length}.", nameof(answers));
    }

    public ReadOnlyMemory<double> Answers { get; }

    public Outcomes Truth { get; }

    /// <summary>The patient of each case, numbered 0, 1, 2, ... in the order of the cases. Empty if each case is a
    /// patient.</summary>
    public ReadOnlyMemory<int> Patients { get; init; }

    /// <summary>The number of patients that the first <paramref name="cases"/> belong to.</summary>
    public int PatientsOf(int cases) => cases == 0 || Patients.IsEmpty ? cases : Patients.Span[cases - 1] + 1;

    /// <summary>Answers for each case.</summary>
    public int Outputs => Truth.Kind is OutcomeKind.Class or OutcomeKind.Labels ? Truth.Classes : 1;

    /// <summary>What a program measured itself: one entry for each metric that the job declares. Such a program need
    /// not send predictions, and there are no cases then.</summary>
    public ImmutableArray<MetricSums> Own { get; init; } = [];

    /// <summary>How a program's outcomes fit the target's column. Metrics always use the program's outcomes.</summary>
    public OutcomeMatch Match { get; init; }

    /// <summary>The names of the metrics that a program sent and that the job does not declare.</summary>
    public ImmutableArray<string> Undeclared { get; init; } = [];

    /// <summary>The predictions for the patients of all parts, one part after the other.</summary>
    /// <param name="parts">At least one, all of the same job.</param>
    public static Predictions Concat(IReadOnlyList<Predictions> parts)
    {
        var patients = new List<int>();
        foreach (var part in parts)
        {
            var before = patients.Count == 0 ? 0 : patients[^1] + 1;
            for (var cases = 1; cases <= part.Truth.Rows; cases++)
                patients.Add(before + part.PatientsOf(cases) - 1);
        }
        double[] answers = [.. parts.SelectMany(part => part.Answers.ToArray())];
        var metrics = parts.SelectMany(part => part.Own).GroupBy(sums => sums.Metric);
        return new Predictions(answers, Outcomes.Concat([.. parts.Select(part => part.Truth)]))
        {
            Patients = patients.ToArray(),
            Own = [.. metrics.Select(metric => metric.Aggregate((total, sums) => total.Add(sums)))],
            Match = parts.Max(part => part.Match),
            Undeclared = [.. parts.SelectMany(part => part.Undeclared).Distinct()],
        };
    }

    /// <summary>For several labels: the share of a case's labels that the model has right, at a threshold of one half.
    /// </summary>
    public double ShareRightLabels(int row)
    {
        var right = Enumerable.Range(0, Outputs).Count(k => IsSaid(k) == Truth.Has(row, k));
        return (double)right / Outputs;

        bool IsSaid(int label) => Answers.Span[row * Outputs + label] >= 0.5;
    }

    /// <summary>For several labels: the predictions of one of them.</summary>
    public Predictions SelectLabel(int k)
    {
        var rows = Enumerable.Range(0, Truth.Rows);
        double[] answers = [.. rows.Select(row => Answers.Span[row * Outputs + k])];
        double[] labels = [.. rows.Select(row => Truth.Has(row, k) ? 1.0 : 0)];
        return new Predictions(answers, Outcomes.Binary(labels)) { Patients = Patients };
    }

    /// <summary>The answers for the first <paramref name="cases"/>.</summary>
    public ReadOnlySpan<double> First(int cases) => Answers.Span[..(cases * Outputs)];
}

/// <summary>How the outcomes that a program sent compare with the target's column.</summary>
public enum OutcomeMatch
{
    /// <summary>They are equal, row by row.</summary>
    SameRows = 0,

    /// <summary>They are the same values in another order.</summary>
    OtherOrder = 1,

    OtherValues = 2,
}
