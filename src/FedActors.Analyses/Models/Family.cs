//  The families of generalised linear models
//      Each gives one row's loss, which is half its deviance, and the derivatives of the loss by the linear predictor.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 2; Venables, Ripley, "Modern Applied Statistics
//            with S", 2002, 7.4 (negative binomial).

using FedActors.Core.Numerics;
using MathNet.Numerics;

namespace FedActors.Analyses.Models;

/// <param name="Loss">Half the deviance.</param>
/// <param name="Residual">The slope of the loss.</param>
/// <param name="Curvature">The expected second derivative of the loss.</param>
public readonly record struct RowLoss(double Loss, double Residual, double Curvature);

/// <summary>A distribution of outcomes with its link.</summary>
public abstract record Family
{
    /// <summary>The expected outcome of a linear predictor.</summary>
    public abstract double Predict(double score);

    /// <summary>The linear predictor of an expected outcome. It is infinite at the ends of the range.</summary>
    public abstract double Link(double mean);

    public abstract RowLoss Evaluate(double outcome, double score);

    /// <summary>The log-likelihood of a perfect prediction. Minus the loss, it gives the log-likelihood.</summary>
    public virtual double Saturate(double outcome) => 0;

    /// <summary>Any number, with the identity as link.</summary>
    public sealed record Gaussian : Family
    {
        public override double Predict(double score) => score;

        public override double Link(double mean) => mean;

        public override RowLoss Evaluate(double outcome, double score) =>
            new((score - outcome) * (score - outcome) / 2, score - outcome, 1);
    }

    /// <summary>0 or 1, with the logit as link.</summary>
    public sealed record Binomial : Family
    {
        public override double Predict(double score) => 1 / (1 + Math.Exp(-score));

        public override double Link(double mean) => Math.Log(mean / (1 - mean));

        // The chance of the other outcome is computed directly, because 1 - p would lose it near separation.
        public override RowLoss Evaluate(double outcome, double score)
        {
            var sign = outcome == 1 ? -1 : 1;
            var odds = Math.Exp(-Math.Abs(score));
            var larger = 1 / (1 + odds);
            var wrong = sign * score >= 0 ? larger : odds * larger;
            var loss = Math.Max(sign * score, 0) + StableMath.Log1p(odds);
            return new RowLoss(loss, sign * wrong, odds * larger * larger);
        }
    }

    /// <summary>Counts, with the logarithm as link.</summary>
    public record Poisson : Family
    {
        public override double Predict(double score) => Math.Exp(score);

        public override double Link(double mean) => Math.Log(mean);

        public override RowLoss Evaluate(double outcome, double score)
        {
            var mean = Math.Exp(score);
            return new RowLoss(Compare(outcome, score) - outcome + mean, mean - outcome, mean);
        }

        public override double Saturate(double outcome) =>
            Compare(outcome, 0) - outcome - SpecialFunctions.GammaLn(outcome + 1);

        // y log(y / mean)
        private protected static double Compare(double outcome, double score) =>
            outcome == 0 ? 0 : outcome * (Math.Log(outcome) - score);
    }

    /// <summary>Counts with the variance mean + mean² / theta.</summary>
    public sealed record NegativeBinomial(double Theta) : Poisson
    {
        // Further terms of a sum come from an integral, with an error below 1e-9.
        private const int DirectTerms = 256;

        public override RowLoss Evaluate(double outcome, double score)
        {
            var mean = Math.Exp(score);
            var share = Theta / (Theta + mean);
            var excess = StableMath.Log1p((outcome - mean) / (mean + Theta));
            return new RowLoss(
                Compare(outcome, score) - (outcome + Theta) * excess, share * (mean - outcome), share * mean);
        }

        public override double Saturate(double outcome) =>
            SumGammaRatio(outcome).Loss + Compare(outcome, 0) - SpecialFunctions.GammaLn(outcome + 1)
            - (outcome + Theta) * StableMath.Log1p(outcome / Theta);

        /// <summary>Minus the log-likelihood, and its first and second derivative by log(theta).</summary>
        public RowLoss EvaluateTheta(double outcome, double score)
        {
            var mean = Math.Exp(score);
            var growth = StableMath.Log1p(mean / Theta);
            var share = mean / (Theta + mean);
            var (ratio, slope, bend) = SumGammaRatio(outcome);
            var loss = (outcome + Theta) * growth - ratio - outcome * score + SpecialFunctions.GammaLn(outcome + 1);
            var residual = Theta * growth - (outcome + Theta) * share - slope;
            var curvature = Theta * (growth - 2 * share) + (outcome + Theta) * share * (1 - share) - bend;
            return new RowLoss(loss, residual, curvature);
        }

        // The sum of log(1 + k / theta) for k below the outcome, and its derivatives by log(theta). The gamma function
        // gives the same, but loses all digits for a large theta. The rest of a long sum: Euler and Maclaurin.
        private RowLoss SumGammaRatio(double outcome)
        {
            double sum = 0, slope = 0, bend = 0;
            for (var k = 1; k < Math.Min(outcome, DirectTerms); k++)
            {
                var share = k / (Theta + k);
                sum += StableMath.Log1p(k / Theta);
                slope -= share;
                bend += share * (1 - share);
            }
            if (outcome <= DirectTerms)
                return new RowLoss(sum, slope, bend);
            var from = Integrate(DirectTerms - 0.5);
            var to = Integrate(outcome - 0.5);
            return new RowLoss(
                sum + to.Loss - from.Loss, slope + to.Residual - from.Residual, bend + to.Curvature - from.Curvature);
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
}
