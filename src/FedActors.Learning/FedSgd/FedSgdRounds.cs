using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Text;

namespace FedActors.Learning.FedSgd;

/// <summary>The rounds of FedSGD, whose gradients travel in a <see cref="GradientCode"/>.</summary>
internal sealed class FedSgdRounds(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan)
    : TrainingRounds(plan, resolvePlan)
{
    protected override TrainingStep CreateStep(TrainingPlan resolved, AnalysisState state, int round) =>
        new GradientStep(resolved, round, state.Weights, state.Find<GradientSizes>()!);

    protected override AnalysisState ApplyUpdate(
        TrainingPlan resolved, AnalysisState state, int round, DecryptedSum sum)
    {
        var layout = resolved.Model.Layout;
        var model = state.Weights.As(layout);
        var words = new PackedWords(sum.MaxParties);
        var ranges = new GradientRanges(layout, model, round, state.Find<GradientSizes>()!);
        var update = new ServerUpdate(resolved.Algorithm.CreateServerOptimizer(resolved, round), layout)
        {
            Unpack = (index, mean) => GradientCode.ReadMean(sum.Decoded, words, ranges, index, mean),
        };
        var before = state.Find<SentGradients>() ?? new SentGradients(Bits: 0, Values: 0, Cut: 0);
        var values = (long)layout.Length * sum.Decoded.Parties;
        state = state.With(new SentGradients(words.Bits, before.Values + values, before.Cut + sum.Decoded.Counts[0]));
        return state with { Weights = update.Advance(model, sum.Decoded), Loss = sum.Decoded.Loss };
    }

    protected override JobResult AddWarnings(AnalysisState state, JobResult result)
    {
        if (state.Find<SentGradients>() is not { } sent)
            return result;
        var cut = sent.Cut == 0 ? "None" : $"{NumberText.Of(100.0 * sent.Cut / sent.Values, 2)}%";
        return result.Explain($"Gradients were scaled by their earlier sizes and rounded at random to {sent.Bits} "
            + $"bits. {cut} of the values had to be clipped to their range.");
    }

    /// <param name="Cut">The values that exceeded their range.</param>
    [StatePart("sent-gradients")]
    private sealed record SentGradients(int Bits, long Values, long Cut);

    private sealed record GradientStep : LocalUpdateStep
    {
        private readonly GradientSizes _sizes;

        public GradientStep(TrainingPlan plan, int round, GlobalModel weights, GradientSizes sizes)
            : base(plan, round, weights) => _sizes = sizes;

        protected override UpdateEncoding CreateCode(StepInput input)
        {
            var random = new SplitMix64(RoundSeed.Derive(Plan.Context.Terms.Seed, input.Hospital, Iteration));
            return new GradientCode(input.Encoding, new GradientRanges(Layout, Weights, Iteration, _sizes), random)
            {
                Tensors = input.Encoding.Tensors,
            };
        }
    }
}
