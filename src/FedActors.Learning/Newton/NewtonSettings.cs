using FedActors.Learning.Plans;
using FedActors.Protocol.Settings;

namespace FedActors.Learning.Newton;

/// <summary>The exact fit of a regression: maximum likelihood by Newton's method, as with pooled data.</summary>
[Setting("The exact fit of a regression, as with pooled data.")]
[Caption("an exact fit by Newton's method")]
internal sealed record NewtonSettings() : TrainingAlgorithm(DefaultRounds)
{
    /// <summary>Newton's method needs about 7 rounds. L-BFGS, which fits wide models, can need hundreds.</summary>
    public const int DefaultRounds = 500;

    [Setting($"{MeaningOfL2} For a linear probe, the default is a quarter of the number of features.", Maximum = 1e12)]
    [Caption("Ridge penalty")]
    public double L2 { get; init; } = 1;

    public override double Penalty => L2;
}
