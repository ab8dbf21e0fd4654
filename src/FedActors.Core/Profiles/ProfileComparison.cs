//  Comparison of profiles
//      Finds harmonisation errors by comparing each share at a hospital with the median of the other hospitals.
//  Rule:     a difference counts if it is large, if it is three times the robust spread of the other hospitals, and if
//            neither noise nor sampling explains it.
//  Error:    the last test has a Bonferroni correction for all shares of all hospitals. If the hospitals' patients come
//            from one population, about 2% of federations at most get a finding.

using FedActors.Core.Numerics;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Profiles;

/// <summary>Compares the hospitals' profiles of one dataset. It reads only released numbers, so it costs no budget.
/// </summary>
public sealed class ProfileComparison
{
    private const double FalseAlarmRate = 0.02;

    // Hospitals treat different patients, so smaller differences between shares are no evidence of an error.
    private const double MinShift = 0.5, MinSwap = 0.15, MinEmptyGap = 0.2;

    // A column counts as empty if so few patients may have a value.
    private const double MaxEmptyShare = 0.02;

    private readonly ProfileTable _table;
    private readonly int _tests;

    private ProfileComparison(ProfileTable table, int tests)
    {
        _table = table;
        _tests = tests;
    }

    private ProfileHistogram Column => _table.Column;

    /// <summary>At most one finding for each column of each hospital.</summary>
    public static IEnumerable<ProfileFinding> Compare(IReadOnlyList<DatasetProfile> profiles)
    {
        var tables = ProfileTable.List(profiles);
        var tests = tables.Sum(table => table.Profiles.Length * (table.Column.Bins.Length + 1));
        return tables.Select(table => new ProfileComparison(table, tests))
            .SelectMany(comparison => comparison._table.Profiles.Select(comparison.Examine)).OfType<ProfileFinding>();
    }

    private ProfileFinding? Examine(DatasetProfile profile) =>
        FindEmpty(profile) ?? (Column.Edges.IsEmpty ? FindOtherCodes(profile) : FindOtherUnit(profile));

    private ProfileFinding? FindEmpty(DatasetProfile profile)
    {
        if (CompareShare(profile, EstimateFilled, MinEmptyGap) is not { IsOutlier: true } filled)
            return null;
        if (filled.Own.Value > MaxEmptyShare + 3 * filled.Own.Noise || filled.Gap > 0)
            return null;
        return Report(profile, "empty", $"is empty or nearly so, whereas {Percent(filled.Others)} of the patients at "
            + "other hospitals have a value. Check the hospital's query and its codes for missing values.");
    }

    private ProfileFinding? FindOtherUnit(DatasetProfile profile)
    {
        var shifts = Enumerable.Range(1, Column.Edges.Length).Select(bins =>
            (Edge: Column.Edges[bins - 1], Below: CompareShare(profile, one => EstimateShare(one, 0, bins), MinShift)));
        var outliers = shifts.Where(shift => shift.Below?.IsOutlier == true).ToList();
        if (outliers.Count == 0)
            return null;
        var (edge, below) = outliers.MaxBy(shift => Math.Abs(shift.Below!.Gap));
        return Report(profile, "unit", Invariant($"may have another unit: {Percent(below!.Own.Value)} of its values ")
            + Invariant($"are below {edge}, compared with {Percent(below.Others)} at other hospitals."));
    }

    private ProfileFinding? FindOtherCodes(DatasetProfile profile)
    {
        var shares = Enumerable.Range(0, Column.Bins.Length)
            .Select(bin => CompareShare(profile, one => EstimateShare(one, bin, bins: 1), MinSwap))
            .OfType<Comparison>().ToList();
        var outliers = shares.Index().Where(share => share.Item.IsOutlier).ToList();
        if (outliers.Count == 0)
            return null;
        var (first, share) = outliers.MaxBy(outlier => Math.Abs(outlier.Item.Gap));
        var evidence = $"{Percent(share.Own.Value)} of its values are '{Column.Bins[first]}', compared with "
            + $"{Percent(share.Others)} at other hospitals.";
        var (second, partner) = shares.Index().MinBy(other => share.MeasureSwap(other.Item));
        if (share.MeasureSwap(partner) < Math.Abs(share.Gap) / 2)
            return Report(
                profile, "swapped", $"may have '{Column.Bins[first]}' and '{Column.Bins[second]}' swapped: {evidence}");
        return Math.Abs(share.Gap) > MinShift ? Report(profile, "codes", $"may have other codes: {evidence}") : null;
    }

