using System.Numerics.Tensors;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;

namespace FedActors.Learning.Scaffold;

/// <summary>The rounds of SCAFFOLD. A hospital sends the change of its weights and then its mean gradient. The mean of
/// those gradients is the server state.</summary>
internal sealed class ScaffoldRounds(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan)
    : TrainingRounds(plan, resolvePlan)
{
    protected override TrainingStep CreateStep(TrainingPlan resolved, AnalysisState state, int round) =>
        new CorrectedStep(resolved, round, state.Weights);

    protected override AnalysisState ApplyUpdate(
        TrainingPlan resolved, AnalysisState state, int round, DecryptedSum sum)
    {
        var layout = resolved.Model.Layout;
        var update = new ServerUpdate(new GlobalStep(resolved, sum.Decoded.Mean), layout)
        {
            Unpack = sum.Decoded.Mean.Read,
        };
        return state with { Weights = update.Advance(state.Weights.As(layout), sum.Decoded), Loss = sum.Decoded.Loss };
    }

    // A network returns a number in its own units, and the gradient of a squared error grows with their square.
    private static double GetGradientUnit(TrainingPlan plan)
    {
        var size = Math.Max(1, Math.Abs(plan.Model.Design.Target.Centre ?? 0) + plan.Model.Unit);
        return size * size;
    }

    /// <summary>Adds the mean change to the weights, and keeps the mean gradient.</summary>
    internal sealed record GlobalStep(TrainingPlan Plan, MeanVector Sum) : IServerOptimizer
    {
        public double[] CreateInitialState(int parameters) => new double[parameters];

        public double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
        {
            Sum.Read(Plan.Model.Layout.Length + sum.Offset, state);
            TensorPrimitives.Multiply(state, GetGradientUnit(Plan), state);
            var next = new double[parameters.Length];
            TensorPrimitives.Add(parameters, sum.Mean.Span, next);
            return next;
        }
    }

    private sealed record CorrectedStep : LocalUpdateStep
    {
        public CorrectedStep(TrainingPlan plan, int round, GlobalModel weights) : base(plan, round, weights)
        {
        }

        public override async ValueTask<StepOutcome> AnswerAsync(
            StepInput input, Memory<byte> encoded, CancellationToken cancellationToken)
        {
            var length = sizeof(float) * Layout.Length;
            var both = new byte[2 * length];
            var result = await TrainOrLeaveRoundAsync(input, both, cancellationToken);

            var encoding = input.Encoding;
            var details = new UpdateDetails(encoding.LimitWeight(result.Patients))
            {
                Loss = double.IsFinite(result.Loss) ? result.Loss : null,
            };
            var encoder = new UpdateEncoder(Layout, encoding, Weights);
            encoder.Encode(ElementType.Float32, both.AsSpan(..length), details, encoded.Span);
            // A gradient beyond the range only weakens the next correction, so it must not shorten the change.
            var gradient = new double[Layout.Length];
            ElementType.Float32.Read(both.AsSpan(length..), gradient);
            TensorPrimitives.Divide(gradient, GetGradientUnit(Plan), gradient);
            var range = encoding.GetRange(details.Weight);
            TensorPrimitives.Clamp(gradient, -range, range, gradient);
            encoding.WriteValues(Layout.Length, gradient, details.Weight, encoded.Span);
            return new StepOutcome(HasFailed: false, Cause: null);
        }
    }
}
