using FedActors.Analyses.Faults;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Models;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Regression;

/// <summary>Publishes a regression: its terms and tests, how they were computed, and what is doubtful.</summary>
internal sealed class RegressionReport
{
    // Pearson's chi-square for each degree of freedom. Above it, a Poisson model's errors are a tenth too small.
    private const double MostDispersion = 1.25;

    private readonly RegressionJob _job;
    private readonly State _state;
    private readonly Design _design;
    private readonly FitMethod _method;
    private readonly Fit _fit;
    private readonly Estimates _estimates;

    public RegressionReport(RegressionJob job, State state)
    {
        _job = job;
        _state = state;
        _design = job.CreateDesign(state);
        _method = Model.CreateMethod(_design);
        _fit = job.Fitting.Read(state);
        _estimates = new Estimates(_method, _fit);
    }

    private FormulaModel Model => _job.Plan.Model;

    private StandardErrors Errors => _method.Errors;

    private bool HasWeights => _job.Plan.Weights is not null || _job.Plan.Propensity is not null;

    private IEnumerable<int> Columns => Enumerable.Range(0, _method.Columns);

    public JobResult AddTo(JobResult result)
    {
        result = result with
        {
            Formula = Model.Formula.Text,
            Ratio = NameRatio(),
            Methods = [.. result.Methods, .. DescribeModel()],
        };
        string[] names = [.. _design.Columns.Select(column => column.Name)];
        result = new FitReport(_method, _fit, _estimates, names, ListRemedies()).AddTo(result);
        if (_fit.Final is not { } final)
            return result;
        result = result with { Methods = [.. result.Methods, .. DescribeTests()] };
        result = ListWarnings(final).Aggregate(result, (soFar, one) => soFar.Warn(one.Number, one.Text));
        var columns = Model.Formula.Inputs.SelectMany(input => input.Columns);
        if (_job.Plan.Propensity?.Outcome is { } treatment && !treatment.Columns.Intersect(columns).Any())
            result = result.Warn(AnalysisFaults.EstimateMissing,
                $"The rows are weighted to compare '{treatment.Name}', "
                + "but the formula has no such term. Add it to estimate its effect.");
        foreach (var term in Model.Formula.Terms)
            result = result.Add(_estimates.Test(term.Name, Columns.Where(k => _design.Columns[k].Term == term)));
        if (_method.IsCox)
            return new CoxTests(_method, _fit, _design, _estimates).AddTo(result);
        var rows = ListStatistics(final.Glm!).Select(one => new ResultRow([one.Name], [one.Value]));
        result = result.Add(new ResultTable("fit", ["statistic", "value"], [.. rows]));
        if (!_estimates.IsConverged || _method.HasOwnIntercepts)
            return result;
        var counts = _job.Cohort.Read(_state);
        return result.WithScore(ScoreText.Write(_job, _design, _estimates, counts, _method.Family!));
    }

    private string? NameRatio() => _method.Family switch
    {
        null => "hazard ratio",
        Family.Binomial => "odds ratio",
        Family.Poisson when Model.Outcome.IsYesOrNo && Model.Formula.Offsets.IsEmpty => "risk ratio",
        Family.Poisson => "rate ratio",
        _ => null,
    };

    private IEnumerable<(string Name, double Value)> ListStatistics(GlmTotals totals)
    {
        var family = _method.FindFamily(_fit, _estimates.Search.Point);
        yield return ("deviance", _estimates.Deviance);
        // With an offset, these families would need another fit.
        if (!(_fit.Moments!.HasOffsets && _method.MayCentre && family is Family.Binomial or Family.NegativeBinomial))
            yield return ("nullDeviance", 2 * totals.NullLoss);
        yield return ("residualDf", _estimates.ResidualDf);
        yield return ("dispersion", _estimates.Dispersion);
        if (_method.IsNegativeBinomial)
            yield return ("theta", (family as Family.NegativeBinomial)?.Theta ?? double.NaN);
        // Weights need not be numbers of patients, and Firth's estimate does not maximise the likelihood.
        if (HasWeights || _method.IsFirth)
            yield break;
        var rows = _fit.Final!.Sums.Derivatives.Rows;
        var likelihood = _method.IsGaussian
            ? -rows / 2 * (Math.Log(2 * Math.PI * _estimates.Deviance / rows) + 1)
            : totals.Saturated - _estimates.Deviance / 2;
        var further = _method.IsGaussian || _method.IsNegativeBinomial ? 1 : 0;
        yield return ("logLikelihood", likelihood);
        yield return ("aic", 2 * (_estimates.Rank + further - likelihood));
    }

