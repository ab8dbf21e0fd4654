using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Evaluation;

/// <summary>A model's predictions for some cases, with the true outcomes.</summary>
public sealed record Predictions
{
    /// <summary>The least probability of the truth in the log loss. So a wrong prediction costs at most 34.5 nats.
    /// </summary>
    public const double MinProbability = 1e-15;

    /// <param name="answers">Case after case: the probability of label 1, that of each class or label, the expected
    /// number, or the log of the relative hazard.</param>
    /// <exception cref="ArgumentException">The number of answers does not fit the number of cases.</exception>
    public Predictions(ReadOnlyMemory<double> answers, Outcomes truth)
    {
        Values = answers;
        Truth = truth;
        if (answers.Length != truth.Rows * Outputs)
            throw new ArgumentException(
                $"{truth.Rows} cases need {truth.Rows * Outputs} answers, not {answers.Length}.", nameof(answers));
    }

    public ReadOnlyMemory<double> Values { get; }

    public Outcomes Truth { get; }

    /// <summary>The patient of each case, numbered 0, 1, 2, ... in the order of the cases. Empty if each case is a
    /// patient.</summary>
    public ReadOnlyMemory<int> Patients { get; init; }

    /// <summary>The row of each case in the job's table at its hospital. A <see cref="Predictor"/> of a job that can
    /// have subgroups sets them. Unless <see cref="Match"/> says that the rows are the same, their order is unknown.
    /// </summary>
    public ReadOnlyMemory<int> TableRows { get; init; }

    /// <summary>The number of patients that the first <paramref name="cases"/> belong to.</summary>
    public int CountPatients(int cases) => cases == 0 || Patients.IsEmpty ? cases : Patients.Span[cases - 1] + 1;

    /// <summary>The number of predicted values for each case.</summary>
    public int Outputs => Truth.Kind is OutcomeKind.Class or OutcomeKind.Labels ? Truth.Classes : 1;

    /// <summary>The custom metrics that a script computed: one entry for each metric that the job declares. Such a
    /// script need not send predictions, and then there are no cases. A network's mask has the entries of
    /// <see cref="MaskMetrics.CreateSums"/>.</summary>
    public ImmutableArray<MetricSums> CustomMetricSums { get; init; } = [];

    /// <summary>For each entry of <see cref="CustomMetricSums"/>: the value of each patient. Empty if the script sent
    /// none.</summary>
    public ImmutableArray<double[]> CustomMetricValues { get; init; } = [];

    /// <summary>How a script's outcomes fit the target's column. Metrics always use the script's outcomes.</summary>
    public OutcomeMatch Match { get; init; }

    /// <summary>The names of the metrics that a script sent and that the job does not declare.</summary>
    public ImmutableArray<string> UndeclaredMetrics { get; init; } = [];

    /// <summary>The predictions for the patients of all parts, one part after the other.</summary>
    /// <param name="parts">At least one, all of the same job.</param>
    public static Predictions Concat(IReadOnlyList<Predictions> parts)
    {
        var patients = new List<int>();
        foreach (var part in parts)
        {
            var patientOffset = patients.Count == 0 ? 0 : patients[^1] + 1;
            for (var cases = 1; cases <= part.Truth.Rows; cases++)
                patients.Add(patientOffset + part.CountPatients(cases) - 1);
        }
        double[] answers = [.. parts.SelectMany(part => part.Values.ToArray())];
        var metrics = parts.SelectMany(part => part.CustomMetricSums).GroupBy(sums => (sums.Metric, sums.Class));
        return new Predictions(answers, Outcomes.Concat([.. parts.Select(part => part.Truth)]))
        {
            Patients = patients.ToArray(),
            CustomMetricSums = [.. metrics.Select(metric => metric.Aggregate((total, sums) => total.Add(sums)))],
            Match = parts.Max(part => part.Match),
            UndeclaredMetrics = [.. parts.SelectMany(part => part.UndeclaredMetrics).Distinct()],
        };
    }

    /// <summary>The log loss of a case whose true outcome got this probability, in nats.</summary>
    public static double ComputeLoss(double probability) => -Math.Log(Math.Max(probability, MinProbability));

    /// <summary>One of the <see cref="Outputs"/> of a case.</summary>
    public double GetValue(int row, int output) => Values.Span[row * Outputs + output];

