using FedActors.Core.Results;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;

namespace FedActors.Statistics.Effects;

/// <summary>Lets no figure show what the terms of a result hide.</summary>
internal static class DerivedEffects
{
    /// <summary>The coefficients without the numbers that the result's terms lack.</summary>
    public static Coefficients FollowTerms(JobResult result, Coefficients all) => all with
    {
        Values = [.. all.Values.Select((value, k) => result.Terms[k].Estimate is null ? double.NaN : value)],
        Covariance = (i, j) => HasError(result.Terms[i]) && HasError(result.Terms[j])
            ? all.Covariance(i, j)
            : double.NaN,
    };

    /// <summary>Hides the test of each term that has a hidden estimate. Likelihood ratios come after the terms.
    /// </summary>
    public static JobResult FollowTests(JobResult result, List<Coefficient> coefficients, Estimates estimates) =>
        result.HideEstimates([.. coefficients.Where((_, k) => IsHidden(result, k, estimates))]);

    /// <summary>Whether the result hides a coefficient of the treatment, or the model cannot compare its arms.
    /// </summary>
    /// <param name="treatment">The places of its coefficients.</param>
    public static bool HidesTreatment(JobResult result, List<int> treatment, Estimates estimates) =>
        treatment.Exists(k => IsHidden(result, k, estimates))
        || treatment.Count > 0 && treatment.TrueForAll(estimates.IsAliased);

    /// <summary>Hides the effects of arms and subgroups as far as the treatment's coefficients are hidden.</summary>
    /// <inheritdoc cref="HidesTreatment" path="/param"/>
    public static JobResult FollowTreatment(JobResult result, List<int> treatment, Estimates estimates)
    {
        var isHidden = HidesTreatment(result, treatment, estimates);
        if (!isHidden && !treatment.Exists(k => result.Terms[k] is { Estimate: not null, StandardError: null }))
            return result;
        var effects = (result.Effects ?? [])
            .Select(effect => isHidden ? JobResult.Term.Hide(effect.Name) : HiddenTerms.RemoveInterval(effect));
        return result.HideTests(name => name.StartsWith(Subgroups.Interaction, StringComparison.Ordinal)) with
        {
            Effects = [.. effects],
            Tables = result.Tables.RemoveAll(table => table.Name == MarginalRow.Table.Name),
        };
    }

    private static bool IsHidden(JobResult result, int coefficient, Estimates estimates) =>
        result.Terms[coefficient].Estimate is null && estimates.HasEstimate(coefficient);

    private static bool HasError(JobResult.Term term) => term.StandardError is not null;
}
