using FedActors.Core.Quantization;

namespace FedActors.Core.Steps;

/// <summary>
/// Replaces a step that the privacy budget cannot pay for, and ends its stage. Every hospital sends zeros, so the step
/// reads no patient data and costs nothing. Its sum is verified and replayed like any other, so all hospitals agree on
/// the end. See SecureAggregation.md, "Ending early".
/// </summary>
/// <param name="Unpaid">It has an <see cref="Step.EarlyEnd"/>.</param>
internal sealed record EndOfStageStep(Step Unpaid) : Step(StepName)
{
    public const string StepName = "end";

    public override int Length => 1;

    public override FixedPointEncoding ChooseEncoding(int hospitals) =>
        new(64, hospitals, weightCap: 1, range: 1, values: 1, Length, maxScaleBits: 8);

    // Later steps for the same model reuse this preparation.
    public override ValueTask<Readiness> PrepareAsync(IJobData data) => Unpaid.PrepareAsync(data);

    public override ValueTask<StepOutcome> AnswerAsync(
        StepInput input, Memory<byte> encoded, CancellationToken cancellationToken)
    {
        input.Encoding.Encode([0], weight: 1, encoded.Span, [0]);
        return default;
    }
}
