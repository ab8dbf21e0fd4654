using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Identity;

namespace FedActors.Learning.Tests.Training;

/// <summary>Round 1 at one hospital, from a model of zeros.</summary>
internal sealed class TestRound(TrainingJob job, ITrainer trainer, int hospitals = 5)
{
    /// <summary>The weight of an update if training fails.</summary>
    public const int UsualPatients = 12;

    public TrainingStep Step { get; } =
        new(job, round: 1, GlobalModel.Of(new double[job.Model.Layout.Length], element: job.Model.Element));

    public FixedPointCode Code => Step.ChooseCode(hospitals);

    public async Task<(StepOutcome Outcome, byte[] Encoded)> EncodeAsync(CancellationToken stop = default)
    {
        var input = new StepInput(new HospitalId("h0"), new TrainerData(trainer), Code, UsualPatients)
        {
            Noise = job.HasNoise ? new NoiseSource(new SeededSource(7), NominalPatients: 100) : null,
        };
        var encoded = new byte[Code.Bytes];
        return (await Step.AnswerAsync(input, encoded, stop), encoded);
    }

    /// <returns>The outcome, and the decoded update.</returns>
    public async Task<(StepOutcome Outcome, DecodedSum Sum)> RunAsync(CancellationToken stop = default)
    {
        var (outcome, encoded) = await EncodeAsync(stop);
        return (outcome, Code.Decode(encoded, parties: 1)!);
    }
}
