using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Statistics.Describe;

/// <summary>One statistic of Table 1. The first row counts the patients, and has no column.</summary>
/// <param name="Value">The value of a category that the row counts; otherwise empty.</param>
/// <param name="Groups">Such as <c>arm=A</c>.</param>
public sealed record PatientsRow(
    string Column, string Value, string Statistic, double All, ImmutableArray<NamedValue> Groups)
{
    public static TableSchema<PatientsRow> Table { get; } = new("patients");

    /// <summary>Of all patients, and then of each group.</summary>
    public IEnumerable<double> Figures => Groups.Select(group => group.Value).Prepend(All);
}

/// <summary>The standardised mean difference (SMD) between the groups of a description.</summary>
public sealed record DifferenceRow(string Column, double Smd)
{
    public static TableSchema<DifferenceRow> Table { get; } = new("differences");
}
