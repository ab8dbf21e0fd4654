using FedActors.Analyses.Numerics;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Regression;

/// <summary>Decides which numbers of a regression may be published, and says how they were computed.</summary>
/// <param name="point">The model's parameters.</param>
/// <param name="search">Null after a training with local steps.</param>
/// <param name="precision">Null if no sum has measured it.</param>
internal sealed class FitReport(JobPlan plan, double[] point, Search? search, Precision? precision)
{
    // Distances from the best fit, in standard errors.
    private const double Reached = 0.01, TooFarForIntervals = 1;

    private const int MostNamed = 12;

    private readonly Contrast[] _terms = Contrast.List(plan.Model);
    private readonly Objective _objective = new(plan.Model.Layout, plan.Training.L2);
    private readonly int[] _aliased = search?.Aliased ?? precision?.Aliased ?? [];
    private readonly int[] _separated = search?.Separated ?? [];

    public static Fault EntryTimesMissing { get; } = new(FaultNumber.EntryTimesMissing,
        "Patients have several rows, but the job names no entry time. So each row counts as at risk from time 0.",
        "job.target.start",
        "If the rows are periods of one follow-up, name the column of their beginning in target.start. If each row "
            + "really begins at time 0, name a column of zeros.");

    private bool IsPenalised => _objective.L2 > 0;

    public static bool LacksEntryTimes(ModelPlan model) =>
        model.Kind == ModelKind.Cox && Preparation.Of(model).Target.Start is null;

    public JobResult AddTo(JobResult result)
    {
        result = result with
        {
            Converged = CheckConvergence(),
            Terms = [.. _terms.Select(Publish)],
            Methods = [.. result.Methods, .. DescribeFit(), .. DescribeErrors()],
        };
        return ListWarnings().Aggregate(result, (soFar, warning) => soFar.Warn(warning.Number, warning.Text));
    }

    private bool? CheckConvergence()
    {
        if (search is not null)
            return search.Status == FitStatus.Converged;
        if (precision is null)
            return null;
        if (precision.Distance > Reached || !IsPenalised && precision.Restrained.Length > 0)
            return false;
        // The diagonal of the Hessian can show that a fit is unfinished, but not that it is finished.
        return _objective.IsWide ? null : true;
    }

    private bool HasErrors()
    {
        if (precision is not { Errors.Length: > 0 } || precision.Counts.IsClustered != precision.IsRobust)
            return false;
        if (_objective.IsQuadratic && precision.DegreesOfFreedom < 1)
            return false;
        // Local steps divide an effect among aliased inputs, so the errors would belong to other estimates.
        return search is not null || precision.Distance < TooFarForIntervals && (IsPenalised || _aliased.Length == 0);
    }

    private JobResult.Term Publish(Contrast term, int index)
    {
        var published = new JobResult.Term(term.Name, null, null, null, null, null);
        var isDropped = _aliased.Contains(term.Parameter) && point[term.Parameter] == 0;
        if (isDropped || term.Parts.Any(part => _separated.Contains(part.Parameter)))
            return published;
        var estimate = term.Constant + term.Apply(point);
        if (!HasErrors() || precision!.Errors[index] is not (> 0 and var error))
            return published with { Estimate = estimate };
        double? freedom = _objective.IsQuadratic ? precision.DegreesOfFreedom : null;
        var described = Significance.Describe(term.Name, estimate, error, freedom);
        return !IsPenalised && CheckConvergence() == true ? described : described with { P = null };
    }

    private IEnumerable<string> DescribeFit()
    {
        if (search is null)
            yield return $"The model was trained with {EnumText.Of(plan.Training.Algorithm)}.";
        else
            yield return $"The model was fitted by {(_objective.IsWide ? "L-BFGS" : "Newton's method")} with step "
                + $"halving, from {search.Sums} exact sums over all hospitals. Every row has the same weight.";
        if (plan.Privacy is { DerivesClip: true, Mode: PrivacyMode.PatientLocal or PrivacyMode.PatientDistributed })
            yield return "A patient with several rows has the same weight as a patient with one row.";
        if (plan.Model.Kind == ModelKind.Cox)
            yield return "The Cox model is stratified by hospital, and uses Efron's method for tied times.";
        if (Preparation.Of(plan.Model).Target.Start is { } start)
            yield return $"A row is at risk only after its entry time '{start}'.";
        if (plan.Model.Outcome == OutcomeKind.Class)
            yield return $"Each class is compared with '{plan.Model.Classes[0]}'.";
        if (IsPenalised)
            yield return $"A ridge penalty (l2 = {NumberText.Of(_objective.L2)}) pulls the coefficients towards 0. So "
                + "there are no p-values, and intervals are approximate. To turn the penalty off, set training.l2 = 0.";
        if (plan.Evaluation.HeldOut > 0)
            yield return "Held-out patients are not in the fit. To fit all patients, set evaluation.held-out = 0.";
    }

