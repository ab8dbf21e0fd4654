//  A test with differential privacy for a mask
//      Each of the K classes has four numbers. A patient who has the class adds their Dice d to the first, and 1 - d to
//      the second. Any other patient adds 1 to the third if they have a false finding, and otherwise to the fourth. The
//      four have a length of at most 1, and all are divided by sqrt(K). Each pair adds up to its number of patients.
//  Interval: numbers from 0 to 1 vary at most as much as a proportion with the same mean, so Wilson's interval covers
//            the sampling. The delta method gives the noise, and the two distances to each limit add in squares.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <param name="classes">The names of the mask's classes.</param>
/// <param name="heldOut">The noisy count of the held-out patients.</param>
internal sealed class NoisyDiceEvaluation(ImmutableArray<string> classes, double heldOut) : NoisyEvaluation
{
    private const int ClassLength = 4;

    private readonly ImmutableArray<string> _classes = classes;
    private readonly double _classWeight = 1 / Math.Sqrt(classes.Length);

    public override int Length => ClassLength * _classes.Length;

    public override double Patients { get; } = heldOut;

    public override double PatientsPerNoise => 12 / _classWeight;

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var metrics = Estimate(totals, noise);
        result = MaskMetrics.Publish(metrics, "A class needs enough patients to outweigh the noise.", result)
            .Explain("These figures come from a noisy sum, and their intervals account for the noise.");
        return metrics.Own[0].Low <= 0 ? WarnOfChance(result, "its Dice may be 0") : result;
    }

    public override IEnumerable<PerformanceRow> Summarise(PerformanceRow group, double[] totals, double noise)
    {
        var metrics = Estimate(totals, noise);
        if (ExceedsNoise(metrics.N, Math.Sqrt(ClassLength) * noise))
            group = group with { Patients = PublishedCount.Unrounded(metrics.N) };
        return MaskMetrics.Tabulate(group, metrics);
    }

    /// <param name="prediction">Two numbers for each class: 1 if the patient has it and otherwise 0, and then their
    /// Dice or whether they have a false finding.</param>
    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        for (var k = 0; k < _classes.Length; k++)
        {
            var withClass = weight * _classWeight * prediction[2 * k];
            var withoutClass = weight * _classWeight - withClass;
            var score = prediction[2 * k + 1];
            var cells = vector.Slice(ClassLength * k, ClassLength);
            cells[0] += withClass * score;
            cells[1] += withClass * (1 - score);
            cells[2] += withoutClass * score;
            cells[3] += withoutClass * (1 - score);
        }
    }

    private static CustomMetric EstimateMean(Metric metric, double[] pair, double noise)
    {
        var patients = pair.Sum();
        if (!ExceedsNoise(patients, Math.Sqrt(2) * noise))
            return CustomMetric.CreateUnknown(metric, patients: double.NaN);
        var mean = ClampProportion(pair[0] / patients);
        var noiseMargin = Interval.Z975 * noise * Math.Sqrt(mean * mean + (1 - mean) * (1 - mean)) / patients;
        var samplingInterval = Interval.Wilson(mean, patients);
        var low = mean - AddInSquares(noiseMargin, mean - samplingInterval.Low);
        var high = mean + AddInSquares(noiseMargin, samplingInterval.High - mean);
        return new CustomMetric(metric, mean, ClampProportion(low), ClampProportion(high), Math.Round(patients));

        static double AddInSquares(double first, double second) => Math.Sqrt(first * first + second * second);
    }

    private EvaluatedMetrics Estimate(double[] totals, double noise)
    {
        var counts = Array.ConvertAll(totals, total => total / _classWeight);
        var noiseOfCount = noise / _classWeight;
        var byClass = _classes.Zip(counts.Chunk(ClassLength), (name, cells) => new ClassMetrics(name,
            EstimateMean(Metric.Dice, cells[..2], noiseOfCount),
            EstimateMean(Metric.FalseFindings, cells[2..], noiseOfCount)));
        var patients = Math.Max(noise, counts.Sum() / _classes.Length);
        return MaskMetrics.Combine([.. byClass], Math.Round(patients));
    }
}
