//  Multi-class evaluation with differential privacy
//      Counts patients by their class and by the most probable class. Chance is the accuracy of a model that names
//      each class as often, but at random. Each class also has a histogram against the others, and the sum of its
//      errors.
//  Weights:  a class has fewer patients than all others together, so its own cells get the most weight.
//  Source:   Cohen, Educ. Psychol. Meas. 1960;20:37. The errors follow from the delta method.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>Evaluates a multi-class model. The summed vector holds the confusion matrix, the summed residual of each
/// class, and a risk histogram for each class.</summary>
internal sealed class NoisyClassEvaluation : NoisyEvaluation
{
    // The squares of a row's weights add up to at most 1. Its errors have a length of at most the root of 2.
    private const double TableWeight = 0.41;
    private const double ErrorWeight = 0.2;
    private const double TrueClassWeight = 0.67;
    private const double SquaresOfOthers = 0.3;

    private readonly ImmutableArray<string> _names;
    private readonly ImmutableArray<NoisyRiskHistogram> _histograms;

    // Where the histogram of each class begins, and where the last one ends.
    private readonly ImmutableArray<int> _starts;

    public NoisyClassEvaluation(NoisyOutcome outcome, ImmutableArray<string> names)
    {
        _names = names;
        Patients = outcome.Patients.Sum();
        var histograms = outcome.Patients.Select(
            classPatients => new NoisyRiskHistogram(
                Patients - classPatients, classPatients, outcome.Noise / TrueClassWeight));
        _histograms = [.. histograms];
        _starts = [ErrorsOffset + Classes];
        foreach (var histogram in _histograms)
            _starts = _starts.Add(_starts[^1] + histogram.Cells);
    }

    public override int Length => _starts[^1];

    public override double Patients { get; }

    public override double PatientsPerNoise => 20 * Classes;

    private int Classes => _names.Length;

    private int ErrorsOffset => Classes * Classes;

