using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;

//  Source:   Venables, Ripley, "Modern Applied Statistics with S", 2002, 7.4.
using MathNet.Numerics;

namespace FedActors.Statistics.Families;

/// <summary>Counts with the variance mean + mean² / theta.</summary>
internal sealed class NegativeBinomialDistribution(double theta) : PoissonDistribution
{
    // Further terms of a sum come from an integral, with an error below 1e-9.
    private const int DirectTerms = 256;

    public double Theta { get; } = theta;

    public override bool RemovesOffsets => false;

    public override RowLoss Evaluate(double outcome, double linearPredictor)
    {
        var mean = Math.Exp(linearPredictor);
        var share = Theta / (Theta + mean);
        var excess = StableMath.Log1p((outcome - mean) / (mean + Theta));
        return new RowLoss(
            Compare(outcome, linearPredictor) - (outcome + Theta) * excess, share * (mean - outcome), share * mean);
    }

    public override double GetSaturatedLogLikelihood(double outcome) =>
        SumGammaRatio(outcome).Loss + Compare(outcome, 0) - SpecialFunctions.GammaLn(outcome + 1)
        - (outcome + Theta) * StableMath.Log1p(outcome / Theta);

    /// <summary>Minus the log-likelihood, and its first and second derivative by log(theta).</summary>
    public RowLoss EvaluateTheta(double outcome, double linearPredictor)
    {
        var mean = Math.Exp(linearPredictor);
        var growth = StableMath.Log1p(mean / Theta);
        var share = mean / (Theta + mean);
        var (ratio, slope, bend) = SumGammaRatio(outcome);
        var loss = (outcome + Theta) * growth - ratio - outcome * linearPredictor
            + SpecialFunctions.GammaLn(outcome + 1);
        var residual = Theta * growth - (outcome + Theta) * share - slope;
        var curvature = Theta * (growth - 2 * share) + (outcome + Theta) * share * (1 - share) - bend;
        return new RowLoss(loss, residual, curvature);
    }

    // The sum of log(1 + k / theta) for k below the outcome, and its derivatives by log(theta). The gamma function
    // gives the same, but loses all digits for a large theta. The rest of a long sum: Euler and Maclaurin.
    private RowLoss SumGammaRatio(double outcome)
    {
        double sum = 0, slope = 0, curvature = 0;
        for (var k = 1; k < Math.Min(outcome, DirectTerms); k++)
        {
            var share = k / (Theta + k);
            sum += StableMath.Log1p(k / Theta);
            slope -= share;
            curvature += share * (1 - share);
        }
        if (outcome <= DirectTerms)
            return new RowLoss(sum, slope, curvature);
        var from = Integrate(DirectTerms - 0.5);
        var to = Integrate(outcome - 0.5);
        return new RowLoss(
            sum + to.Loss - from.Loss, slope + to.Gradient - from.Gradient, curvature + to.Curvature - from.Curvature);
    }

    private RowLoss Integrate(double k)
    {
        var growth = StableMath.Log1p(k / Theta);
        var total = Theta + k;
        return new RowLoss(
            total * growth - k - 1 / (24 * total),
            Theta * growth - k + Theta / (24 * total * total),
            Theta * (growth - k / total));
    }
}
