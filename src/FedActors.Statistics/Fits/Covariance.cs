//  The covariance of the parameters
//      It is H⁻¹, where H is the Hessian of the objective. A linear regression multiplies it by the variance of its
//      errors. The robust form is H⁻¹ (sum of s s') H⁻¹, with one score s for each patient or row, and without a
//      factor for small samples.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 4.4; Liang, Zeger, Biometrika 1986;73:13.
//  Holds:    at the minimum without a penalty. With a penalty, it is approximate.

using FedActors.Core.Numerics;

namespace FedActors.Statistics.Fits;

/// <param name="sums">The covariance is robust if they have products of scores.</param>
/// <param name="dispersion">The free factor of the outcome's variance; 1 if it has none.</param>
internal sealed class Covariance(Objective objective, FinalSums sums, int[] aliased, double dispersion)
{
    public Cholesky Hessian { get; } = objective.Factorise(sums.Derivatives, objective.ListFree(aliased));

    /// <summary>The covariance of each parameter with a term. <see cref="Contrast.Apply"/> then gives the covariance
    /// of two terms.</summary>
    public double[] ComputeCovariances(Contrast term)
    {
        if (sums.ScoreProducts.Length == 0)
            return ComputeModelBasedCovariances(term);
        var influence = Hessian.Solve(term.ToVector(objective.Parameters));
        var spread = OuterProducts.Multiply(sums.ScoreProducts, influence);
        var ofPenalty = objective.Penalty.Multiply(influence);
        return Hessian.Solve([.. spread.Zip(ofPenalty, (ofScores, prior) => ofScores + dispersion * prior)]);
    }

    /// <summary>As <see cref="ComputeCovariances"/>, if the model is right.</summary>
    public double[] ComputeModelBasedCovariances(Contrast term) =>
        Array.ConvertAll(Hessian.Solve(term.ToVector(objective.Parameters)), value => dispersion * value);
}