    private double OthersWeight => Math.Sqrt(SquaresOfOthers / Math.Max(1, Classes - 1));

    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        var truth = (int)outcome;
        vector[truth * Classes + Predictions.FindMostProbable(prediction)] += weight * TableWeight;
        for (var k = 0; k < Classes; k++)
        {
            var risk = prediction[k];
            vector[ErrorsOffset + k] += weight * ErrorWeight * (risk - Indicator(truth, k));
            var cell = _starts[k] + _histograms[k].FindCell(risk, isPositive: k == truth);
            vector[cell] += weight * (k == truth ? TrueClassWeight : OthersWeight);
        }
    }

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var table = ReadTable(totals, noise);
        var macro = NoisyAuroc.Average([.. _names.Select((_, k) => EstimateAuroc(totals, noise, k))]);
        var metrics = new EvaluatedMetrics
        {
            N = (long)Math.Round(table.Patients),
            Accuracy = ClampProportion(table.Accuracy),
            AccuracyInterval = table.Interval,
        };
        if (macro.ExceedsNoise)
            metrics = metrics with { MacroAuroc = macro.Value, MacroAurocInterval = macro.Interval };
        result = result.WithMetrics(metrics).Explain(
            "The accuracy comes from a noisy table of true and predicted classes, and each class's AUROC from a noisy "
            + "histogram. Patients in the same bin count as tied, which lowers the AUROC. The intervals account for "
            + "the noise.");
        if (!macro.ExceedsNoise)
            result = result.Explain("There is no macro AUROC, because a class has too few patients for the noise.");

        var chanceAccuracy = table.Observed.Zip(table.Predicted, (number, other) => number * other).Sum();
        var gainStandardError = table.ComputeStandardError((truth, predictedClass) =>
            Indicator(truth, predictedClass) - table.Predicted[truth] - table.Observed[predictedClass] - table.Accuracy
                + 2 * chanceAccuracy);
        var ranksWell = macro is { ExceedsNoise: true, Interval.Low: > 0.5 };
        if (!ranksWell && !(Interval.Wald(table.Accuracy - chanceAccuracy, gainStandardError).Low > 0))
            result =
                WarnOfChance(result,
                    Invariant($"its accuracy is {metrics.Accuracy:0%}, compared with {chanceAccuracy:0%} for ")
                        + "guessing");
        result = WarnOfOneClass(
            result, (1 - table.Predicted.Max()) * table.Patients, table.Noise * Math.Sqrt(ErrorsOffset - Classes));
        return WarnOfBias(result, totals, noise, table);
    }

    public override IEnumerable<PerformanceRow> Summarise(PerformanceRow group, double[] totals, double noise)
    {
        var table = ReadTable(totals, noise);
        if (!ExceedsNoise(table.Patients, table.Noise * Classes))
            return _names.Select(name => group with { Class = name }).Prepend(group);
        NoisyAuroc[] aurocs = [.. _names.Select((_, k) => EstimateAuroc(totals, noise, k))];
        var summaryRow = group with
        {
            Patients = PublishedCount.Unrounded(Math.Round(table.Patients)),
            Accuracy = ClampProportion(table.Accuracy),
            AccuracyLow = table.Interval.Low,
            AccuracyHigh = table.Interval.High,
        };
        double[] counts = [.. _names.Select((_, k) => ReadCells(totals, k)[_histograms[k].Bins..].Sum())];
        return _names.Select(SummariseClass).Prepend(AddAuroc(summaryRow, NoisyAuroc.Average(aurocs)));

        PerformanceRow SummariseClass(string name, int k)
        {
            var row = group with { Class = name };
            if (!aurocs[k].ExceedsNoise)
                return row;
            // All shares have one denominator, so that they add up to 1 in spite of the noise.
            var counted = Math.Max(1, counts.Sum());
            return AddAuroc(row, aurocs[k]) with
            {
                Patients = PublishedCount.Unrounded(Math.Round(counts[k])),
                ObservedRisk = ClampProportion(counts[k] / counted),
                PredictedRisk = ClampProportion((counts[k] + ReadErrors(totals, k)) / counted),
            };
        }
    }

    private static double Indicator(int truth, int predictedClass) => truth == predictedClass ? 1 : 0;

    private JobResult WarnOfBias(JobResult result, double[] totals, double noise, NoisyConfusion table)
    {
        var noiseOfRisk = noise / ErrorWeight / table.Patients;
        foreach (var (k, name) in _names.Index())
        {
            var observed = ClampProportion(table.Observed[k]);
            var predicted = ClampProportion(observed + ReadErrors(totals, k) / table.Patients);
            var risks = new EvaluatedMetrics { PredictedRisk = predicted, ObservedRisk = observed };
            result = MetricWarnings.WarnOfBias(result, risks, table.Patients, noiseOfRisk, $" of '{name}'");
        }
        return result;
    }

    // The true errors of all classes add up to 0, so their mean is only noise.
    private double ReadErrors(double[] totals, int k)
    {
        var errors = totals[ErrorsOffset..(ErrorsOffset + Classes)];
        return (errors[k] - errors.Average()) / ErrorWeight;
    }

    private NoisyConfusion ReadTable(double[] totals, double noise) =>
        new(Array.ConvertAll(totals[..ErrorsOffset], total => total / TableWeight), Classes, noise / TableWeight);

    private double[] ReadCells(double[] totals, int k) =>
    [
        .. totals[_starts[k].._starts[k + 1]]
            .Select((total, cell) => total / (cell < _histograms[k].Bins ? OthersWeight : TrueClassWeight)),
    ];

    private NoisyAuroc EstimateAuroc(double[] totals, double noise, int k) =>
        _histograms[k].EstimateAuroc(ReadCells(totals, k), noise / OthersWeight, noise / TrueClassWeight);

    /// <summary>The noisy counts of patients by true and by predicted class.</summary>
    private sealed class NoisyConfusion
    {
        private readonly double[] _cells;

        public NoisyConfusion(double[] cells, int classes, double noise)
        {
            _cells = cells;
            Noise = noise;
            Patients = cells.Sum();
            Observed = new double[classes];
            Predicted = new double[classes];
            foreach (var (cell, count) in cells.Index())
            {
                var (truth, predictedClass) = Math.DivRem(cell, classes);
                Observed[truth] += count / Patients;
                Predicted[predictedClass] += count / Patients;
                Accuracy += Indicator(truth, predictedClass) * count / Patients;
            }
        }

        /// <summary>The standard deviation of each count.</summary>
        public double Noise { get; }

        public double Patients { get; }

        /// <summary>The share of each true class.</summary>
        public double[] Observed { get; }

        /// <summary>The share of each predicted class.</summary>
        public double[] Predicted { get; }

        public double Accuracy { get; }

        public Interval Interval => ClampProportionInterval(
            Interval.Wald(ClampProportion(Accuracy),
                ComputeStandardError((truth, predictedClass) => Indicator(truth, predictedClass) - Accuracy)));

        /// <param name="influence">How much one more patient in a cell changes the statistic, times the number of
        /// patients.
        /// </param>
        public double ComputeStandardError(Func<int, int, double> influence)
        {
            var variance = 0.0;
            foreach (var (cell, count) in _cells.Index())
            {
                var change = influence(cell / Observed.Length, cell % Observed.Length);
                variance += (Math.Max(0, count) + Noise * Noise) * change * change;
            }
            return Math.Sqrt(variance) / Patients;
        }
    }
}
