namespace FedActors.Tables.Groups;

/// <summary>Tells which groups must stay out of the sums. <c>CellSuppression</c> alone hides figures.</summary>
/// <param name="Minimum">The smallest count that people may see, except 0.</param>
public sealed record SmallCounts(int Minimum)
{
    /// <summary>Robust errors need this many patients in each group of a model.</summary>
    public const int EnoughForRobustErrors = 10;

    public bool IsSmall(double count) => count > 0 && count < Minimum;
}
