//  The gradients of a regression on standardised inputs
//      The inputs are (row - centre) * gains / radius, and a constant. A row's gradient is its residuals times these
//      inputs. The weights stay those of the dictionary's scales.
//  Layout:   the weights of each output, then the biases.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Learning.TuningFree;

/// <summary>The preconditioner of logistic, softmax and linear regression.</summary>
/// <param name="targetSpread">The unit of a residual.</param>
internal sealed class StandardInputs(ModelPlan model, Location inputs, double targetSpread) : IPreconditioner
{
    // The input of the bias. A larger one would use up the clip.
    private const double Constant = 0.3;

    private readonly double[] _factors = Array.ConvertAll(inputs.Gains, gain => gain / inputs.Radius);
    private readonly int _outputs = model.Layout.Outputs;

    private int Features => _factors.Length;

    // A patient counts with the mean of her rows' gradients.
    public IPatientVectors Split(JobPatients patients, double[] weights, double clip)
    {
        var table = ((TabularTrainer)patients.Trainer).Table;
        var predictions = ModelCatalog.Create(model).Predict(weights, table);
        var standardised = new double[Features];
        return new PatientVectors(table.Units, (patient, gradient) =>
        {
            var (first, count) = table.RowsOf(patient);
            for (var row = first; row < first + count; row++)
            {
                TensorPrimitives.Subtract(table.Row(row), inputs.Centre, standardised);
                TensorPrimitives.Multiply<double>(standardised, _factors, standardised);
                for (var output = 0; output < _outputs; output++)
                {
                    var residual = MeasureResidual(predictions, row, output) / (targetSpread * clip * count);
                    var own = gradient.Slice(output * Features, Features);
                    TensorPrimitives.MultiplyAdd(standardised, residual, own, own);
                    gradient[_outputs * Features + output] += Constant * residual;
                }
            }
        });
    }

    public void MapBack(Span<double> vector)
    {
        for (var output = 0; output < _outputs; output++)
        {
            var own = vector.Slice(output * Features, Features);
            TensorPrimitives.Multiply(own, _factors, own);
            ref var bias = ref vector[_outputs * Features + output];
            bias = Constant * bias - EightLanes.Dot(own, inputs.Centre);
        }
        TensorPrimitives.Multiply(vector, targetSpread, vector);
    }

    private static double MeasureResidual(Predictions predictions, int row, int output)
    {
        var answer = predictions.GetAnswer(row, output);
        if (predictions.Truth.Kind == OutcomeKind.Real)
            return answer - predictions.Truth.Labels[row];
        return predictions.IsPositive(row, output) ? answer - 1 : answer;
    }
}
