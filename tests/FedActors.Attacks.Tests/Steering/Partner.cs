using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;

namespace FedActors.Attacks.Tests.Steering;

/// <summary>A hospital of a <see cref="SteeredJob"/> that has no patients. This one is honest.</summary>
internal class Partner
{
    /// <summary>So large a curvature drowns that of all patients.</summary>
    protected const double Loud = 1e20;

    /// <summary>The step that the other hospitals answer.</summary>
    public virtual SumStep Ask(SumStep step, AnalysisRun run) => step;

    /// <summary>The totals that all hospitals fold.</summary>
    /// <param name="others">The totals of the honest hospitals.</param>
    public virtual long[] Change(SumStep step, long[] others) => others;

    /// <summary>Derivatives from which Newton's method takes this step.</summary>
    protected static Derivatives Forge(double[] step, double rows, double loss, double curvature = Loud)
    {
        var hessian = new double[PackedSymmetricMatrix.Length(step.Length)];
        for (var i = 0; i < step.Length; i++)
            hessian[PackedSymmetricMatrix.RowStart(step.Length, i)] = curvature;
        return new Derivatives(rows, loss, Array.ConvertAll(step, move => -curvature * move), hessian);
    }

    protected static long[] Write(double[] numbers)
    {
        var words = new double[MultiWordEncoding.GetLength(numbers.Length)];
        MultiWordEncoding.Write(numbers, words);
        return Array.ConvertAll(words, word => (long)word);
    }

    /// <summary>Null if the totals have the flag "too large".</summary>
    protected static double[]? Read(long[] totals) =>
        MultiWordEncoding.Read(Array.ConvertAll(totals, word => (double)word));
}
