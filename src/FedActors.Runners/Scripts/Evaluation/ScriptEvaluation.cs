//  What a script reports about the model that it received
//      predictions and outcomes: one of each for each held-out row.
//      metrics: one value for each held-out patient.
//  NaN:      a prediction that is not finite takes its patient out of the test. If most patients have one, it fails.
//  Order:    metrics use the script's own pairs of prediction and outcome, so their order cannot change an AUROC. Only
//            an interval needs the patient of each row. So patients with several rows need the order of patients.csv.

using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Scripts.Evaluation;

/// <summary>Reads the evaluation that a script reports, and validates it against the job and the held-out
/// rows.</summary>
internal sealed class ScriptEvaluation(ScriptJob job, PatientRecords heldOut)
{
    // A script may compute in half precision.
    private const double ProbabilitySumTolerance = 0.02;

    // A script may read the target in binary32.
    private const double OutcomeTolerance = 1e-4;

    private readonly TargetPlan _target = job.Model.Design.Target;
    private readonly int _rows = heldOut.Rows.Length;
    private readonly int _outputs = Math.Max(1, job.Model.Classes.Length);

    private double TargetScale => _target.Scale ?? 1;

    private OutcomeKind Outcome => job.Model.Outcome;

    /// <param name="predictions">Null if the script sent none.</param>
    /// <param name="metrics">Null if the script sent none.</param>
    /// <exception cref="FormatException">A file does not fit the job or the patients.</exception>
    public Predictions Read(Stream? predictions, Stream? metrics)
    {
        var pairs = ReadTensors(predictions, 2L * _rows * _outputs, "predictions and outcomes");
        var sent = ReadTensors(metrics, 4L * Metric.MaxDeclared * (_rows + 1), "values of metrics");
        var allPredictions = ReadPairs(pairs);
        var excludedPatients = FindPatientsWithoutPrediction(allPredictions);
        var values = job.Metrics.Select(item => ListValues(item, sent.GetValueOrDefault(item.Name), excludedPatients))
            .ToList();
        return ExcludePatients(excludedPatients, allPredictions) with
        {
            CustomMetricSums = [.. job.Metrics.Zip(values, SumMetric)],
            CustomMetricValues = [.. values],
            UndeclaredMetrics = [.. sent.Keys.Except(job.Metrics.Select(metric => metric.Name))],
        };
    }

    private HashSet<int> FindPatientsWithoutPrediction(Predictions allPredictions)
    {
        var nonFinite = allPredictions.Values.ToArray().Index().Where(prediction => !double.IsFinite(prediction.Item));
        var excludedPatients =
            nonFinite.Select(prediction => heldOut.Patients[prediction.Index / allPredictions.Outputs]).ToHashSet();
        if (excludedPatients.Count > 1 && 2 * excludedPatients.Count > heldOut.Count)
            throw new FormatException("Most patients have a prediction that is not finite.");
        return excludedPatients;
    }

    private Predictions ExcludePatients(HashSet<int> excludedPatients, Predictions allPredictions)
    {
        if (excludedPatients.Count == 0)
            return allPredictions;
        int[] keptRows =
            [.. Enumerable.Range(0, _rows).Where(row => !excludedPatients.Contains(heldOut.Patients[row]))];
        var rows = Array.ConvertAll(keptRows, row => heldOut.Rows[row]);
        return allPredictions.Select(keptRows) with { TableRows = rows, Match = allPredictions.Match };
    }

    private double[] ListValues(Metric metric, double[]? sent, HashSet<int> excludedPatients)
    {
        if (sent is not null && sent.Length != heldOut.Count)
            throw new FormatException(
                Invariant($"The metric '{metric.Name}' has {sent.Length:#,0} values, but there are ")
                + Invariant(
                    $"{heldOut.Count:#,0} held-out patients, in {_rows:#,0} rows. Send one value for each patient."));
        return [.. (sent ?? []).Where((_, patient) => !excludedPatients.Contains(patient))];
    }

    private Dictionary<string, double[]> ReadTensors(Stream? file, long maxNumbers, string content)
    {
        if (file is null)
            return [];
        var layout = Safetensors.Open(file).Layout;
        if (layout.Length > maxNumbers)
            throw new FormatException(
                Invariant($"There are {layout.Length:#,0} {content}, but only {_rows:#,0} rows have held_out = 1."));
        if (layout.Element != ElementType.Float64)
            throw new FormatException($"The {content} are not of the type F64.");
        var numbers = new double[layout.Length];
        Safetensors.Read(file, layout, MemoryMarshal.AsBytes(numbers.AsSpan()));
        return layout.Tensors.ToDictionary(
            tensor => tensor.Name, tensor => numbers[tensor.Offset..(tensor.Offset + tensor.Length)]);
    }

