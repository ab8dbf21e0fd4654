using FedActors.Core.Numerics;

//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 2.

namespace FedActors.Statistics.Fits;

/// <summary>One row's loss, and its derivatives by the linear predictor.</summary>
/// <param name="Loss">Half the deviance.</param>
/// <param name="Gradient">The first derivative of the loss. For a canonical link, this is mean - outcome.</param>
/// <param name="Curvature">The expected second derivative of the loss.</param>
public readonly record struct RowLoss(double Loss, double Gradient, double Curvature);

/// <summary>The distribution and the link of a generalised linear model.</summary>
public abstract class Distribution
{
    /// <inheritdoc cref="Likelihood.HasDispersion"/>
    public virtual bool HasDispersion => false;

    /// <summary>Whether the hospitals sum Pearson's chi-square.</summary>
    public virtual bool NeedsPearson => HasDispersion;

    /// <summary>Whether <see cref="GetNullModelTerm"/> gives the best intercept also with offsets.</summary>
    public virtual bool RemovesOffsets => false;

    /// <summary>The mean outcome for a linear predictor: the inverse of the link.</summary>
    public abstract double Predict(double linearPredictor);

    /// <summary>The derivative of <see cref="Predict"/>.</summary>
    public abstract double GetMeanDerivative(double linearPredictor);

    /// <summary>The linear predictor for a mean outcome. It is not finite at the ends of the range. Every node starts a
    /// fit with it, so it takes its logarithms from <see cref="PortableMath"/>.</summary>
    public abstract double Link(double mean);

    public abstract RowLoss Evaluate(double outcome, double linearPredictor);

    /// <summary>The log-likelihood of a perfect prediction. It is 0 for an outcome of yes or no. A distribution with a
    /// dispersion needs none, because its result has no log-likelihood.</summary>
    public virtual double GetSaturatedLogLikelihood(double outcome) => 0;

    /// <inheritdoc cref="Likelihood.GetNullModelTerm"/>
    public virtual NullModelTerm GetNullModelTerm(double outcome, double offset) => new(outcome, Exposure: 1);
}
