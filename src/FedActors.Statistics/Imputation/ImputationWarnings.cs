using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Imputation;

/// <summary>The warnings of a finished imputation.</summary>
/// <param name="aliased">The places of the targets whose model had predictors that repeat each other.</param>
internal sealed class ImputationWarnings(
    ImputationPlan plan, CohortCounts counts, ImputationModels models, int[] aliased)
{
    // White, Royston and Wood (Stat. Med. 2011;30:377) ask for one imputation for each percent of missing information.
    private const double ImputationsForAll = 100;

    private const int EnoughCycles = 5;
    private const int EnoughDonors = 50;

    // Bulmer ("Principles of Statistics", 1979) calls a distribution beyond this highly skewed.
    private const double MaxSkewness = 1;

    private readonly double[] _missing = counts.AdditionalCounts;

    private List<int> Incomplete => [.. Enumerable.Range(0, _missing.Length).Where(k => _missing[k] > 0)];

    /// <param name="largestShare">Of a coefficient's variance, between the imputations.</param>
    public JobResult AddTo(JobResult result, double largestShare)
    {
        var missing = counts.Losses.Where(loss => loss.Patients > 0).SelectMany(loss => loss.Rule.Keeps.Columns);
        foreach (var text in DescribeExclusions())
            result = result.Warn(ImputationFaults.NotImputed, text, missing.Distinct());
        foreach (var text in DescribeCurves().Concat(DescribeSkewness()).Concat(DescribeChains(largestShare)))
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, text, Incomplete.Select(plan.GetTargetName));
        return result;
    }

    private IEnumerable<string> DescribeExclusions()
    {
        var losses = counts.Losses.Where(loss => loss.Patients > 0).Select(loss => loss.Rule).ToList();
        if (Incomplete.Count == 0)
            yield return "Nothing was imputed, because no analysed patient has a missing value. This is therefore a "
                + "complete-case analysis.";
        if (losses.Count == 0)
            yield break;
        var reasons = string.Join("; ", losses.Select(rule => rule.Reason));
        var outcome = plan.Model.Survival?.Values ?? [plan.Model.Outcome];
        var lacksOutcome = losses.Exists(rule => outcome.Any(value => rule.Reason == Selection.DescribeMissing(value)));
        yield return $"Despite the imputation, some patients are left out: {reasons}. This can bias the result."
            + (lacksOutcome ? AdviseOnOutcome() : "");
    }

    private string AdviseOnOutcome()
    {
        if (plan.Model.Survival is not null)
            return " The job does not impute times or events. Censor a patient lost to follow-up at their last visit.";
        return plan.Settings.Auxiliary.IsEmpty
            ? " To impute the outcome too, list columns that predict it in mice.auxiliary, such as an earlier visit."
            : "";
    }

    private IEnumerable<string> DescribeCurves()
    {
        var formula = plan.Model.Formula;
        var incomplete = Incomplete.Where(k => !plan.IsOutcome(k)).Select(k => plan.Imputed[k].Name).ToList();
        var columns = formula.Variables.SelectMany(item => item.Value.Columns).ToList();
        var curved = formula.Terms
            .Where(term => term.Variables.SelectMany(item => item.Value.Columns).Intersect(incomplete).Any())
            .Where(term => term.Variables.Length > 1 || IsCurved(term.Variables[0]));
        if (curved.Select(term => term.Name).ToArray() is [_, ..] terms)
            yield return $"The imputation does not model interactions or curves, so it weakens those of "
                + $"{TruncatedList.Quote(terms)}. Compare the result with a complete-case analysis.";

        bool IsCurved(Variable variable)
        {
            var value = variable.Value;
            if (variable.Spline is not null || value.Columns.Any(own => columns.Count(other => other == own) > 1))
                return true;
            var isFunction = value is { Kind: ValueKind.Number, Columns.Length: 1, PossibleValues: null };
            return isFunction && !InvertibleTransform.IsInvertible(value, formula.Binder);
        }
    }

    private IEnumerable<string> DescribeSkewness()
    {
        foreach (var target in Incomplete.Where(
            k => models.Predictors[k].Classes.IsEmpty && !plan.UsesPredictiveMeanMatching(k)))
        {
            var skewness = models.MeasureSkewness(target);
            if (Math.Abs(skewness) <= MaxSkewness)
                continue;
            var value = plan.FindScale(target)?.Value ?? plan.Targets[target];
            var advice = skewness > 0 && ProposeLogarithm(value) is { } logarithm
                ? $"If its logarithm suits the question, write {logarithm} in its place."
                : "Compare the result with a complete-case analysis.";
            yield return Invariant($"'{value.Name}' is skewed (skewness beyond {MaxSkewness}), but its imputed values ")
                + $"have normal errors. This can bias the result. {advice}";
        }
    }

    private IEnumerable<string> DescribeChains(double largestShare)
    {
        if (aliased.Length > 0)
            yield return $"Among the patients who have {TruncatedList.Quote([.. aliased.Select(plan.GetTargetName)])}, "
                + "a predictor never varies or duplicates others. If that is not true of patients with a missing "
                + "value, the data give no basis for imputing it.";
        var donors = Incomplete.Where(plan.UsesPredictiveMeanMatching).Select(k => counts.Used - _missing[k]);
        if (donors.Any(patients => patients < EnoughDonors * counts.HospitalsWithPatients))
            yield return $"The hospitals have fewer than {EnoughDonors} patients with an outcome on average. A missing "
                + "count is taken from a similar patient at the same hospital, so the imputation can weaken the "
                + "effects.";
        if (Incomplete.Count > 1 && plan.Settings.Maxit < EnoughCycles)
            yield return $"The imputation may not have converged. Raise mice.maxit to at least {EnoughCycles}.";
        if (plan.Settings.M < ImputationsForAll * largestShare)
            yield return Invariant(
                $"Missing values cause up to {100 * largestShare:0}% of a coefficient's variance, so chance ")
                + Invariant(
                    $"affects the result. Raise mice.m to at least {Math.Ceiling(ImputationsForAll * largestShare)}.");
    }

    // Null unless the value is a plain column whose declared range lets every patient have that logarithm.
    private static string? ProposeLogarithm(Expression value) => value.Column?.Minimum switch
    {
        > 0 => $"log({value.Name})",
        0 => $"log({value.Name} + 1)",
        _ => null,
    };
}
