//  The gradients of a regression on standardised inputs
//      The inputs are (row - centre) * gains / radius, and a constant. A row's gradient is its residuals times these
//      inputs. The weights stay those of the dictionary's scales.
//  Layout:   the weights of each output, then the biases.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>The preconditioner P of logistic, softmax and linear regression. It gives the gradient g of a typical
/// patient the length 1/2. Hospitals clip and add P g, and a step moves the weights by P' times the noisy sum.
/// </summary>
/// <param name="targetSpread">The unit of a residual.</param>
internal sealed class LinearPreconditioner(ModelPlan model, LocationScale inputs, double targetSpread)
{
    // The input of the bias. A larger one would use up the clip.
    private const double Constant = 0.3;

    private readonly ImmutableArray<double> _factors = [.. inputs.Gains.Select(gain => gain / inputs.Radius)];
    private readonly int _outputs = model.Layout.Outputs;

    private int Features => _factors.Length;

    public IQuestion CreateQuestion(TrainingPlan plan, AnalysisState state, Func<double[]> point, double clip) =>
        plan.CreateQuestion(state, plan.Model.Layout.Length,
            () => new Query(new RowModel(model, point()), inputs.Centre, _factors, targetSpread * clip));

    /// <summary>Multiplies a vector by the transpose of P, in place.</summary>
    public void MapBack(Span<double> vector)
    {
        for (var output = 0; output < _outputs; output++)
        {
            var own = vector.Slice(output * Features, Features);
            TensorPrimitives.Multiply(own, _factors.AsSpan(), own);
            ref var bias = ref vector[_outputs * Features + output];
            bias = Constant * bias - DeterministicSum.Dot(own, inputs.Centre.AsSpan());
        }
        TensorPrimitives.Multiply(vector, targetSpread, vector);
    }

    /// <param name="Unit">Divides each residual.</param>
    private sealed record Query(
        RowModel Model, ImmutableArray<double> Centre, ImmutableArray<double> Factors, double Unit) : IPatientQuery
    {
        public int ScratchLength => Features + Model.ScratchLength;

        private int Features => Factors.Length;

        public void Write(PatientRows patient, Span<double> vector)
        {
            var standardised = patient.Scratch[..Features];
            foreach (var row in patient)
            {
                for (var k = 0; k < standardised.Length; k++)
                    standardised[k] = (row.Terms[k] - Centre[k]) * Factors[k];
                var prediction = Model.Predict(row, patient.Scratch[Features..]);
                for (var output = 0; output < prediction.Length; output++)
                {
                    var isOwnClass = row.Outcome == output ? 1 : 0;
                    var observed = prediction.Length == 1 ? row.Outcome : isOwnClass;
                    var residual = row.Weight * (prediction[output] - observed) / Unit;
                    ShortVector.AddMultiple(standardised, residual, vector[(output * Features)..]);
                    vector[prediction.Length * Features + output] += Constant * residual;
                }
            }
        }
    }
}
