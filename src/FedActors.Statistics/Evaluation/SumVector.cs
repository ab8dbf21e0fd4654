using FedActors.Core.Quantization;
using FedActors.Statistics.Fits;

namespace FedActors.Statistics.Evaluation;

/// <summary>One hospital's answer, or the sum of all answers.</summary>
/// <param name="Counts">Whole numbers from 0 on.</param>
/// <param name="Reals">Any finite numbers. Each takes several digits of the answer.</param>
public sealed record SumVector(double[] Counts, double[] Reals)
{
    public int Length => Counts.Length + MultiWordEncoding.GetLength(Reals.Length);

    public static SumVector Create(int counts, int reals) => new(new double[counts], new double[reals]);

    public void Write(Span<double> answer)
    {
        Counts.CopyTo(answer);
        MultiWordEncoding.Write(Array.ConvertAll(Reals, Clamp), answer[Counts.Length..]);
    }

    /// <summary>Reads the sum of tallies that have the shape of this one.</summary>
    public SumVector Read(ReadOnlySpan<double> totals)
    {
        var reals = MultiWordEncoding.Read(totals[Counts.Length..Length]) ?? throw Minimiser.CreateScaleFault("large");
        return new SumVector(totals[..Counts.Length].ToArray(), reals);
    }

    // The errors of a diverged model can overflow. The job must still end with its result.
    private static double Clamp(double sum) =>
        double.IsNaN(sum) ? 0 : Math.Clamp(sum, -MultiWordEncoding.MaxMagnitude, MultiWordEncoding.MaxMagnitude);
}
