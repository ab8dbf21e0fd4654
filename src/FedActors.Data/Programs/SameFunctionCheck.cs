//  Whether a script trains the function that it predicts with
//      Let f(w) be a patient's predictions. If her loss is L(f(w), outcome) plus any penalty, then the gradients for
//      two outcomes differ by d, a linear combination of the gradients of f. So along any direction v, the product d.v
//      is the same combination of the changes of f. The node measures these changes by central differences, along
//      random directions, and fits the combination by least squares.
//  Finds:    in any framework, a layer or a step of preparation that only one of the two functions has.
//  Limits:   it gives no verdict on a patient whose gradient is random (augmentation), or whose predictions do not
//            change smoothly (classes, 16-bit numbers). It finds no shift or scale of the last layer's output.

using System.Numerics.Tensors;
using FedActors.Protocol.Numerics;

namespace FedActors.Data.Programs;

/// <summary>Compares a script's gradients with the slopes of its predictions, for the plain made-up patients.</summary>
/// <param name="patients">See <see cref="MadeUpPatients"/>.</param>
/// <param name="gradients">Asks for gradients, at the weights of the test.</param>
internal sealed class SameFunctionCheck(PatientStream stream, SinglePatient[] patients, PatientQuestion gradients)
{
    // Each weight moves by at most this much.
    private const double Step = 2e-4;

    // The directions beyond one for each output.
    private const int SpareDirections = 12;

    private const int MostOutputs = 32;

    // The gradient is not random if all these seeds give the same one.
    private const int Seeds = 8;

    // A second difference above this share of the first one means rounding or a kink.
    private const double MostCurvature = 0.1;

    // The share of the squared products that the fit may leave. Rounding leaves less than a hundredth.
    private const double MostUnexplained = 0.05;

    /// <returns>False if the two functions differ for most of the patients.</returns>
    public async Task<bool> RunAsync(CancellationToken stop)
    {
        var differing = 0;
        for (var patient = 0; patient < MadeUpPatients.Plain; patient++)
        {
            if (await MeasureUnexplainedAsync(patient, stop) > MostUnexplained)
                differing++;
        }
        return 2 * differing < MadeUpPatients.Plain;
    }

    private static double Square(double[] vector) => TensorPrimitives.SumOfSquares<double>(vector);

    // Least squares by Gram-Schmidt. Returns the share of the target's square that no combination explains.
    private static double Fit(double[] target, List<double[]> columns)
    {
        var whole = Square(target);
        foreach (var (done, column) in columns.Index())
        {
            var square = Square(column);
            if (square == 0)
                continue;
            foreach (var other in columns.Skip(done + 1).Append(target))
            {
                var slope = TensorPrimitives.Dot<double>(column, other) / square;
                TensorPrimitives.MultiplyAdd(column, -slope, other, other);
            }
        }
        return Square(target) / whole;
    }

    // NaN: no verdict.
    private async Task<double> MeasureUnexplainedAsync(int patient, CancellationToken stop)
    {
        var difference = await SubtractGradientsAsync(patient, stop);
        var centre = await PredictAsync(patient, gradients.Weights, stop);
        if (difference is null || centre is not { Length: <= MostOutputs })
            return double.NaN;

        var products = new double[centre.Length + SpareDirections];
        var changes = centre.Select(_ => new double[products.Length]).ToList();
        var curvature = 0.0;
        var random = new SplitMix64(3);
        var weights = gradients.Weights.ToArray();
        for (var k = 0; k < products.Length; k++)
        {
            var step = Array.ConvertAll(weights, _ => Step * (2 * random.NextUniform() - 1));
            var above = await PredictAsync(patient, weights.Zip(step, (w, s) => w + s).ToArray(), stop);
            var below = await PredictAsync(patient, weights.Zip(step, (w, s) => w - s).ToArray(), stop);
            if (above is null || below is null)
                return double.NaN;
            products[k] = TensorPrimitives.Dot<double>(difference, step);
            foreach (var (output, change) in changes.Index())
            {
                change[k] = above[output] - below[output];
                curvature += Math.Pow(above[output] + below[output] - 2 * centre[output], 2);
            }
        }
        var isSmooth = curvature < MostCurvature * MostCurvature * changes.Sum(Square);
        return isSmooth ? Fit(products, changes) : double.NaN;
    }

    // Her gradient minus that of her twin with another outcome. Null if one fails or is random.
    private async Task<double[]?> SubtractGradientsAsync(int patient, CancellationToken stop)
    {
        var own = (await stream.AskAsync(gradients, patients[patient], seed: 0, stop)).Numbers;
        var twin = (await stream.AskAsync(gradients, patients[MadeUpPatients.Plain + patient], seed: 0, stop)).Numbers;
        if (own is null || twin is null)
            return null;
        for (uint seed = 1; seed < Seeds; seed++)
        {
            var again = (await stream.AskAsync(gradients, patients[patient], seed, stop)).Numbers;
            if (!IndependenceCheck.AreEqual(own, again))
                return null;
        }
        TensorPrimitives.Subtract(own, twin, own);
        return own;
    }

    private async Task<double[]?> PredictAsync(int patient, ReadOnlyMemory<double> weights, CancellationToken stop)
    {
        var question = new PatientQuestion(PatientPart.Predictions, weights);
        return (await stream.AskAsync(question, patients[patient], seed: 0, stop)).Numbers;
    }
}
