using FedActors.Core.Numerics;
using FedActors.Protocol.Text;

namespace FedActors.Tables.Checks;

/// <summary>Pearson's correlation within one hospital, or the mean of such correlations, weighted by their patients.
/// Another unit or case mix at one hospital does not change it.</summary>
/// <param name="Weighted">The correlation times the patients.</param>
public readonly record struct Correlation(double Patients, double Weighted)
{
    /// <summary>The length of <see cref="ToNumbers"/>.</summary>
    public const int Length = 2;

    // A correlation of fewer patients says little about the data, and much about these patients.
    private const int EnoughPatients = 10;

    // A smaller difference of two correlations is no large difference, however many patients there are.
    private const double MinDifference = 0.15;

    // A relation has gone if at most this share of it is left.
    private const double Remnant = 0.25;

    public double Value => Patients > 0 ? Weighted / Patients : 0;

    /// <summary>The standard error if there is no correlation. Otherwise it is smaller.</summary>
    public double Error => 1 / Math.Sqrt(Math.Max(1, Patients));

    /// <summary>Of the rows that have both values. It has no patients if one of the values does not vary.</summary>
    /// <param name="patients">The patients of all the rows.</param>
    public static Correlation Measure(double[] x, double[] y, int patients)
    {
        var rows = 0;
        double[] knownX = new double[x.Length], knownY = new double[x.Length];
        for (var row = 0; row < x.Length; row++)
        {
            (knownX[rows], knownY[rows]) = (x[row], y[row]);
            rows += double.IsNaN(x[row] + y[row]) ? 0 : 1;
        }
        Array.Resize(ref knownX, rows);
        Array.Resize(ref knownY, rows);
        patients = Math.Min(patients, rows);
        if (patients < EnoughPatients || Standardise(knownX) is not { } first || Standardise(knownY) is not { } second)
            return default;
        return new Correlation(patients, patients * DeterministicSum.Dot(first, second) / rows);
    }

    /// <summary>The values in deviations from their mean; 0 for a missing one. Null if they do not vary.</summary>
    public static double[]? Standardise(double[] values)
    {
        var known = KnownValues.Of(values);
        if (known.Length == 0 || known.AsSpan().IndexOfAnyExcept(known[0]) < 0)
            return null;
        var mean = KnownValues.AddPowers(known).Sum / known.Length;
        var deviation = Math.Sqrt(KnownValues.AddPowers(known, mean).Squares / known.Length);
        var scores = new double[values.Length];
        for (var row = 0; row < scores.Length; row++)
            scores[row] = double.IsFinite(values[row]) ? (values[row] - mean) / deviation : 0;
        return deviation > 0 ? scores : null;
    }

    public double[] ToNumbers() => [Patients, Weighted];

    /// <summary>Whether chance cannot explain it.</summary>
    public bool IsSignificant(SignificanceLevel chance) => Math.Abs(Value) > chance.JointCriticalZ * Error;

    /// <summary>Whether it is clearly below 0.</summary>
    public bool IsNegative(SignificanceLevel chance) => IsSignificant(chance) && Value < -MinDifference / 2;

    /// <summary>Whether the others' relation is reversed here, or has gone.</summary>
    public bool Contradicts(Correlation others, SignificanceLevel chance)
    {
        if (Patients == 0 || !others.IsSignificant(chance))
            return false;
        var aligned = Math.Sign(others.Value) * Value;
        var minOfOthers = Math.Abs(others.Value) - chance.JointCriticalZ * others.Error;
        return aligned + chance.JointCriticalZ * Error < Remnant * minOfOthers
            && Math.Abs(others.Value) - aligned > MinDifference;
    }

    /// <summary>Null unless the outcomes contradict the scores.</summary>
    /// <param name="patients">The patients of these rows.</param>
    public static DataFinding? FindContradiction(
        double[] scores, double[] outcomes, int patients, SignificanceLevel chance)
    {
        var correlation = Measure(scores, outcomes, patients);
        return correlation.IsNegative(chance)
            ? new DataFinding(
                DataDiscrepancy.Contradiction, $"Here, its correlation with the model's score is {correlation}.")
            : null;
    }

    public override string ToString() => NumberText.Of(Math.Round(Value, 2));
}
