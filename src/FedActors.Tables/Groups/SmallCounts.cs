using FedActors.Core.Results;

namespace FedActors.Tables.Groups;

/// <summary>Hides counts of a few patients. A hidden count is NaN.</summary>
/// <param name="Minimum">The smallest count that people may see, except 0.</param>
public sealed record SmallCounts(int Minimum)
{
    /// <summary>Robust errors need this many patients in each group of a model.</summary>
    public const int EnoughForRobustErrors = 10;

    public bool IsSmall(double count) => count > 0 && count < Minimum;

    public double Hide(double count) => IsSmall(count) ? double.NaN : count;

    /// <summary>Hides a count if it is small, or if the rest of its total is.</summary>
    public double HidePart(double count, double total) => IsSmall(total - count) ? double.NaN : Hide(count);

    /// <summary>Hides the small parts of a public total, and the next larger part if the total reveals them.</summary>
    public double[] HideParts(double[] parts)
    {
        var shown = Array.ConvertAll(parts, Hide);
        var large = shown.Where(count => count > 0).ToList();
        if (large.Count > 0 && IsSmall(parts.Where(IsSmall).Sum()))
            shown[Array.IndexOf(shown, large.Min())] = double.NaN;
        return shown;
    }

    /// <summary>The counts of a job's patients. The total is hidden if it would reveal a small count.</summary>
    public PatientCounts Publish(double used, double heldOut, double? events, IEnumerable<LeftOutPatients> leftOut)
    {
        var reasons = leftOut.Where(one => one.Patients > 0).ToList();
        double[] parts = [used, heldOut, .. reasons.Select(one => one.Patients)];
        var total = IsSmall(parts.Where(IsSmall).Sum()) ? double.NaN : parts.Sum();
        if (events is { } count)
            events = HidePart(count, used);
        return new PatientCounts(total, Hide(used), Hide(heldOut), events,
            [.. reasons.Select(one => one with { Patients = Hide(one.Patients) })]);
    }
}
