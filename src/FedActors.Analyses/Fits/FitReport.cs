using FedActors.Core.Results;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Fits;

/// <summary>What the user can do about the warnings of a fit. The keys depend on the form of the job.</summary>
/// <param name="Unfinished">For an exact fit that has not converged.</param>
internal sealed record FitRemedies(string Separation, string Unfinished);

/// <summary>Publishes the coefficients of any fit, says how their errors were computed, and warns of doubtful ones.
/// </summary>
/// <param name="names">One for each coefficient.</param>
internal sealed class FitReport(FitMethod method, Fit fit, Estimates estimates, string[] names, FitRemedies remedies)
{
    /// <summary>Robust errors need this many patients with an indicator, and as many without it.</summary>
    public const int EnoughPatients = 10;

    private const int MostNamed = 12;

    /// <summary>Whether a later part replaces the intervals, and says how it has computed them.</summary>
    public bool IsPooled { get; init; }

    private FitStatus Status => estimates.Search.Status;

    /// <summary>The first names, in quotes.</summary>
    public static string Quote(string[] names)
    {
        var first = $"'{string.Join("', '", names.Take(MostNamed))}'";
        return names.Length > MostNamed ? $"{first} and {names.Length - MostNamed} more" : first;
    }

    public JobResult AddTo(JobResult result)
    {
        result = result with
        {
            Converged = estimates.Converged,
            Terms = [.. names.Select((name, column) => estimates.Publish(column, name))],
            Methods = [.. result.Methods, .. DescribeErrors()],
        };
        return WarnOfTerms(WarnOfConvergence(result));
    }

    private IEnumerable<string> DescribeErrors()
    {
        if (estimates.Converged is null)
            yield return "Nothing has shown that the model is the best fit, so the coefficients have no intervals.";
        else if (method.Objective.IsWide)
            yield return $"A model with more than {Derivatives.MostForHessian} parameters has no standard errors.";
        if (!estimates.HasErrors)
            yield break;
        yield return method.ChooseErrors(fit) switch
        {
            StandardErrors.Hc0 => "Standard errors are robust (sandwich, HC0), without a small-sample factor.",
            StandardErrors.Cluster =>
                "Standard errors are robust and clustered by patient, without a small-sample factor.",
            _ when method.IsFirth => "Standard errors come from the ordinary information at Firth's estimate.",
            _ => "Standard errors are model-based.",
        };
        if (fit.FirstTheta > 0)
            yield return "They treat the estimated theta as known.";
        if (IsPooled)
            yield break;
        var hasPValues = Status != FitStatus.Given || estimates.IsConverged;
        var subject = hasPValues && !estimates.IsPenalised ? "intervals and two-sided p-values" : "intervals";
        yield return $"The 95 % {subject} {(method.IsGaussian ? "use Student's t" : "are Wald's")}.";
    }

    private JobResult WarnOfConvergence(JobResult result)
    {
        if (Status == FitStatus.Separated)
            return result.Warn(RegressionFaults.Separation,
                $"Separation: no finite estimate exists for {Name(estimates.IsInfinite)}. The outcome of some "
                + $"patients is predicted perfectly. {remedies.Separation}");
        if (Status == FitStatus.Unfinished)
            return result.Warn(RegressionFaults.NotConverged,
                $"The fit has not converged in {estimates.Search.Sums} steps, so it has no estimates. "
                + remedies.Unfinished);
        if (estimates.Converged is null)
            return result.Warn(RegressionFaults.ConvergenceUnknown,
                "Nothing has shown that the training has converged. An unfinished fit can give a large coefficient to "
                + "an input without any effect, above all with a rare outcome or skewed inputs. Do not publish the "
                + "coefficients as effects. That needs training.algorithm = newton, without noise.");
        if (estimates.IsConverged)
            return result;
        return result.Warn(RegressionFaults.NotConverged,
            $"The training has not converged: a coefficient lies about {NumberText.Of(estimates.Distance, 2)} "
            + "standard errors from the best fit. To publish coefficients, set training.algorithm = newton.");
    }

    private JobResult WarnOfTerms(JobResult result)
    {
        if (estimates.Search.Aliased.Length > 0)
            result = result.Warn(RegressionFaults.Aliased, ExplainAliased());
        if (estimates is { IsPenalised: true, IsConverged: true } && estimates.ListRestrained() is [_, ..] restrained)
            result = result.Warn(RegressionFaults.PenaltyDecides,
                $"The penalty decides the size of {Name(restrained.Contains)}. Possible causes are separation, few "
                + "patients, or inputs that resemble each other. Do not publish these coefficients as effects.");
        if (method.Objective.IsWide && !estimates.IsPenalised)
            result = result.Warn(RegressionFaults.TooWideToCheck,
                $"The model has more than {Derivatives.MostForHessian} parameters and no penalty. Nothing has checked "
                + "whether several inputs together repeat another one or predict the outcome perfectly. Use fewer "
                + "inputs, or set training.l2 above 0.");
        return result;
    }

    private string ExplainAliased()
    {
        var constant = method.IsCox || method.HasOwnIntercepts ? "varies within no stratum" : "never varies";
        var consequence = estimates.IsPenalised || Status == FitStatus.Given
            ? "Terms that repeat each other share their effect."
            : "The fit leaves such a term out.";
        return $"These terms are aliased: {Name(estimates.IsAliased)}. Each follows from earlier ones, or {constant}. "
            + consequence;
    }

    private string Name(Func<int, bool> isMeant) => Quote([.. names.Where((_, column) => isMeant(column))]);
}
