using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Fits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>Decides whether a result without noise may show the covariance of its coefficients. The inverse of that
/// matrix holds the patients in each pair of groups, so no such pair may be small.</summary>
internal sealed class CovarianceRule
{
    // A larger matrix would not stay within the maximum-cells of a new policy.
    private const int MostCoefficients = 50, MostGroups = 200;

    private readonly bool _isTooLarge;

    /// <summary>Lets the job's first sum count the pairs.</summary>
    /// <param name="coefficients">The most that the model can have.</param>
    public CovarianceRule(Formula formula, int coefficients, Selection selection)
    {
        var joint = new JointGroups([.. formula.Terms.Select(term => new Grouping("formula", term.Variables))]);
        _isTooLarge = coefficients > MostCoefficients || joint.Groups > MostGroups;
        if (!_isTooLarge)
            selection.Joint = joint;
        Limits = new Disclosure(0) { MostCells = _isTooLarge ? 0 : coefficients * coefficients };
    }

    public Disclosure Limits { get; }

    public JobResult AddTo(JobResult result, Coefficients coefficients, CohortCounts counts)
    {
        const string Absent = "The result has no covariance matrix, because";
        if (_isTooLarge)
            return result.Explain(
                $"{Absent} the formula can have more than {MostCoefficients} coefficients or {MostGroups} groups.");
        if (counts.Joint.Any(new SmallCounts(result.MinimumCount).IsSmall))
            return result.Explain($"{Absent} it would reveal that fewer than {result.MinimumCount} patients share the "
                + "values of two terms.");
        return result with { Covariance = coefficients.ListCovariances() };
    }
}
