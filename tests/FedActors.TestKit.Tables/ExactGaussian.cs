using MathNet.Numerics.Distributions;
using MathNet.Numerics.RootFinding;

namespace FedActors.TestKit;

/// <summary>The exact privacy of one Gaussian release with sensitivity 1 (Balle and Wang, ICML 2018, Theorem 8).
/// </summary>
public static class ExactGaussian
{
    public static double ComputeDelta(double epsilon, double sigma) =>
        Normal.CDF(0, 1, 0.5 / sigma - epsilon * sigma)
            - Math.Exp(epsilon) * Normal.CDF(0, 1, -0.5 / sigma - epsilon * sigma);

    public static double FindSigma(double epsilon, double delta) =>
        Bisection.FindRoot(sigma => ComputeDelta(epsilon, sigma) - delta, 0.01, 1000, accuracy: 1e-12);
}