    /// <summary>For probabilities: whether the event whose probability is this output has happened.</summary>
    public bool IsPositive(int row, int output) => Truth.HasLabel(row, Truth.Kind == OutcomeKind.Binary ? 1 : output);

    /// <summary>For classes: the first one with the highest probability.</summary>
    public int FindMostProbable(int row) => FindMostProbable(Values.Span.Slice(row * Outputs, Outputs));

    /// <summary>The first class with the highest of these probabilities.</summary>
    public static int FindMostProbable(ReadOnlySpan<double> probabilities) =>
        probabilities.IndexOf(TensorPrimitives.Max(probabilities));

    /// <summary>For probabilities: the log loss of a case. For several labels, it is their mean.</summary>
    public double ComputeRowLoss(int row)
    {
        if (Truth.Kind == OutcomeKind.Class)
            return ComputeLoss(GetValue(row, (int)Truth.Labels[row]));
        var sum = 0.0;
        for (var k = 0; k < Outputs; k++)
            sum += ComputeLoss(IsPositive(row, k) ? GetValue(row, k) : 1 - GetValue(row, k));
        return sum / Outputs;
    }

    /// <summary>For probabilities: 1 if the prediction is correct, else 0. For several labels, it is their
    /// mean.</summary>
    /// <param name="threshold">For yes or no: the probability from which a case counts as positive. Several labels
    /// use one half.</param>
    public double ComputeRowAccuracy(int row, double threshold)
    {
        if (Truth.Kind == OutcomeKind.Class)
            return FindMostProbable(row) == Truth.Labels[row] ? 1 : 0;
        var cutoff = Truth.Kind == OutcomeKind.Binary ? threshold : 0.5;
        var correct = 0.0;
        for (var k = 0; k < Outputs; k++)
        {
            var isPredictedPositive = GetValue(row, k) >= cutoff;
            correct += isPredictedPositive == IsPositive(row, k) ? 1 : 0;
        }
        return correct / Outputs;
    }

    /// <summary>Whether each patient has the same outcome in all their cases. False if a script's cases cannot be
    /// traced to patients.</summary>
    public bool HasOneOutcomePerPatient()
    {
        return Match == OutcomeMatch.SameRows && ListCasesByPatient().All(AreAlike);

        bool AreAlike(int[] cases) => Enumerable.Range(0, Outputs)
            .All(output => cases.All(row => IsPositive(row, output) == IsPositive(cases[0], output)));
    }

    /// <summary>One case for each patient, with their mean prediction and the outcome of their first case.</summary>
    public Predictions AveragePatients()
    {
        var patients = ListCasesByPatient().ToList();
        var outputs = Enumerable.Range(0, Outputs);
        double[] means = [.. patients.SelectMany(cases => outputs.Select(k => cases.Average(row => GetValue(row, k))))];
        return new Predictions(means, Truth.Select([.. patients.Select(cases => cases[0])]));
    }

    /// <summary>Some of the cases, without what a script has measured itself.</summary>
    /// <param name="cases">Ascending.</param>
    public Predictions Select(int[] cases)
    {
        var answers = new double[cases.Length * Outputs];
        var patients = new int[cases.Length];
        foreach (var (index, row) in cases.Index())
        {
            Values.Span.Slice(row * Outputs, Outputs).CopyTo(answers.AsSpan(index * Outputs));
            if (index == 0)
                continue;
            var isSamePatient = CountPatients(row + 1) == CountPatients(cases[index - 1] + 1);
            patients[index] = patients[index - 1] + (isSamePatient ? 0 : 1);
        }
        return new Predictions(answers, Truth.Select(cases)) { Patients = patients };
    }

    private IEnumerable<int[]> ListCasesByPatient() =>
        Enumerable.Range(0, Truth.Rows).GroupBy(row => CountPatients(row + 1), (_, cases) => cases.ToArray());
}

/// <summary>How the outcomes that a script sent compare with the target's column.</summary>
public enum OutcomeMatch
{
    /// <summary>They are equal, row by row.</summary>
    SameRows = 0,

    /// <summary>They are the same values in another order.</summary>
    OtherOrder = 1,

    OtherValues = 2,
}