    private MetricSums SumMetric(Metric metric, double[] values) =>
        values.Length == 0 ? new MetricSums(metric, heldOut.Count) : MetricSums.FromValues(metric, values);

    private Predictions ReadPairs(Dictionary<string, double[]> pairs)
    {
        var predicted = pairs.GetValueOrDefault("predictions") ?? [];
        var outcomes = pairs.GetValueOrDefault("outcomes") ?? [];
        if (Outcome == OutcomeKind.Nothing && predicted.Length > 0)
            throw new FormatException("There are predictions, but the job has no target. Specify one, or send "
                + "metrics.");
        try
        {
            var truth = CreateOutcomes(outcomes);
            if (truth.Rows != _rows && pairs.Count > 0)
                throw new FormatException(
                    Invariant($"There are {truth.Rows:#,0} predictions, but {_rows:#,0} rows have held_out = 1."));
            return new Predictions(NormalizePredictions(predicted, truth.Rows), truth)
            {
                Patients = heldOut.Patients,
                TableRows = heldOut.Rows,
                Match = CompareWithHeldOutOutcomes(truth),
            };
        }
        catch (ArgumentException e)
        {
            throw new FormatException(e.Message);
        }
    }

    private Outcomes CreateOutcomes(double[] outcomes) => Outcome switch
    {
        OutcomeKind.Binary => Outcomes.Binary(outcomes),
        OutcomeKind.Class => Outcomes.Class(outcomes, _outputs),
        OutcomeKind.Labels => Outcomes.SeveralLabels(outcomes, _outputs),
        OutcomeKind.Real => Outcomes.Real(Standardize(outcomes), TargetScale),
        _ => Outcomes.None(0),
    };

    private double[] NormalizePredictions(double[] predicted, int rows)
    {
        predicted = Array.ConvertAll(predicted, prediction => double.IsFinite(prediction) ? prediction : double.NaN);
        if (Outcome == OutcomeKind.Real)
            return Standardize(predicted);
        if (Outcome == OutcomeKind.Class && predicted.Length == rows)
            predicted = [.. predicted.SelectMany(ToClassProbabilities)];
        if (predicted.Any(prediction => prediction is < 0 or > 1))
            throw new FormatException(
                "A prediction is not a probability between 0 and 1. Does the script need a sigmoid or a softmax?");
        if (Outcome == OutcomeKind.Class
            && predicted.Chunk(_outputs).Any(row => Math.Abs(row.Sum() - 1) > ProbabilitySumTolerance))
            throw new FormatException("The probabilities of a row's classes do not add up to 1.");
        return predicted;
    }

    // Expands a single number to class probabilities. With two classes, the number is the probability of the second.
    // With more, it is the index of the predicted class.
    private IEnumerable<double> ToClassProbabilities(double prediction)
    {
        if (_outputs == 2)
            return [1 - prediction, prediction];
        return double.IsNaN(prediction)
            ? Enumerable.Repeat(prediction, _outputs)
            : Enumerable.Range(0, _outputs).Select(k => k == prediction ? 1.0 : 0);
    }

    private double[] Standardize(double[] numbers) =>
        Array.ConvertAll(numbers, number => (number - (_target.Centre ?? 0)) / TargetScale);

    private OutcomeMatch CompareWithHeldOutOutcomes(Outcomes sent)
    {
        if (sent.Rows == 0)
            return OutcomeMatch.SameRows;
        var expected = _target.ReadOutcomes(heldOut, "job.target").Labels.ToArray();
        var reported = sent.Labels.ToArray();
        if (AreEqual(expected, reported))
            return OutcomeMatch.SameRows;
        if (heldOut.HasSeveralRows)
            throw new FormatException("The outcomes do not match the held-out rows in the order of patients.csv. "
                + "Patients with several rows need this order, so do not shuffle the held-out rows.");
        return AreEqual(expected.Order(), reported.Order()) ? OutcomeMatch.OtherOrder : OutcomeMatch.OtherValues;
    }

    private static bool AreEqual(IEnumerable<double> expected, IEnumerable<double> reported) =>
        expected.Zip(reported, (number, other) => Math.Abs(number - other) <= OutcomeTolerance).All(isEqual => isEqual);
}
