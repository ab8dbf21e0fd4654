using FedActors.Learning.Plans;
using FedActors.Protocol.Settings;

namespace FedActors.Learning.DpAuto;

/// <summary>Preconditioned gradient descent with differential privacy. Noisy sums choose its clip and its steps, so it
/// needs no tuning. DpAuto.md has the proof.</summary>
[Setting("Gradient descent with differential privacy that needs no tuning: its clip and steps are chosen from noisy "
    + "sums.")]
[Caption("self-tuning gradient descent")]
internal sealed record DpAutoSettings() : TrainingAlgorithm(Rounds: 100)
{
    /// <summary>It takes at least so many steps, unless the job allows fewer rounds.</summary>
    public const int MinSteps = 20;
}
