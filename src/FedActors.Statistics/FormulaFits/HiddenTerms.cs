using FedActors.Core.Results;

namespace FedActors.Statistics.FormulaFits;

/// <summary>Takes numbers that would mislead out of a result. The model itself keeps them for its predictions.
/// </summary>
internal static class HiddenTerms
{
    extension(JobResult result)
    {
        /// <summary>The result without any number of these coefficients, and without the tests of their terms.
        /// </summary>
        public JobResult HideEstimates(IReadOnlyCollection<Coefficient> coefficients) =>
            Change(result, coefficients, term => JobResult.Term.Hide(term.Name));

        /// <summary>The same, but the estimates stay.</summary>
        public JobResult HideIntervals(IReadOnlyCollection<Coefficient> coefficients) =>
            Change(result, coefficients, RemoveInterval);

        /// <summary>The result in which some tests have neither a statistic nor a p-value.</summary>
        public JobResult HideTests(Func<string, bool> isHidden)
        {
            if (result.Tests is not { } tests)
                return result;
            return result with { Tests = [.. tests.Select(test => isHidden(test.Name) ? Hide(test) : test)] };
        }
    }

    public static JobResult.Term RemoveInterval(JobResult.Term term) =>
        JobResult.Term.Hide(term.Name) with { Estimate = term.Estimate };

    private static ResultTest Hide(ResultTest test) => test with { Statistic = double.NaN, P = double.NaN };

    private static JobResult Change(
        JobResult result, IReadOnlyCollection<Coefficient> coefficients, Func<JobResult.Term, JobResult.Term> change)
    {
        var names = coefficients.Select(coefficient => coefficient.Name).ToHashSet();
        var terms = coefficients.Select(coefficient => coefficient.Term?.Name).ToHashSet();
        return result.HideTests(terms.Contains) with
        {
            Terms = [.. result.Terms.Select(term => names.Contains(term.Name) ? change(term) : term)],
        };
    }
}
