using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation;

/// <summary>The cells of a ranking of rows by their risk. A figure that cuts the ranking tells the outcomes above its
/// cut, so two figures tell those between their cuts. All figures of one outcome therefore share one such object.
/// </summary>
/// <param name="found">The sensitivity at the job's threshold.</param>
/// <param name="cleared">The specificity there.</param>
/// <param name="minimum">The study's minimum count.</param>
internal sealed class RankCuts(string outcome, RatioSums found, RatioSums cleared, int minimum)
{
    private readonly NestedCounts _cases = NestedCounts.Among($"(ranked) with {outcome}", found, minimum);
    private readonly NestedCounts _others = NestedCounts.Among($"(ranked) without {outcome}", cleared, minimum);

    /// <summary>For a figure that rests on both outcomes, and on no cut.</summary>
    public Cells Outcomes => Cells.Of(found.Patients, cleared.Patients);

    public Cells Sensitivity => NameCases(found.Numerator, depth: 1);

    public Cells Specificity => NameOthers(cleared.Denominator - cleared.Numerator, depth: 1);

    /// <summary>For a share of the cases.</summary>
    /// <param name="above">The rows with the outcome above the cut.</param>
    /// <inheritdoc cref="Cells.In" path="/param"/>
    public Cells NameCases(double above, int depth) =>
        Cells.Join(_cases.Name(above, depth), _cases.Name(found.Denominator, depth: 0));

    /// <summary>The same for the rows without the outcome.</summary>
    public Cells NameOthers(double above, int depth) =>
        Cells.Join(_others.Name(above, depth), _others.Name(cleared.Denominator, depth: 0));

    /// <summary>For a figure that tells both outcomes above a cut.</summary>
    public Cells NameCut(double cases, double others, int depth) =>
        Cells.Join(NameCases(cases, depth), NameOthers(others, depth));
}
