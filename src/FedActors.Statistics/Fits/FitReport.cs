using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Fits;

/// <summary>What the user can do about the warnings of a fit. The keys depend on the form of the job.</summary>
/// <param name="Unfinished">For an exact fit that has not converged.</param>
/// <param name="EntryTimes">For a survival model whose patients have several rows, but no entry times.</param>
/// <param name="PenaltyKey">The key of the ridge penalty.</param>
public sealed record FitRemedies(string Separation, string Unfinished, string EntryTimes, string PenaltyKey)
{
    /// <summary>Gives a sentence for a term that varies within no hospital.</summary>
    public Func<string> AdviseOnHospitalLevelTerm { get; init; } =
        () => "To publish its effect, fit analysis = regression with (1 | hospital).";

    /// <summary>Completes "If patients of different hospitals are comparable,".</summary>
    public Func<string> AdviseOnAlikeHospitals { get; init; } = () => "fit a regression with hospitals-alike = true";
}

/// <summary>Formats the advice to change one key, as in "errors = hc0", including any keys to remove.</summary>
/// <returns>Null if the job cannot have that change.</returns>
public delegate string? Proposal(string key, string value);

/// <summary>Publishes the coefficients of any fit, says how their errors were computed, and warns of doubtful ones.
/// </summary>
/// <param name="names">One for each coefficient.</param>
internal sealed class FitReport(Estimates estimates, string[] names, FitRemedies remedies)
{
    /// <summary>Whether a later part replaces the intervals, and says how it has computed them.</summary>
    public bool IsPooled { get; init; }

    /// <summary>Whether all infinite coefficients belong to single hospitals. The other ones are then as they would be
    /// without those hospitals.</summary>
    public bool OnlyHospitalsSeparate { get; init; }

    private FitMethod Method => estimates.Method;
    private FitStatus Status => estimates.Search.Status;

    public JobResult AddTo(JobResult result)
    {
        foreach (var (column, name) in names.Index())
            result = result.AddTerm(estimates.ToResultTerm(column, name));
        result = result with
        {
            Converged = OnlyHospitalsSeparate ? true : estimates.Converged,
            Methods = [.. result.Methods, .. DescribePenalty(), .. DescribeErrors()],
        };
        return WarnOfTerms(WarnOfConvergence(result));
    }

    private IEnumerable<string> DescribePenalty()
    {
        if (estimates.IsPenalised)
            yield return $"A ridge penalty (l2 = {NumberText.Of(Method.L2)}) pulls the coefficients towards 0, so "
                + "there are no p-values, and intervals are approximate. To turn the penalty off, "
                + $"set {remedies.PenaltyKey} = 0.";
    }

    private IEnumerable<string> DescribeErrors()
    {
        if (estimates.Converged is null)
            yield return "The model was not shown to be the best fit, so the coefficients have no intervals.";
        else if (Method.Objective.IsWide)
            yield return $"A model with more than {Derivatives.MaxForHessian} parameters has no standard errors.";
        if (!estimates.HasStandardErrors)
            yield break;
        yield return Method.ChooseErrors(estimates.Fit) switch
        {
            StandardErrors.Hc0 => "Standard errors are robust (sandwich, HC0), without a small-sample factor.",
            StandardErrors.Cluster =>
                "Standard errors are robust and clustered by patient, without a small-sample factor.",
            _ => Method.Likelihood.ModelErrors,
        };
        foreach (var sentence in Method.Likelihood.QualifyErrors(estimates.Search.Point))
            yield return sentence;
        if (IsPooled)
            yield break;
        var hasPValues = Status != FitStatus.Given || estimates.IsConverged;
        var subject = hasPValues && !estimates.IsPenalised ? "intervals and two-sided p-values" : "intervals";
        var reference = Method.Likelihood.HasDispersion ? "use Student's t" : "use the Wald method";
        yield return $"The 95% {subject} {reference}.";
    }

    private JobResult WarnOfConvergence(JobResult result)
    {
        if (OnlyHospitalsSeparate)
            return result.Warn(
                AnalysisFaults.EstimateMissing, $"No finite estimate exists for {QuoteTerms(estimates.IsInfinite)}, "
                + "because such a hospital has no event, or only events. The other estimates remain valid.",
                ListTerms(estimates.IsInfinite));
        if (Status == FitStatus.Separated)
            return result.Warn(RegressionFaults.Separation,
                $"Separation: no finite estimate exists for {QuoteTerms(estimates.IsInfinite)}. The outcome of some "
                + $"patients is predicted perfectly. {remedies.Separation}", ListTerms(estimates.IsInfinite));
        if (Status == FitStatus.Unfinished)
            return result.Warn(RegressionFaults.NotConverged,
                $"The fit did not converge in {estimates.Search.Sums} steps, so it has no estimates. "
                + remedies.Unfinished);
        if (estimates.Converged is null)
            return result.Warn(RegressionFaults.ConvergenceUnknown,
                "Training was not shown to have converged. An unfinished fit can give a large coefficient to "
                + "an input without any effect, especially with a rare outcome or skewed inputs. Do not publish the "
                + "coefficients as effects; that requires training.algorithm = newton, without differential privacy.");
        if (estimates.IsConverged)
            return result;
        return result.Warn(RegressionFaults.NotConverged,
            $"Training did not converge: a coefficient is about {NumberText.Of(estimates.Distance, 2)} "
            + "standard errors from the best fit. To publish coefficients, set training.algorithm = newton.");
    }

    private JobResult WarnOfTerms(JobResult result)
    {
        if (estimates.Search.Aliased.Length > 0)
            result = result.Warn(RegressionFaults.Aliased, ExplainAliased(), ListTerms(estimates.IsAliased));
        if (estimates is { IsPenalised: true, IsConverged: true }
            && estimates.ListBoundedOnlyByPenalty() is [_, ..] penaltyBound)
            result = result.Warn(RegressionFaults.PenaltyDecides,
                $"The penalty determines the size of {QuoteTerms(penaltyBound.Contains)}. "
                + "Possible causes are separation, few "
                + "patients, or inputs that resemble each other. Do not publish these coefficients as effects.",
                ListTerms(penaltyBound.Contains));
        if (Method.Objective.IsWide && !estimates.IsPenalised)
            result = result.Warn(RegressionFaults.TooWideToCheck,
                $"The model has more than {Derivatives.MaxForHessian} parameters and no penalty, and was not checked "
                + "for inputs that together duplicate another one or predict the outcome perfectly. Use fewer inputs, "
                + $"or set {remedies.PenaltyKey} above 0.");
        return result;
    }

    private string ExplainAliased()
    {
        var hasStrata = Method.Likelihood.Intercept == InterceptKind.EachHospital;
        var constantClause = hasStrata ? "does not vary within any stratum" : "never varies";
        var consequence = estimates.IsPenalised || Status == FitStatus.Given
            ? "Terms that duplicate each other share their effect."
            : "The fit leaves such a term out.";
        return $"These terms are aliased: {QuoteTerms(estimates.IsAliased)}. Each is determined by earlier ones, "
            + $"or {constantClause}. "
            + consequence;
    }

    private string QuoteTerms(Func<int, bool> predicate) => TruncatedList.Quote(ListTerms(predicate));

    private IEnumerable<string> ListTerms(Func<int, bool> predicate) => names.Where((_, column) => predicate(column));
}
