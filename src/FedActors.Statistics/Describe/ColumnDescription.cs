using System.Collections.Immutable;

namespace FedActors.Statistics.Describe;

/// <summary>A word of a column, and how many patients have it in at least one record.</summary>
/// <param name="ByTarget">The same count in each of <see cref="PatientStatistics.Groups"/>.</param>
public sealed record WordCount(string Word, long Patients, ImmutableArray<long> ByTarget);

/// <summary>A column of all hospitals together.</summary>
/// <param name="Known">Patients with a value.</param>
/// <param name="Missing">Patients without a value in any of their records.</param>
/// <param name="Mean">Each patient counts once, with the mean of the records. NaN for words.</param>
/// <param name="Deviation">The standard deviation of a sample, with n - 1 as in journals. NaN for words.</param>
/// <param name="Quantiles">The 5th, 25th, 50th, 75th and 95th percentile; empty for words, and for numbers that are all
/// 0 or 1.</param>
/// <param name="MediansByTarget">The median in each of <see cref="PatientStatistics.Groups"/>; for numbers that are all
/// 0 or 1, the share of 1.</param>
/// <param name="Words">The most frequent first; empty for numbers.</param>
public sealed record ColumnDescription(
    string Column, string Unit, long Known, long Missing, double Mean, double Deviation,
    ImmutableArray<double> Quantiles, ImmutableArray<double> MediansByTarget, ImmutableArray<WordCount> Words)
{
    /// <summary>Whether all numbers are 0 or 1. The mean is then the share of patients with a 1.</summary>
    public bool IsBinary { get; init; }

    /// <summary>Patients with a value in each of <see cref="PatientStatistics.Groups"/>.</summary>
    public ImmutableArray<long> KnownByTarget { get; init; } = [];
}
