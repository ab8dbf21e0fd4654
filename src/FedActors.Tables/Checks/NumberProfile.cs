//  Compares one hospital's numbers with those of the others. See Checks.md.
//      constant:   no patient differs from one value, although the others' patients do.
//      heap:       one value is far more frequent than the next, and the others have no such value.
//      far:        the means lie far apart, as they are or as logarithms. Another unit shifts the logarithms.

using FedActors.Protocol.Text;

namespace FedActors.Tables.Checks;

/// <summary>The sums of one column of numbers, at one hospital or at several.</summary>
/// <param name="Logarithms">Of the sizes of the numbers, without zeros.</param>
/// <param name="Mode">The patients with a hospital's most frequent value. A constant hospital adds nothing, so that it
/// hides no other hospital's heap.</param>
/// <param name="Excess">How many more patients have that value than the next most frequent one.</param>
internal sealed record NumberProfile(PowerSums Values, PowerSums Logarithms, Proportion Mode, double Excess)
{
    /// <summary>The length of <see cref="ToNumbers"/>.</summary>
    public const int Length = 2 * PowerSums.Length + 3;

    // A heap holds this share of the patients more than the others' heaps, and this many times their share.
    private const double MinHeap = 0.05, HeapFactor = 2.5;

    // A score or a count has a frequent value at every hospital. A heap is this many times as frequent as that.
    private const double ModeFactor = 2;

    // Rounded values are frequent too, but no single one is this many times as frequent as the next.
    private const double Peak = 3;

    // Means lie far apart if they differ by this many deviations, or by this factor.
    private const double FarDeviations = 1.6, FarFactor = 4;

    // The others are a mixture of unlike hospitals if their deviation is this many times the hospital's own.
    private const double Mixed = 1.5;

    // A hospital is not blamed for a unit that clearly most patients have.
    private const double AboutHalf = 0.44;

    // An officer reads the others' mean. That of fewer patients would tell too much, and prove nothing.
    private const int EnoughOthers = 20;

    /// <summary>The patients with a number other than 0.</summary>
    public Proportion NonZero => new(Logarithms.Patients, Values.Patients);

    private Proportion Heap => new(Excess, Mode.Total);

    /// <summary>The most frequent value. Only a hospital's own profile has it.</summary>
    private double MostFrequent { get; init; }

    /// <param name="values">One for each row of the sample.</param>
    public static NumberProfile Add(PatientSample sample, double[] values)
    {
        var logarithms = TakeLogarithms(values);
        var sums = PowerSums.Add(sample, values);
        var frequent = sample.ListMostFrequent(values);
        var profile = new NumberProfile(sums, PowerSums.Add(sample, logarithms), Mode: default, Excess: 0)
        {
            MostFrequent = frequent.FirstOrDefault().Value,
        };
        return frequent is [var (_, first), var (_, second)]
            ? profile with { Mode = new Proportion(first, sums.Patients), Excess = first - second }
            : profile;
    }

    /// <summary>Only the moments, with the same weight for each patient. Otherwise a hospital that cuts its scans into
    /// more slices would outweigh the others.</summary>
    /// <param name="values">One for each row of the sample.</param>
    public static NumberProfile AddByPatient(PatientSample sample, double[] values) => new(
        PowerSums.AddByPatient(sample, values), PowerSums.AddByPatient(sample, TakeLogarithms(values)),
        Mode: default, Excess: 0);

    public static NumberProfile Read(ReadOnlySpan<double> numbers) => new(
        PowerSums.Read(numbers), PowerSums.Read(numbers[PowerSums.Length..]),
        new Proportion(numbers[Length - 3], numbers[Length - 2]), numbers[Length - 1]);

    public double[] ToNumbers() => [.. Values.ToNumbers(), .. Logarithms.ToNumbers(), Mode.Count, Mode.Total, Excess];

