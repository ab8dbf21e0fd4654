using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Tables.Checks;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>Publishes the coefficients of a formula with their tests and warnings. A regression and a training share
/// this class.</summary>
public sealed class FormulaReport(FormulaModel model, FinishedFit finished, FitRemedies remedies)
{
    private readonly List<Coefficient> _coefficients = model.ListCoefficients(finished.Design);

    /// <inheritdoc cref="FitReport.IsPooled"/>
    public bool IsPooled { get; init; }

    /// <summary>Whether a patient has several records.</summary>
    public bool HasSeveralRows { get; init; }

    /// <summary>The groups that are too small for robust errors.</summary>
    public IReadOnlyList<RareGroup> RareGroups { get; init; } = [];

    private Estimates Estimates => finished.Estimates;

    private bool HasHospitalTerm => model.Formula.Terms.Any(term => term is { HasHospital: true, Variables.Length: 1 });

    private bool CanCompareHospitals =>
        !HasHospitalTerm && (model.HospitalsAlike || finished.Method.IsMixed && Estimates.HospitalDf >= 1);

    /// <summary>Adds the coefficients, how their errors were computed, and what is doubtful about them.</summary>
    public JobResult AddTerms(JobResult result)
    {
        string[] names = [.. _coefficients.Select(coefficient => coefficient.Name)];
        var report = new FitReport(Estimates, names, remedies)
        {
            IsPooled = IsPooled,
            OnlyHospitalsSeparate = model.SeparatesOnlyHospitals(finished.Design, Estimates),
        };
        result = report.AddTo(result);
        if (finished.Fit.Final is null)
            return result;
        foreach (var term in model.Formula.Terms.Except(finished.Design.Columns.Select(column => column.Term)))
            result = result.Warn(
                RegressionFaults.Aliased, $"'{term!.Name}' has no coefficient, because all patients have one value.",
                term.Name);
        result = WarnOfRows(WarnOfExposures(result));
        foreach (var concern in model.Spec.ListConcerns(finished))
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, concern);
        return result;
    }

    /// <summary>Adds the statistics and the tests of a fit that has ended with the sums at its estimates.</summary>
    /// <param name="testsTerms">False if likelihood ratios test the terms.</param>
    public JobResult AddTests(JobResult result, bool testsTerms)
    {
        if (testsTerms && !Estimates.IsPenalised && !finished.Method.Objective.IsWide)
            result = TestTerms(result);
        return model.Spec.AddStatistics(result, finished);
    }

    /// <summary>Hides the numbers that rest on too few hospitals or patients. It follows all tests.</summary>
    public JobResult HideUnfounded(JobResult result)
    {
        if (finished.Fit.Final is null)
            return result;
        if (!CanCompareHospitals)
            result = result.HideEstimates(ListCoefficients(ListColumnsOfHospitals()));
        if (finished.Method.ChooseErrors(finished.Fit) == StandardErrors.Model)
            return result;
        var design = finished.Design;
        var rare = ListCoefficients(
            [.. design.Columns.Where(column => RareGroups.Any(group => group.Supports(column, design)))]);
        rare.RemoveAll(item => result.Terms.Any(term => term.Name == item.Name && term.StandardError is null));
        if (rare.Count == 0)
            return result;
        string[] names = [.. rare.Select(coefficient => coefficient.Name)];
        return result.HideIntervals(rare).HideTests(name => name == CoxTests.Wald).Warn(AnalysisFaults.FewClusters,
            $"The result has no interval and no p-value for {TruncatedList.Quote(names)}. Robust errors would be far "
            + $"too small, because a group has fewer than {SmallCounts.EnoughForRobustErrors} patients. Merge rare "
            + "values, or select more patients.", names);
    }

    // A multinomial model repeats the columns for each class.
    private List<Coefficient> ListCoefficients(List<DesignColumn> chosen)
    {
        var columns = finished.Design.Columns;
        return [.. _coefficients.Where((item, k) =>
            item.Term is not null && chosen.Contains(columns[k % columns.Length]))];
    }

    // The term hospital describes these very hospitals, so it needs no more of them.
    private List<DesignColumn> ListColumnsOfHospitals() =>
        [.. finished.Fit.Moments!.OfHospitals.Select(index => finished.Design.Columns[index])
            .Where(column => column.Term is { HasHospital: false })];

    private JobResult TestTerms(JobResult result)
    {
        var indices = Enumerable.Range(0, _coefficients.Count).ToList();
        foreach (var term in model.Formula.Terms)
            result =
                result.Add(Estimates.ComputeWaldTest(term.Name, indices.Where(k => _coefficients[k].Term == term)));
        var test = finished.Method.Likelihood.HasDispersion ? "F" : "Wald";
        return result.Explain($"Each term's coefficients were tested jointly with a {test} test.");
    }

    private JobResult WarnOfExposures(JobResult result)
    {
        var moments = finished.Fit.Moments!;
        var columns = finished.Design.Columns;
        var constant = ListColumnsOfHospitals();
        string[] names = [.. constant.Select(Name).Distinct()];
        if (names.Length == 0)
            return result;
        var text =
            $"Each hospital has only one value of {TruncatedList.Quote(names)}, so the units of this comparison are "
            + $"the {moments.Hospitals} hospitals rather than their patients. {ExplainExposure()}";
        // The checks of the columns say the same, but know less than the fit.
        return result.ReplaceWarning(CheckFaults.ExposureOfHospitals, text, names);

        // Other levels of the same term may vary within hospitals.
        string Name(DesignColumn column) =>
            columns.Where(designColumn => designColumn.Term == column.Term).All(constant.Contains)
                ? column.Term!.Name
                : column.Name;
    }

    private string ExplainExposure()
    {
        var degreesOfFreedom = Estimates.HospitalDf;
        var oneRow = HasSeveralRows ? " That model needs one row per patient." : "";
        var alike = $"If patients of different hospitals are comparable, {remedies.AdviseOnAlikeHospitals()}.";
        if (HasHospitalTerm || finished.Method.Likelihood.Intercept == InterceptKind.EachHospital)
            return "This model compares patients only within their hospital, so it cannot estimate that. "
                + $"{remedies.AdviseOnHospitalLevelTerm()}{oneRow} {alike}";
        if (model.HospitalsAlike)
            return "Any other difference between them counts as its effect, because the job has hospitals-alike.";
        if (degreesOfFreedom < 1)
            return "There are too few of them to tell this effect from their other differences, so it has no "
                + $"estimate. {alike}";
        if (!finished.Method.IsMixed)
            return "Standard errors that count patients would be far too small, so it has no estimate. "
                + $"{remedies.AdviseOnHospitalLevelTerm()}{oneRow} {alike}";
        if (Estimates.DegreesOfFreedom is not null)
            return $"Its intervals and p-values have {degreesOfFreedom} degrees of freedom.";
        var widening = Significance.Describe("", 0, 1, degreesOfFreedom).High!.Value / Interval.Z975;
        return $"Wald intervals assume many hospitals. Student's t with {degreesOfFreedom} degrees of freedom would "
            + $"make them {NumberText.Of(widening, 3)} times as wide.";
    }

    private JobResult WarnOfRows(JobResult result)
    {
        var method = finished.Method;
        var errors = method.ChooseErrors(finished.Fit);
        if (finished.Fit.Counts!.IsClustered && errors != StandardErrors.Cluster && Estimates.HasStandardErrors)
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "Some patients have several rows, but the standard "
                + "errors treat all rows as independent. They are probably too small."
                + finished.Advise(("errors", "cluster")));
        if (method is { Weights: WeightKind.Precision, Likelihood.HasDispersion: false, Errors: StandardErrors.Model })
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "The standard errors treat each weight as a number "
                + $"of patients, so they depend on the unit of the weights.{finished.Advise(("errors", "hc0"))}");
        if (HasSeveralRows && model.Survival is { Start: null })
            result = result.Warn(AnalysisFaults.EntryTimesMissing,
                $"Patients have several rows, and each counts as at risk from time 0. {remedies.EntryTimes}");
        return result;
    }
}
