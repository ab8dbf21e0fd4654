//  Statistics that describe the patients of all hospitals
//      One secure sum gives counts, means and deviations (TableCounts). A description adds two sums for the quantiles
//      (TableQuantiles). Each patient counts once: a patient's value of a number is the mean of the records.
//  Error:    see Histogram.cs.
//  Privacy:  PublishedStatistics.cs rounds the counts. In a published description, a hidden count is -1.

using System.Collections.Immutable;
using FedActors.Protocol.Studies;

namespace FedActors.Statistics.Describe;

/// <summary>The patients with one value of the target: a column of the cross-table. A patient with several records
/// can be in several groups.</summary>
public sealed record TargetGroup(string Name, long Patients);

/// <summary>A statistics job's description of the patients of all hospitals.</summary>
/// <param name="Groups">"no" and "yes", or the classes of the target. Empty if the target does not divide the
/// patients.</param>
public sealed record PatientStatistics(
    int Hospitals, long Patients, long Records, ImmutableArray<TargetGroup> Groups,
    ImmutableArray<ColumnDescription> Columns)
{
    /// <summary>Patients whose target is yes; null unless the target is yes or no.</summary>
    public long? Positives => Groups is [{ Name: "no" }, { Name: "yes" } yes] ? yes.Patients : null;

    /// <summary>The column that divides the patients; empty if there is none.</summary>
    public string Target { get; init; } = "";

    /// <summary>Patients that the other numbers leave out, because they have no value in one of <see cref="Needed"/>.
    /// -1 if their number is hidden.</summary>
    public long LeftOut { get; init; }

    /// <summary>The columns that need a value.</summary>
    public ImmutableArray<string> Needed { get; init; } = [];

    /// <summary>Whether a patient is in several groups of the target.</summary>
    public bool GroupsOverlap { get; init; }

    /// <summary>A target with more classes does not divide the patients, because nobody reads a wider table. But a
    /// table by hospital has every hospital.</summary>
    public static int FindMaxClasses(string column) => StudyPlan.IsHospital(column) ? int.MaxValue : 8;
}