    /// <summary>How this hospital's numbers differ from the others', the most telling way first. A heap
    /// may have a harmless cause, so it must not hide another unit.</summary>
    public IEnumerable<DataFinding> Compare(NumberProfile others, SignificanceLevel chance)
    {
        var isConstant = Mode.Total == 0;
        if (isConstant && chance.IsAbsent(new Proportion(0, Values.Patients), others.Mode.Rest))
            yield return new DataFinding(
                DataDiscrepancy.Constant, $"All patients here have the value {Write(MostFrequent)}.");
        if (HasHeap(others, chance))
            yield return new DataFinding(
                DataDiscrepancy.Heap, $"{Mode} of the patients here have the value {Write(MostFrequent)}.");
        if (LiesFar(others, chance))
            yield return new DataFinding(DataDiscrepancy.Far,
                $"The mean is {NumberText.Of(NumberText.Round(Values.Mean, DataFinding.Digits))} here, compared with "
                + $"{NumberText.Of(NumberText.Round(others.Values.Mean, DataFinding.Digits))} at the other hospitals.");
        // If most hospitals have the heap, only those without it notice.
        if (!isConstant && chance.GetLowerBound(others.Heap) > Peak * Math.Max(MinHeap, chance.GetUpperBound(Mode)))
            yield return new DataFinding(
                DataDiscrepancy.Shares, "Other hospitals have a spike at one value, but this one does not.");
    }

    /// <summary>Whether the means lie far apart, as they are or as logarithms.</summary>
    public bool LiesFar(NumberProfile others, SignificanceLevel chance)
    {
        if (IsApart(Values, others.Values, chance) && IsDistant(Values, others.Values))
            return true;
        if (IsApart(Logarithms, others.Logarithms, chance) && IsDistant(Logarithms, others.Logarithms))
            return true;
        return HasOtherSize(Logarithms, others.Logarithms, chance);
    }

    private static double[] TakeLogarithms(double[] values) =>
        Array.ConvertAll(values, value => value == 0 ? double.NaN : Math.Log(Math.Abs(value)));

    private static string Write(double value) => NumberText.Of(value);

    private static bool CanCompare(PowerSums own, PowerSums others) =>
        own.Patients > 0 && others.Patients >= EnoughOthers;

    // The median lies within one deviation of the mean (Cantelli). So a hospital beyond that distance differs from
    // most patients of the others, and a sound hospital is not blamed for a faulty one among them.
    private static bool IsApart(PowerSums own, PowerSums others, SignificanceLevel chance)
    {
        if (!CanCompare(own, others) || IsWithMajority(own, others))
            return false;
        return Math.Abs(own.Mean - others.Mean) > Math.Max(others.Deviation, chance.CriticalZ * FindError(own, others));
    }

    // One large faulty hospital can be most of the others. Their values then spread widely, and this hospital lies
    // within one deviation of the mean of all.
    private static bool IsWithMajority(PowerSums own, PowerSums others)
    {
        var share = own.Patients / (own.Patients + others.Patients);
        var distance = own.Mean - others.Mean;
        var variance = share * own.Deviation * own.Deviation + (1 - share) * others.Deviation * others.Deviation
            + share * (1 - share) * distance * distance;
        return others.Deviation > Mixed * own.Deviation && (1 - share) * Math.Abs(distance) < Math.Sqrt(variance);
    }

    // Another faulty hospital widens the others' deviation. So the hospital's own deviation counts too.
    private static bool IsDistant(PowerSums own, PowerSums others) =>
        Math.Abs(own.Mean - others.Mean) > FarDeviations * Math.Sqrt(own.Deviation * others.Deviation);

    private bool HasHeap(NumberProfile others, SignificanceLevel chance)
    {
        var isPeak = Mode.Count >= Peak * (Mode.Count - Excess);
        var isLarge = Heap.Value >= Math.Max(others.Heap.Value + MinHeap, HeapFactor * others.Heap.Value);
        var isOwn = Mode.Value >= ModeFactor * others.Mode.Value;
        return isPeak && isLarge && isOwn && chance.GetLowerBound(Heap) > chance.GetUpperBound(others.Heap);
    }

    // The others may be a mixture of hospitals with this one's unit and with another. If a share p of them lies a gap
    // g away, their mean is p·g away, and their variance is larger by p(1 - p)g². That gives both p and g.
    private static bool HasOtherSize(PowerSums own, PowerSums others, SignificanceLevel chance)
    {
        var distance = Math.Abs(own.Mean - others.Mean);
        if (!CanCompare(own, others) || distance <= chance.CriticalZ * FindError(own, others))
            return false;
        var excess = Math.Max(0, others.Deviation * others.Deviation - own.Deviation * own.Deviation);
        var unlike = distance * distance / (distance * distance + excess);
        var shareOfAll = unlike * others.Patients / (own.Patients + others.Patients);
        return distance / unlike > Math.Log(FarFactor) && shareOfAll > AboutHalf;
    }

    private static double FindError(PowerSums own, PowerSums others) =>
        others.Deviation * Math.Sqrt(1 / own.Patients + 1 / others.Patients);
}
