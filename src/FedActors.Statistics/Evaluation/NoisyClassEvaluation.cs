//  A test with noise for classes
//      Counts patients by their class and by the most probable class. Chance is the accuracy of a model that names
//      each class as often, but at random.
//  Source:   Cohen, Educ. Psychol. Meas. 1960;20:37. The errors follow from the delta method.

using FedActors.Core.Results;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.Evaluation;

/// <param name="heldOut">The noisy count of the held-out patients.</param>
internal sealed class NoisyClassEvaluation(double heldOut, int classes) : NoisyEvaluation
{
    public override int Length => classes * classes;

    public override double Patients => heldOut;

    public override double PatientsPerNoise => 20 * classes;

    protected override void Add(Predictions rows, int row, Span<double> vector) =>
        vector[(int)rows.Truth.Labels[row] * classes + rows.FindMostProbable(row)] += 1;

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var patients = totals.Sum();
        var observed = new double[classes];
        var predicted = new double[classes];
        var accuracy = 0.0;
        foreach (var (cell, count) in totals.Index())
        {
            var (truth, answer) = Math.DivRem(cell, classes);
            observed[truth] += count / patients;
            predicted[answer] += count / patients;
            accuracy += CountHit(truth, answer) * count / patients;
        }
        var chance = observed.Zip(predicted, (one, other) => one * other).Sum();

        var error = MeasureError(totals, noise, (truth, answer) => CountHit(truth, answer) - accuracy);
        result = result.WithMetrics(new EvaluatedMetrics
        {
            N = (long)Math.Round(patients),
            Accuracy = ToShare(accuracy),
            AccuracyInterval = ToShares(Interval.Around(accuracy, error)),
        }, MetricCells.None).Explain(
            "The accuracy comes from one table of true and predicted classes with noise. Its interval includes "
            + "the noise.");

        var errorOfGain = MeasureError(totals, noise,
            (truth, answer) => CountHit(truth, answer) - predicted[truth] - observed[answer] - accuracy + 2 * chance);
        if (!(Interval.Around(accuracy - chance, errorOfGain).Low > 0))
            result = WarnOfChance(result, $"its accuracy is {ToShare(accuracy):P0}, and guessing has {chance:P0}");
        return WarnOfOneClass(result, (1 - predicted.Max()) * patients, noise * Math.Sqrt(Length - classes));
    }

    private static double CountHit(int truth, int answer) => truth == answer ? 1 : 0;

    // influence: how much one more patient in a cell moves the figure, times the number of patients.
    private double MeasureError(double[] totals, double noise, Func<int, int, double> influence)
    {
        var variance = 0.0;
        foreach (var (cell, count) in totals.Index())
        {
            var change = influence(cell / classes, cell % classes);
            variance += (Math.Max(0, count) + noise * noise) * change * change;
        }
        return Math.Sqrt(variance) / totals.Sum();
    }
}
