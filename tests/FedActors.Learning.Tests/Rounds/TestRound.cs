using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Identity;

namespace FedActors.Learning.Tests.Rounds;

/// <summary>Round 1 at one hospital, from a model of zeros.</summary>
internal sealed class TestRound(TrainingPlan plan, ITrainer trainer, int hospitals = 5)
{
    /// <summary>The weight of an update if training fails.</summary>
    public const int DefaultPatients = 12;

    public TrainingStep Step { get; } =
        TestPlans.CreateStep(
            plan, round: 1, GlobalModel.Of(new double[plan.Model.Layout.Length], element: plan.Model.Element));

    public FixedPointEncoding Code => Step.ChooseEncoding(hospitals);

    public async Task<(StepOutcome Outcome, byte[] Encoded)> EncodeAsync(CancellationToken cancellationToken = default)
    {
        var input = new StepInput(new HospitalId("h0"), new TrainerData(trainer), Code, DefaultPatients)
        {
            Noise = plan.HasNoise ? new NoiseSource(new SeededSource(7), NominalPatients: 100) : null,
        };
        var encoded = new byte[Code.Bytes];
        return (await Step.AnswerAsync(input, encoded, cancellationToken), encoded);
    }

    /// <returns>The outcome, and the decoded update.</returns>
    public async Task<(StepOutcome Outcome, DecodedSum Sum)> RunAsync(CancellationToken cancellationToken = default)
    {
        var (outcome, encoded) = await EncodeAsync(cancellationToken);
        return (outcome, Code.Decode(encoded, parties: 1)!);
    }
}
