using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A differentially private summary of one hospital's dataset, which all members may read. Every number in it is
/// noisy, so a count can be negative. A patient with several rows counts once, with an equal part for each row.
/// </summary>
/// <param name="Taken">The day of the release, in UTC.</param>
/// <param name="Cost">What the hospital's ledger has charged for it.</param>
/// <param name="PatientsMargin">The 95% margin of error of <paramref name="Patients"/>.</param>
/// <param name="CountMargin">The 95% margin of error of each count in <paramref name="Columns"/>.</param>
public sealed record DatasetProfile(
    string Hospital, string Dataset, DateOnly Taken, PrivacyBudget Cost, long Patients, double PatientsMargin,
    double CountMargin, ImmutableArray<ProfileHistogram> Columns)
{
    /// <summary>A 95% margin of error, in standard deviations.</summary>
    public const double DeviationsPerMargin = 1.96;

    /// <summary>Default until the hospital has signed.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Signature Signature { get; init; }

    public ProfileHistogram? Find(string column) => Columns.FirstOrDefault(histogram => histogram.Name == column);

    /// <summary>A count as a share of the patients, from 0 to 1.</summary>
    public double ToShare(double count) => Math.Clamp(count / Math.Max(1, Patients), 0, 1);

    /// <summary>The same as a percentage.</summary>
    public string FormatShare(double count) => Invariant($"{100 * ToShare(count):0}%");

    /// <summary>The margin of error of each share, rounded up.</summary>
    public string FormatShareMargin() => Invariant($"± {Math.Ceiling(100 * ToShare(CountMargin)):0}%");

    /// <summary>The number of patients with its margin of error.</summary>
    public string FormatPatients() => Invariant($"{Math.Max(0, Patients):#,0} ± {PatientsMargin:#,0}");

    public DatasetProfile SignedBy(SigningKey key) => this with { Signature = key.Sign(ComputeHash()) };

    /// <summary>Whether the profile is well formed, and this member has signed it about itself.</summary>
    public bool IsSignedBy(HospitalId hospital, Roster roster) =>
        IsWellFormed() && Hospital == $"{hospital}" && roster.KeyOf(hospital)?.Verify(ComputeHash(), Signature) == true;

    /// <summary>Whether all numbers are finite, and each bin has a count.</summary>
    public bool IsWellFormed() =>
        new[] { Cost.Epsilon, Cost.Delta, PatientsMargin, CountMargin }.All(double.IsFinite)
        && Columns.All(histogram => histogram?.IsWellFormed() == true);

    private Digest ComputeHash()
    {
        using var writer = new CanonicalWriter("FA/profile/v1").Text(Hospital).Text(Dataset).Int32(Taken.DayNumber);
        writer.Double(Cost.Epsilon).Double(Cost.Delta).Int64(Patients).Double(PatientsMargin).Double(CountMargin);
        foreach (var histogram in Columns)
            histogram.WriteTo(writer);
        return writer.Hash();
    }
}

/// <summary>The noisy histogram of one column.</summary>
/// <param name="Bins">A label for each bin: a category's value, or a range of numbers.</param>
/// <param name="Edges">For a number: where each bin but the first begins. Otherwise empty.</param>
/// <param name="Counts">The patients in each bin.</param>
/// <param name="Missing">The patients without a value.</param>
public sealed record ProfileHistogram(
    string Name, ImmutableArray<string> Bins, ImmutableArray<double> Edges, ImmutableArray<long> Counts, long Missing)
{
    /// <summary>The label of the row for <see cref="Missing"/>.</summary>
    public const string MissingLabel = "(missing)";

    /// <summary>Whether the counts of both histograms can be compared.</summary>
    public bool HasSameBins(ProfileHistogram other) =>
        Name == other.Name && Bins.SequenceEqual(other.Bins) && Edges.SequenceEqual(other.Edges);

    internal bool IsWellFormed() => !Bins.IsEmpty && Counts.Length == Bins.Length && Edges.All(double.IsFinite)
        && (Edges.IsEmpty || Edges.Length == Bins.Length - 1);

    internal void WriteTo(CanonicalWriter writer)
    {
        writer.Text(Name).Int64(Missing).Int32(Bins.Length).Int32(Edges.Length);
        foreach (var (bin, count) in Bins.Zip(Counts))
            writer.Text(bin).Int64(count);
        foreach (var edge in Edges)
            writer.Double(edge);
    }
}
