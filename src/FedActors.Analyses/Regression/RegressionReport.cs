using FedActors.Analyses.Faults;
using FedActors.Analyses.Fits;
using FedActors.Analyses.FormulaFits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Mixed;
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
    private readonly List<Coefficient> _coefficients;

    public RegressionReport(RegressionJob job, State state)
    {
        _job = job;
        _state = state;
        _design = job.Main.CreateDesign(state);
        _method = Model.CreateMethod(_design);
        _coefficients = Model.ListCoefficients(_design);
        _fit = job.Imputation?.ChooseFit(state) ?? job.Main.Fitting.Read(state);
        _estimates = new Estimates(_method, _fit);
    }

    private FormulaModel Model => _job.Plan.Model;

    private StandardErrors Errors => _method.Errors;

    private bool HasWeights => _job.Plan.Weights is not null || _job.Plan.Propensity is not null;

    private bool IsPooled => _job.Imputation is not null;

    public JobResult AddTo(JobResult result)
    {
        result = Model.AddNames(result, _design) with { Methods = [.. result.Methods, .. DescribeModel()] };
        string[] names = [.. _coefficients.Select(coefficient => coefficient.Name)];
        result = new FitReport(_method, _fit, _estimates, names, ListRemedies()) { IsPooled = IsPooled }.AddTo(result);
        if (_fit.Final is not { } final)
            return result;
        result = ListWarnings(final).Aggregate(result, (soFar, one) => soFar.Warn(one.Number, one.Text));
        var columns = Model.Formula.Inputs.SelectMany(input => input.Columns);
        if (_job.Plan.Propensity?.Outcome is { } treatment && !treatment.Columns.Intersect(columns).Any())
            result = result.Warn(AnalysisFaults.EstimateMissing,
                $"The rows are weighted to compare '{treatment.Name}', "
                + "but the formula has no such term. Add it to estimate its effect.");
        result = _job.Imputation?.AddTo(result, _state) ?? AddStatistics(AddTests(result), final);
        if (Model.Formula.Terms.Any(term => term.Variables.Length > 1))
            result = result.Explain("A term that is part of an interaction describes patients whose other variables "
                + "are at their reference, or 0.");
        if (!_estimates.IsConverged || !_job.Plan.HasPredictor)
            return result;
        var values = _job.ReadCoefficients(_state).Values.Select(value => double.IsNaN(value) ? (double?)null : value);
        var counts = _job.Cohort.Read(_state);
        return ScoreText.AddTo(result, Model, _design, [.. values], counts.ListLevels, _job.Job);
    }

    private JobResult AddTests(JobResult result)
    {
        if (_job.Settings.Test == TestMethod.Lrt)
            return result;
        var places = Enumerable.Range(0, _coefficients.Count).ToList();
        foreach (var term in Model.Formula.Terms)
            result = result.Add(_estimates.Test(term.Name, places.Where(k => _coefficients[k].Term == term)));
        return result.Explain($"Each term has a joint {(_method.IsGaussian ? "F" : "Wald")} test of its coefficients.");
    }

    private JobResult AddStatistics(JobResult result, FinalSums final)
    {
        if (Model.Form is RandomIntercept random)
            return random.AddTo(result, _job.Main, _state);
        if (Model.Form is null && _method.IsCox)
            return new CoxTests(_method, _fit, _design, _estimates).AddTo(result);
        // The likelihood of split rows depends on how they are split.
        if (Model.Survival is not null)
            return result;
        var statistics = _method.HasClasses ? ListLikelihood() : ListStatistics(final.Glm!).Concat(ListLikelihood());
        var rows = statistics.Select(one => new StatisticRow(one.Name, one.Value)).ToList();
        return rows.Count == 0 ? result : result.Add(StatisticRow.Fit.Write(rows));
    }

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
    }

    private IEnumerable<(string Name, double Value)> ListLikelihood()
    {
        // Weights need not be numbers of patients, and Firth's estimate does not maximise the likelihood.
        if (HasWeights || _method.IsFirth)
            yield break;
        var further = _method.IsGaussian || _method.IsNegativeBinomial ? 1 : 0;
        yield return ("logLikelihood", _estimates.LogLikelihood);
        yield return ("aic", 2 * (_estimates.Rank + further - _estimates.LogLikelihood));
    }

    private IEnumerable<string> DescribeModel()
    {
        var name = _fit.FirstTheta > 0 ? "a negative binomial regression with a log link" : Model.NameModel();
        var criterion = _method switch
        {
            { IsCox: true } => "maximum partial likelihood",
            { IsGaussian: true } => Model.Form is null ? "least squares" : "generalised least squares",
            { IsFirth: true } => "Firth's penalised likelihood",
            _ => "maximum likelihood",
        };
        yield return $"We fitted {name}, {Model.Formula.Text}, by {criterion}. "
            + (IsPooled ? "We imputed no outcome." : "The same model gives the same estimates on the pooled rows.");
        foreach (var sentence in Model.Form?.Describe(_design) ?? [])
            yield return sentence;
        if (_method.IsCox)
            yield return $"The model is stratified by "
                + $"{string.Join(" and ", Model.Formula.Strata.Select(one => one.Name).Prepend("hospital"))}, "
                + $"and uses {(_method.IsBreslow ? "Breslow" : "Efron")}'s method for tied times.";
        if (Model.Survival?.Start is { } start)
            yield return $"A row is at risk only after '{start.Name}'.";
        if (_method.HasOwnIntercepts)
            yield return "Each hospital has a fixed intercept of its own, which stayed at that hospital.";
        foreach (var sentence in Model.DescribeTerms(_job.Cohort.Read(_state).ListLevels))
            yield return sentence;
        if (_job.Plan.Weights is { } weights)
            yield return $"Rows had the {EnumText.Of(_method.Weights)} weights '{weights.Name}'.";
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
        var counts = _job.Cohort.Read(_state);
        if (_fit.Counts!.IsClustered && Errors != StandardErrors.Cluster)
            yield return (AnalysisFaults.AssumptionDoubtful, "Some patients have several rows, but the standard errors "
                + "treat all rows as independent. They are probably too small. Set errors = cluster.");
        if (_method is { Weights: WeightKind.Precision, IsGaussian: false, Errors: StandardErrors.Model })
            yield return (AnalysisFaults.AssumptionDoubtful, "The standard errors take each weight for a number of "
                + "patients, so they depend on the unit of the weights. Set errors = hc0.");
        if (counts.Rows > counts.Used && Model.Survival is { Start: null })
            yield return (AnalysisFaults.EntryTimesMissing,
                "Patients have several rows, and each counts as at risk from "
                + "time 0. If the rows are periods of one follow-up, write Surv(start, stop, event).");
        var rareGroups = counts.ListSmallGroups(FitReport.EnoughPatients);
        if (Errors != StandardErrors.Model && rareGroups.FirstOrDefault().Grouping is { } rare)
            yield return (AnalysisFaults.FewClusters, $"A group of '{rare.Name}' has fewer than "
                + $"{FitReport.EnoughPatients} patients. Robust errors can then be far too small.");
        if (_method.IsNegativeBinomial && _fit.FirstTheta == 0)
            yield return (AnalysisFaults.AssumptionDoubtful, "The counts vary no more than Poisson's, so theta is "
                + "infinite. The result is that of a Poisson regression.");
        if (_job.Settings.Family == RegressionFamily.Poisson && Errors == StandardErrors.Model && Model.Form is null)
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
