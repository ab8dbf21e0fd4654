using FedActors.Protocol.Settings;

namespace FedActors.Learning.Algorithms;

/// <summary>Federated averaging: McMahan et al., AISTATS 2017, algorithm 1.</summary>
[Setting("Local gradient steps, averaged by patients. With noise for patients, each step is one of DP-SGD.")]
[Caption("federated averaging")]
public record FedAvg : LocalSgd
{
    [Setting("Patients in a gradient step: a number, or full for all.", Minimum = 1, Word = "full")]
    [Caption("Patients in each gradient step")]
    public int? BatchSize { get; init; }

    public sealed override int? Batch => BatchSize;
}

/// <summary>FedProx: Li et al., MLSys 2020, algorithm 2.</summary>
[Setting("As fedavg, but each step is held near the round's model.")]
[Caption("federated averaging with a proximal term")]
public sealed record FedProx : FedAvg
{
    [Setting("Weight of (mu/2)|w - w0|^2, added to a hospital's loss. w0 is the round's model.", Maximum = 1e6)]
    [Caption("Weight of the proximal term")]
    public double ProximalMu { get; init; } = 0.01;

    public override double Pull => ProximalMu;
}
