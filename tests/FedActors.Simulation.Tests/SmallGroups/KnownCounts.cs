using System.Collections;
using System.Numerics;
using System.Numerics.Tensors;

namespace FedActors.Simulation.Tests.SmallGroups;

/// <summary>The ways in which the adversary gets a count from a result.</summary>
internal enum Inversion { Count, Share, Coefficient, Text, Covariance, Contrast, CurveStep, Threshold, Moments }

/// <summary>The counts that a reader has worked out from one result, and what follows from their sums and differences.
/// It shares no code with the gate.</summary>
internal sealed class KnownCounts(PlantedTable table, int minimum)
{
    private const double Rounding = 1e-6;

    private readonly Dictionary<BigInteger, string> _sources = [];

    // An orthonormal basis of the known sets, each as a vector with one place for each patient.
    private readonly List<double[]> _basis = [];

    /// <summary>Those that have given a count.</summary>
    public HashSet<Inversion> Used { get; } = [];

    /// <summary>One sentence for each small count.</summary>
    public List<string> Leaks { get; } = [];

    /// <summary>Whether a figure is this number. Only then does the reader learn the counts behind it.</summary>
    public static bool Matches(double? figure, double truth) =>
        figure is { } number && Math.Abs(number - truth) <= Rounding * Math.Abs(truth) && truth != 0;

    /// <summary>Learns the sizes of these sets.</summary>
    public void Add(Inversion way, string figure, params IEnumerable<BigInteger> sets)
    {
        foreach (var set in sets.Where(set => _sources.TryAdd(set, figure)))
        {
            AddNumber(way, figure, PlantedTable.Count(set));
            var rest = Reduce(set);
            var length = TensorPrimitives.Norm<double>(rest);
            if (length > Rounding)
                _basis.Add(Array.ConvertAll(rest, part => part / length));
        }
        Used.Add(way);
    }

    /// <summary>Learns the size of a set, if the figure is that size.</summary>
    public void AddCount(string figure, double? value, BigInteger set)
    {
        if (value == PlantedTable.Count(set))
            Add(Inversion.Count, figure, set);
    }

    /// <summary>All digits of a share give its numerator and its denominator.</summary>
    public void AddShare(string figure, double? value, BigInteger part, BigInteger whole)
    {
        if (part != whole && Matches(value, (double)PlantedTable.Count(part) / PlantedTable.Count(whole)))
            Add(Inversion.Share, figure, part, whole);
    }

    /// <summary>Learns a count without its patients. Returns false if it is no whole number, and so no count.</summary>
    public bool AddNumber(Inversion way, string figure, double count)
    {
        var whole = Math.Round(count);
        if (!(Math.Abs(count - whole) < Rounding))
            return false;
        Used.Add(way);
        if (whole > 0 && whole < minimum)
            Leaks.Add($"{figure} gives the count {whole} ({way}).");
        return true;
    }

    /// <summary>Looks for small differences of two known sets, and for small cells that follow from many.</summary>
    public void Subtract(IEnumerable<NamedSet> cells)
    {
        var differences =
            from whole in _sources
            from part in _sources
            where (part.Key & whole.Key) == part.Key && IsSmall(whole.Key ^ part.Key)
            select $"{whole.Value} minus {part.Value} gives a small count.";
        Leaks.AddRange(differences.Take(1));
        var small = cells.Where(cell => IsSmall(cell.Patients)).DistinctBy(cell => cell.Patients);
        var derived = small.Where(cell => TensorPrimitives.Norm<double>(Reduce(cell.Patients)) < Rounding);
        Leaks.AddRange(derived.Take(1).Select(cell => $"The figures together give the small count of {cell.Name}."));
    }

    private bool IsSmall(BigInteger set) => !set.IsZero && PlantedTable.Count(set) < minimum;

    // The part of a set that no sum of known sets explains.
    private double[] Reduce(BigInteger set)
    {
        var bits = new BitArray(set.ToByteArray()) { Length = table.Rows };
        double[] rest = [.. Enumerable.Range(0, table.Rows).Select(row => bits[row] ? 1.0 : 0)];
        foreach (var unit in _basis)
            TensorPrimitives.MultiplyAdd<double>(unit, -TensorPrimitives.Dot<double>(unit, rest), rest, rest);
        return rest;
    }
}

/// <summary>Some patients of a <see cref="PlantedTable"/>.</summary>
internal sealed record NamedSet(string Name, BigInteger Patients)
{
    public NamedSet And(NamedSet other) => new($"{Name} & {other.Name}", Patients & other.Patients);
}