    private IEnumerable<string> DescribeErrors()
    {
        if (CheckConvergence() is null)
            yield return "Nothing has shown that the model is the best fit, so the coefficients have no intervals.";
        else if (_objective.IsWide)
            yield return $"A model with more than {Derivatives.MostForHessian} parameters has no standard errors.";
        if (!HasErrors())
            yield break;
        yield return _objective.IsQuadratic
            ? "The 95 % intervals of the coefficients use Student's t distribution."
            : "The 95 % intervals of the coefficients are Wald intervals.";
        if (precision!.IsRobust)
            yield return "Some patients have several rows, so the standard errors are cluster-robust by patient.";
    }

    private IEnumerable<(FaultNumber Number, string Text)> ListWarnings()
    {
        if (_separated.Length > 0)
            yield return (FaultNumber.Separation,
                $"Separation: no finite estimate exists for {NameTerms(_separated)}. The outcome of some patients is "
                + "predicted perfectly. Leave the input out, join rare values, or set training.l2 above 0.");
        if (CheckConvergence() == false && search?.Status != FitStatus.Separated)
            yield return (FaultNumber.NotConverged, ExplainUnfinished());
        if (CheckConvergence() is null)
            yield return (FaultNumber.ConvergenceUnknown,
                "Nothing has shown that the training has converged. An unfinished fit can give a large coefficient to "
                + "an input without any effect, above all with a rare outcome or skewed inputs. Do not publish the "
                + "coefficients as effects. That needs training.algorithm = newton, without noise.");
        if (_aliased.Length > 0)
            yield return (FaultNumber.Aliased, ExplainAliased());
        if (IsPenalised && CheckConvergence() == true && precision is { Restrained: [_, ..] restrained })
            yield return (FaultNumber.PenaltyDecides,
                $"The penalty decides the size of {NameTerms(restrained)}. Possible causes are separation, few "
                + "patients, or inputs that resemble each other. Do not publish these coefficients as effects.");
        if (_objective.IsWide && !IsPenalised)
            yield return (FaultNumber.TooWideToCheck,
                $"The model has more than {Derivatives.MostForHessian} parameters and no penalty. Nothing has checked "
                + "whether several inputs together repeat another one or predict the outcome perfectly. Use fewer "
                + "inputs, or set training.l2 above 0.");
        if (precision is { RareInputs: [_, ..] rare })
            yield return (FaultNumber.FewClusters,
                $"Fewer than {Precision.EnoughPatients} patients have these inputs, or lack them: "
                + $"{Quote([.. rare.Select(input => plan.Model.Features[input])])}. Patients have several rows, so "
                + "the intervals and p-values of these inputs can be far too small. Leave the inputs out.");
        if (precision is { Counts.Overlapping: > 0 } && LacksEntryTimes(plan.Model))
            yield return (EntryTimesMissing.Number, $"{EntryTimesMissing.What} {EntryTimesMissing.Fix}");
    }

    private string ExplainUnfinished()
    {
        if (search is null)
            return $"The training has not converged: a coefficient lies about {NumberText.Of(precision!.Distance, 2)} "
                + "standard errors from the best fit. To publish coefficients, set training.algorithm = newton.";
        var remedy = search.Sums >= plan.Training.Rounds
            ? "Raise training.rounds."
            : "Look for separation and for extreme values of the inputs, or raise training.l2.";
        return $"The fit has not converged after round {search.Sums}, so do not publish its coefficients. {remedy}";
    }

    private string ExplainAliased()
    {
        var constant = plan.Model.Kind == ModelKind.Cox ? "varies within no hospital" : "never varies";
        var consequence = IsPenalised || search is null
            ? "Inputs that repeat each other share their effect."
            : "The fit leaves such a term out.";
        return $"These terms are aliased: {NameTerms(_aliased)}. Each follows from earlier inputs, or {constant}. "
            + $"{consequence} Remove the needless inputs from the job.";
    }

    private string NameTerms(int[] parameters) =>
        Quote([.. _terms.Where(term => parameters.Contains(term.Parameter)).Select(term => term.Name)]);

    /// <summary>The first names, in quotes.</summary>
    public static string Quote(string[] names)
    {
        var first = $"'{string.Join("', '", names.Take(MostNamed))}'";
        return names.Length > MostNamed ? $"{first} and {names.Length - MostNamed} more" : first;
    }
}