    // Null if the hospital, or all the others, have too few values.
    private Comparison? CompareShare(DatasetProfile profile, Func<DatasetProfile, Share?> estimate, double minGap)
    {
        var others = _table.Profiles.Where(other => other.Hospital != profile.Hospital).Select(estimate)
            .OfType<Share>().OrderBy(share => share.Value).ToList();
        if (estimate(profile) is not { } own || others.Count == 0)
            return null;
        var lower = others[(others.Count - 1) / 2];
        var upper = others[others.Count / 2];
        var median = (lower.Value + upper.Value) / 2;
        var distances = others.Select(share => Math.Abs(share.Value - median)).Order().ToList();
        var spread = 1.48 * distances[(others.Count - 1) / 2];
        var error = Math.Sqrt(own.Variance + (lower.Variance + upper.Variance) / (others.Count % 2 == 0 ? 4 : 2));
        var gap = Math.Abs(own.Value - median);
        var isBeyondChance = 2 * StandardNormal.UpperTail(gap / error) * _tests < FalseAlarmRate;
        return new Comparison(own, median, IsOutlier: isBeyondChance && gap > Math.Max(minGap, 3 * spread));
    }

    // The share of the patients who have a value.
    private Share? EstimateFilled(DatasetProfile profile)
    {
        var (filled, deviation) = CountFilled(profile);
        if (profile.Patients < 2 * profile.PatientsMargin)
            return null;
        return new Share(filled / profile.Patients, deviation / profile.Patients, profile.Patients);
    }

    // The share of the values that lie in some adjacent bins. The bins' counts are first moved by equal amounts, so
    // that they add up to the more precise number of values.
    private Share? EstimateShare(DatasetProfile profile, int first, int bins)
    {
        var counts = profile.Find(Column.Name)!.Counts.Select(count => (double)count).ToList();
        var (filled, deviation) = CountFilled(profile);
        if (filled < 4 * deviation)
            return null;
        var part = (double)bins / counts.Count;
        var share = (counts.GetRange(first, bins).Sum() + part * (filled - counts.Sum())) / filled;
        var countDeviation = profile.CountMargin / DatasetProfile.DeviationsPerMargin;
        var noise = double.Hypot(countDeviation * Math.Sqrt(bins * (1 - part)), deviation * (share - part));
        return new Share(share, noise / filled, filled);
    }

    private (double Count, double Deviation) CountFilled(DatasetProfile profile) => (
        (double)profile.Patients - profile.Find(Column.Name)!.Missing,
        double.Hypot(profile.CountMargin, profile.PatientsMargin) / DatasetProfile.DeviationsPerMargin);

    private ProfileFinding Report(DatasetProfile profile, string kind, string text) =>
        new(profile.Hospital, Column.Name, kind, $"At {profile.Hospital}, the column {Column.Name} {text}");

    private static string Percent(double share) => Invariant($"{100 * Math.Clamp(share, 0, 1):0}%");

    /// <param name="Noise">The standard deviation of the privacy noise in <paramref name="Value"/>.</param>
    /// <param name="Patients">The share's denominator.</param>
    private sealed record Share(double Value, double Noise, double Patients)
    {
        // No share has a larger sampling variance than one of a half.
        public double Variance => Noise * Noise + 0.25 / Patients;
    }

    /// <param name="Others">The median of the other hospitals.</param>
    private sealed record Comparison(Share Own, double Others, bool IsOutlier)
    {
        public double Gap => Own.Value - Others;

        // The larger gap that would remain if the hospital exchanged the two codes.
        public double MeasureSwap(Comparison other) =>
            Math.Max(Math.Abs(Own.Value - other.Others), Math.Abs(other.Own.Value - Others));
    }
}
