using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>Publishes a regression: its <see cref="FormulaReport"/>, its methods, its labels and its predictor.
/// </summary>
internal sealed class RegressionReport(RegressionJob job, AnalysisState state)
{
    private readonly Design _design = job.MainFit.CreateDesign(state);
    private readonly CohortCounts _counts = job.Cohort.Read(state);

    private FormulaModel Model => job.Plan.Model;
    private bool IsPooled => job.Imputation is not null;

    public JobResult AddTo(JobResult result)
    {
        var finished = ReadFit();
        var fit = finished.Fit;
        var report = CreateReport(finished);
        result = Model.WithLabels(result, _design) with { Methods = [.. result.Methods, .. DescribeModel(finished)] };
        result = report.AddTerms(result);
        if (fit.Final is null)
            return result;

        result = WarnOfTreatment(result);
        result = job.Imputation?.AddTo(result, state) ?? report.AddTests(result, job.Settings.Test == TestMethod.Wald);
        if (Model.Formula.Terms.Any(term => term.Variables.Length > 1))
            result = result.Explain("A term that is part of an interaction describes patients whose other variables "
                + "are at their reference level or 0.");
        return AddPredictor(report.HideUnfounded(result));
    }

    /// <summary>Adds the model as it predicts for new patients, if it can.</summary>
    public JobResult AddPredictor(JobResult result)
    {
        if (!ReadFit().Estimates.IsConverged)
            return result;
        var values = job.ReadCoefficients(state).Values.Select(value => double.IsNaN(value) ? (double?)null : value);
        result = ScoreText.AddTo(result, Model, _design, [.. values], _counts.ListLevels, job.Context);
        return result.Score is { } score
            ? result.WithScore(score with { Baseline = job.Baseline?.Read(state) })
            : result;
    }

    private FinishedFit ReadFit()
    {
        var fit = job.Imputation?.ChooseFit(state) ?? job.MainFit.Fitting.Read(state);
        var estimates = new Estimates(Model.CreateMethod(_design), fit);
        return new FinishedFit(_design, estimates, state, job.HasWeights) { Propose = job.Advice.Propose };
    }

    private FormulaReport CreateReport(FinishedFit finished) => new(Model, finished, ListRemedies(finished))
    {
        IsPooled = IsPooled,
        HasSeveralRows = _counts.HasSeveralRows,
        RareGroups = RareGroup.List(_counts, Model.Formula.Key),
    };

    private JobResult WarnOfTreatment(JobResult result)
    {
        var columns = Model.Formula.Inputs.SelectMany(input => input.Columns);
        if (job.Plan.Propensity?.Outcome is not { } treatment || treatment.Columns.Intersect(columns).Any())
            return result;
        return result.Warn(AnalysisFaults.EstimateMissing, $"The rows are weighted to compare '{treatment.Name}', but "
            + "the formula has no such term. Add it to estimate its effect.", treatment.Name);
    }

    private IEnumerable<string> DescribeModel(FinishedFit finished)
    {
        var spec = Model.Spec;
        yield return $"We fitted {spec.GetFittedModelTitle(finished)}, {Model.Formula.Text}, by {spec.Criterion}."
            + (IsPooled ? "" : " The same model gives the same estimates on the pooled rows.");
        foreach (var sentence in spec.Describe(_design).Concat(Model.DescribeTerms(_counts.ListLevels)))
            yield return sentence;
        if (Model.HospitalsAlike)
            yield return HospitalResults.Assumption;
        if (job.Plan.Weights is { } weights)
            yield return $"Rows had the {EnumText.Of(Model.Weights)} weights {Labels.Quote(weights)}.";
    }

    private FitRemedies ListRemedies(FinishedFit finished)
    {
        var isSeparated = finished.Estimates.Search.Status == FitStatus.Separated;
        var firth = isSeparated && job.Advice.Propose("firth", "on") is { } change ? " Alternatively, set "
            + $"{change}." : "";
        return new FitRemedies(
            Separation: $"Merge rare values, or leave the term out.{firth}",
            Unfinished: "Look for separation, and for extreme values of the terms.",
            EntryTimes: "If the rows are periods of one follow-up, write Surv(start, stop, event).",
            PenaltyKey: "l2")
        {
            AdviseOnHospitalLevelTerm = job.Advice.CountHospitals,
            AdviseOnAlikeHospitals = job.Advice.StateAlikeHospitals,
        };
    }
}