    private IEnumerable<string> DescribeModel()
    {
        var name = _method.Family switch
        {
            null => "a Cox proportional-hazards model",
            Family.Gaussian => "a linear regression",
            Family.Binomial => "a logistic regression",
            _ => $"a {(_fit.FirstTheta > 0 ? "negative binomial" : "Poisson")} regression with a log link",
        };
        var criterion = _method switch
        {
            { IsCox: true } => "maximum partial likelihood",
            { IsGaussian: true } => "least squares",
            { IsFirth: true } => "Firth's penalised likelihood",
            _ => "maximum likelihood",
        };
        yield return $"We fitted {name}, {Model.Formula.Text}, by {criterion}. "
            + "The same model gives the same estimates on the pooled rows.";
        if (Model.Outcome is { Column.Values: [_, var yes] })
            yield return $"The event is {Model.Outcome.Name} = {yes}.";
        if (_method.IsCox)
            yield return $"The model is stratified by "
                + $"{string.Join(" and ", Model.Formula.Strata.Select(one => one.Name).Prepend("hospital"))}, "
                + $"and uses {(_method.IsBreslow ? "Breslow" : "Efron")}'s method for tied times.";
        if (Model.Survival?.Start is { } start)
            yield return $"A row is at risk only after '{start.Name}'.";
        if (_method.HasOwnIntercepts)
            yield return "Each hospital has a fixed intercept of its own, which stayed at that hospital.";
        var counts = _job.Cohort.Read(_state);
        var references = Model.Formula.Variables.Where(one => one.Value.Kind == ValueKind.Category)
            .Select(one => $"{one.Name} = {one.Value.Levels[counts.ListLevels(one)[0]]}").ToList();
        if (references.Count > 0)
            yield return $"The reference categories are {string.Join(", ", references)}.";
        if (Model.Formula.Variables.Any(variable => variable.Spline is not null))
            yield return "ns() is a natural cubic spline with the given knots.";
        if (_job.Plan.Weights is { } weights)
            yield return $"Rows had the {EnumText.Of(_method.Weights)} weights '{weights.Name}'.";
    }

    private IEnumerable<string> DescribeTests()
    {
        yield return $"Each term has a joint {(_method.IsGaussian ? "F" : "Wald")} test of its coefficients.";
        if (Model.Formula.Terms.Any(term => term.Variables.Length > 1))
            yield return "A term that is part of an interaction describes patients whose other variables are at their "
                + "reference, or 0.";
    }

    private FitRemedies ListRemedies()
    {
        var firth = _method.Family is Family.Binomial ? " Or set firth = on." : "";
        return new FitRemedies(
            Separation: $"Join rare values, or leave the term out.{firth}",
            Unfinished: "Look for separation, and for extreme values of the terms.");
    }

    private IEnumerable<(FaultNumber Number, string Text)> ListWarnings(FinalSums final)
    {
        foreach (var term in Model.Formula.Terms.Where(term => !_design.Columns.Any(column => column.Term == term)))
            yield return (RegressionFaults.Aliased,
                $"'{term.Name}' has no coefficient, because all patients have one value.");
        if (_fit.Counts!.IsClustered && Errors != StandardErrors.Cluster)
            yield return (AnalysisFaults.AssumptionDoubtful, "Some patients have several rows, but the standard errors "
                + "treat all rows as independent. They are probably too small. Set errors = cluster.");
        if (_method is { Weights: WeightKind.Precision, IsGaussian: false, Errors: StandardErrors.Model })
            yield return (AnalysisFaults.AssumptionDoubtful, "The standard errors take each weight for a number of "
                + "patients, so they depend on the unit of the weights. Set errors = hc0.");
        if (_fit.Counts!.Overlapping > 0 && Model.Survival is { Start: null })
            yield return (AnalysisFaults.EntryTimesMissing,
                "Patients have several rows, and each counts as at risk from "
                + "time 0. If the rows are periods of one follow-up, write Surv(start, stop, event).");
        var rareGroups = _job.Cohort.Read(_state).ListSmallGroups(FitReport.EnoughPatients);
        if (Errors != StandardErrors.Model && rareGroups.FirstOrDefault().Grouping is { } rare)
            yield return (AnalysisFaults.FewClusters, $"A group of '{rare.Name}' has fewer than "
                + $"{FitReport.EnoughPatients} patients. Robust errors can then be far too small.");
        if (_method.IsNegativeBinomial && _fit.FirstTheta == 0)
            yield return (AnalysisFaults.AssumptionDoubtful, "The counts vary no more than Poisson's, so theta is "
                + "infinite. The result is that of a Poisson regression.");
        if (!_method.IsNegativeBinomial && _method.Family is Family.Poisson && Errors == StandardErrors.Model)
        {
            var unit = _method.Weights == WeightKind.Frequency ? 1 : _fit.Moments!.MeanWeight;
            var dispersion = final.Glm!.Pearson / unit / _estimates.ResidualDf;
            if (dispersion > MostDispersion)
                yield return (AnalysisFaults.AssumptionDoubtful,
                    $"The counts vary {NumberText.Of(dispersion, 3)} times "
                    + "as much as Poisson's, so the errors are too small. Set errors = hc0, "
                    + "or family = negative-binomial.");
        }
    }
}
