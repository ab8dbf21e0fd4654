using FedActors.Core.Results;

namespace FedActors.Statistics.Effects;

/// <summary>What an effect of an arm has beside its estimate.</summary>
public sealed record MarginalRow(string Name, double UnconditionalStandardError, double NumberNeededToTreat)
{
    public static TableSchema<MarginalRow> Table { get; } = new("marginal");
}

/// <summary>The rounded counts of one arm, and its exact risk. The interval of the risk is Clopper and
/// Pearson's, at 95%.</summary>
public sealed record ArmRow(
    string Arm, PublishedCount Patients, PublishedCount Events, double Risk, double Low, double High)
{
    /// <summary>The name of the exact test that compares two arms.</summary>
    public const string Fisher = "Fisher";

    public static TableSchema<ArmRow> Table { get; } = new("arms");
}

/// <summary>The patients and events of both arms in one level of a subgroup.</summary>
/// <param name="Name">That of its effect: <see cref="All"/>, or such as <c>sex: F</c>.</param>
/// <param name="Events">NaN unless the outcome is an event.</param>
public sealed record SubgroupRow(
    string Name, string Subgroup,
    NamedValue Patients, NamedValue Events, NamedValue ReferencePatients, NamedValue ReferenceEvents)
{
    /// <summary>Names the row of all patients.</summary>
    public const string All = "all";

    public static TableSchema<SubgroupRow> Table { get; } = new("subgroups");

    /// <summary>The arm that is compared with the reference.</summary>
    public string Arm => ReadArm(Patients);

    public string ReferenceArm => ReadArm(ReferencePatients);

    // The column is named like "patients:A".
    private static string ReadArm(NamedValue count) => count.Column[(count.Column.IndexOf(':') + 1)..];
}
