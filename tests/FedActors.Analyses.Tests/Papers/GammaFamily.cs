using FedActors.Core.Numerics;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;

namespace FedActors.Analyses.Tests.Papers;

/// <summary><c>family = gamma</c>: outcomes above 0, whose standard deviation grows with their mean.</summary>
internal sealed class GammaFamily : GlmFamily
{
    public override string Name => "gamma";
    public override string Title => "a gamma regression with a log link";
    public override string Ratio => "ratio of means";           // what exp(coefficient) is called
    public override string InverseLink => "exp";                // lets the result predict new patients
    public override Distribution Distribution { get; } = new LogGamma();

    public override OutcomeRule Outcomes { get; } =
        new(value => value > 0, "is not above 0 for every patient", "Select such patients with job.where.");

    private sealed class LogGamma : Distribution
    {
        public override bool HasDispersion => true;

        public override double Predict(double score) => Math.Exp(score);

        public override double GetMeanDerivative(double score) => Math.Exp(score);

        public override double Link(double mean) => PortableMath.Log(mean);

        // Half the deviance of one row, its slope by the score, and its expected curvature.
        public override RowLoss Evaluate(double outcome, double score)
        {
            var ratio = outcome / Math.Exp(score);
            return new RowLoss(Loss: ratio - 1 - Math.Log(ratio), Gradient: 1 - ratio, Curvature: 1);
        }
    }
}
