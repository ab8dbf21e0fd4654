using FedActors.Learning.Plans;
using FedActors.Protocol.Settings;

namespace FedActors.Learning.FedAvg;

/// <summary>FedAvg with a server optimiser, which the mean update drives: Reddi et al., ICLR 2021.</summary>
internal abstract record FedOptSettings : FedAvgSettings
{
    private readonly double _defaultRate;

    private protected FedOptSettings(double defaultRate)
    {
        _defaultRate = defaultRate;
        ServerRate = defaultRate;
    }

    [Setting("Size of the global step, above 0. auto selects the default.", Minimum = 1e-9, Maximum = 1e6,
        Word = "auto")]
    [Caption("Global learning rate")]
    public double? ServerLearningRate { get => ServerRate; init => ServerRate = value ?? _defaultRate; }

    private protected double ServerRate { get; private init; }
}

/// <summary>FedAvgM: Hsu, Qi, Brown, arXiv:1909.06335.</summary>
[Setting("Like fedavg, with momentum for the mean update.")]
[Caption("federated averaging with momentum")]
internal sealed record FedAvgMSettings() : FedOptSettings(defaultRate: 1)
{
    [Setting("Weight of earlier steps in the next one, 0 to below 1.", Maximum = SettingAttribute.BelowOne)]
    [Caption("Momentum")]
    public double Momentum { get; init; } = 0.9;

    public override IServerOptimizer CreateServerOptimizer() => new ServerMomentum(ServerRate, Momentum);
}

/// <summary>The server's rate alone sets the length of an adaptive step, so its default is small.</summary>
internal abstract record AdaptiveFedOptSettings() : FedOptSettings(defaultRate: 0.1)
{
    [Setting("Degree of adaptivity, above 0. A smaller value reacts more to the size of each coordinate.",
        Minimum = 1e-12, Maximum = 1e6)]
    [Caption("Degree of adaptivity")]
    public double Tau { get; init; } = 0.001;
}

/// <summary>FedAdagrad, without momentum as in section 5 of its paper.</summary>
[Setting("Like fedavg, but each coordinate's step is scaled by the sum of its squared updates.")]
[Caption("federated averaging with Adagrad")]
internal sealed record FedAdagradSettings : AdaptiveFedOptSettings
{
    public override IServerOptimizer CreateServerOptimizer() =>
        new FederatedAdaptive(SecondMoment.Adagrad, ServerRate, beta1: 0, beta2: 0, Tau);
}

/// <summary>FedAdam.</summary>
[Setting("Like fedavg, but each coordinate's step is scaled by a moving average of its squared updates.")]
[Caption("federated averaging with Adam")]
internal record FedAdamSettings : AdaptiveFedOptSettings
{
    [Setting("Weight of earlier rounds in the mean update, 0 to below 1.", Maximum = SettingAttribute.BelowOne)]
    [Caption("Decay of the mean update")]
    public double Beta1 { get; init; } = 0.9;

    [Setting("Weight of earlier rounds in the squared mean update, 0 to below 1.", Maximum = SettingAttribute.BelowOne)]
    [Caption("Decay of the squared update")]
    public double Beta2 { get; init; } = 0.99;

    public override IServerOptimizer CreateServerOptimizer() =>
        new FederatedAdaptive(SecondMoment.Adam, ServerRate, Beta1, Beta2, Tau);
}

/// <summary>FedYogi.</summary>
[Setting("Like fedadam, but that average changes more slowly.")]
[Caption("federated averaging with Yogi")]
internal sealed record FedYogiSettings : FedAdamSettings
{
    public override IServerOptimizer CreateServerOptimizer() =>
        new FederatedAdaptive(SecondMoment.Yogi, ServerRate, Beta1, Beta2, Tau);
}
