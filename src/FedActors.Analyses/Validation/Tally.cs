using FedActors.Analyses.Describe;

namespace FedActors.Analyses.Validation;

/// <summary>One hospital's answer, or the sum of all answers.</summary>
/// <param name="Counts">Whole numbers from 0 on.</param>
/// <param name="Reals">Any finite numbers. Each takes several digits of the answer.</param>
internal sealed record Tally(double[] Counts, double[] Reals)
{
    private const double Largest = 1e40;

    public int Length => Counts.Length + Digits.OfReal * Reals.Length;

    public static Tally Create(int counts, int reals) => new(new double[counts], new double[reals]);

    public void Write(Span<double> answer)
    {
        Counts.CopyTo(answer);
        for (var i = 0; i < Reals.Length; i++)
            Digits.AddReal(answer[(Counts.Length + i * Digits.OfReal)..], Math.Clamp(Reals[i], -Largest, Largest));
    }

    /// <summary>Reads the sum of tallies that have the shape of this one.</summary>
    public Tally Read(ReadOnlySpan<double> totals)
    {
        var reals = new double[Reals.Length];
        for (var i = 0; i < reals.Length; i++)
            reals[i] = Digits.Real(totals[(Counts.Length + i * Digits.OfReal)..]);
        return new Tally(totals[..Counts.Length].ToArray(), reals);
    }
}
