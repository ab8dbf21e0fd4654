namespace FedActors.Tables.Formulas;

/// <summary>A row is left out unless the condition is true.</summary>
/// <param name="Warns">Whether the rule finds faults in the data, and not only missing ones.</param>
public sealed record RowRule(string Reason, Expression Keeps, bool Warns = false)
{
    /// <summary>Ends the warning.</summary>
    public string Advice { get; init; } = "";

    /// <summary>The job's setting whose values the rule checks; empty if there is none.</summary>
    public string Setting { get; init; } = "";
}
