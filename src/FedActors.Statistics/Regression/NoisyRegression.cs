using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>The analysis <c>regression</c> with differential privacy. Levels are not counted first, so every declared
/// level gets a column. See NoisyFits.md.</summary>
internal sealed class NoisyRegression
{
    private const string Key = "formula";

    private readonly RegressionPlan _plan;
    private readonly IProvenWithNoise _family;
    private readonly RowFilter _filter;
    private readonly Design _design;
    private readonly NoisyModel _noisy;

    // The design without its intercepts.
    private readonly Design _slopes;

    private NoisyRegression(RegressionPlan plan, IProvenWithNoise family, JobContext job)
    {
        _plan = plan;
        _family = family;
        _filter = RowFilter.Parse(job);
        _design = Model.Spec.CreateDesign(Formula, ListLevels);
        if (_design.Columns.Length > NoisyModel.MaxParameters)
            throw Formula.Refuse(
                $"With differential privacy, a formula has at most {NoisyModel.MaxParameters} coefficients.",
                "Use fewer terms, or analysis = train.");
        _slopes = new Design(Formula, hasOtherIntercept: true, ListLevels);
        var selection = SelectRows(Model, family);
        var likelihood = family.CreateNoisy(Model);
        var need = NoisyModel.CreateSampleSizeRule(_design.Columns.Length, hasEvents: selection.Event is not null);
        var cohort = new NoisyCohort(job, selection, NoisyModel.PlanBudget(job), need)
        {
            Columns = new(job)
            {
                Design = _slopes,
                Outcome = Model.Outcome,
                Values = RegressionRow.Declare(Formula.Offsets, Model.Survival?.Time),
                ModelOperations = (likelihood.Intercepts + 2) * _design.Columns.Length * _design.Columns.Length,
            },
        };
        _noisy = new NoisyModel(cohort, likelihood, [.. _slopes.Columns.Select(FindRange)])
        {
            Offset = Formula.Offsets.IsEmpty ? null : SumRanges(Formula.Offsets),
            HasLongTail = new LongTails(Model, _slopes, likelihood).IsInInputs,
        };
    }

    private FormulaModel Model => _plan.Model;

    private Formula Formula => Model.Formula;

    /// <exception cref="FaultException">The job has a fault, or a part that no proof covers.</exception>
    public static IAnalysis Create(RegressionSettings settings, RegressionFamily family, JobContext job)
    {
        if (family is not IProvenWithNoise proven)
            throw family.RefuseNoise();
        RequireProvenKeys(settings);
        var plan = new RegressionPlan(settings, family, job.Columns, ModelChanges.None);
        RequireProvenTerms(plan.Model);
        if (settings.Effects is { } treatment)
            return new NoisyEffects(plan, proven, treatment, job).CreateAnalysis();
        var regression = new NoisyRegression(plan, proven, job);
        var names = plan.Model.ListCoefficients(regression._design).ConvertAll(coefficient => coefficient.Name);
        var contrasts = new Contrasts(settings.Contrasts, names);
        var limits = plan.DescribeLimits(names.Count * names.Count + contrasts.Limits.MaxCells);
        var publication = new PublicationStage(
            limits, (state, result) =>
                regression.AddCovariancesAndContrasts(state, regression.Publish(state, result), contrasts));
        return new AnalysisSequence(regression._noisy.Cohort, regression._noisy.ListSums(), publication);
    }

    /// <summary>The rows with every value.</summary>
    public static Selection SelectRows(FormulaModel model, IProvenWithNoise family)
    {
        var selection = new Selection();
        family.SelectOutcome(model, selection);
        selection.RequireFormula(model.Formula);
        return selection;
    }

    private static void RequireProvenKeys(RegressionSettings settings)
    {
        const string Remove = "Remove the key.";
        if (settings.L2 > 0)
            throw NoiseFaults.RefuseUnproven("l2", "a ridge penalty", Remove);
        if (settings.Mice is not null)
            throw NoiseFaults.RefuseUnproven("mice", "an imputation", "Remove it. The job then uses complete cases.");
        if (!settings.Subgroups.IsEmpty)
            throw NoiseFaults.RefuseUnproven("subgroups", "subgroups", "Write an interaction and a contrast.");
        if (settings.Test == TestMethod.Lrt)
            throw NoiseFaults.RefuseUnproven("test", "a likelihood-ratio test", Remove);
        if (settings is { Effects: not null, Contrasts.IsEmpty: false })
            throw SettingFault.Forbid("contrasts", "with differential privacy, a job has either effects or contrasts");
        if (settings.Firth)
            throw NoiseFaults.RefuseUnproven("firth", "Firth's correction", "Remove the key, and merge rare values.");
        if (settings.Weights is not null)
            throw NoiseFaults.RefuseUnproven("weights", "weights", Remove);
        if (settings.Propensity is not null)
            throw NoiseFaults.RefuseUnproven(
                "propensity", "propensity weights", "Adjust for its terms in the formula.");
        if (settings.Errors is not (null or ErrorMethod.Model))
            throw NoiseFaults.RefuseUnproven("errors", "robust errors",
                "Remove the key. For patients with several rows, set privacy.rows-per-patient.");
        if (settings.ByHospital)
            throw NoiseFaults.RefuseUnproven(
                "by-hospital", "a fit at each hospital", "Remove the key, and write an interaction with hospital.");
        if (settings.LeaveOneHospitalOut)
            throw NoiseFaults.RefuseUnproven("leave-one-hospital-out", "an evaluation at individual hospitals", Remove);
    }

    private static void RequireProvenTerms(FormulaModel model)
    {
        if (model.Formula.HasHospitalStrata)
            throw NoiseFaults.RefuseUnproven(
                Key, "strata(hospital), because one patient changes their hospital's intercept",
                "Write hospital as a term.");
        if (model.Formula.HasRandomIntercept)
            throw NoiseFaults.RefuseUnproven(Key, "a random intercept", "Write hospital as a term.");
        if (!model.Formula.HasIntercept)
            throw NoiseFaults.RefuseUnproven(Key, "a formula without an intercept", "Keep the intercept.");
        if (model.Survival?.Start is not null)
            throw NoiseFaults.RefuseUnproven(Key, "entry times", "Write Surv(days, died).");
    }

    private static ValueRange SumRanges(IEnumerable<Expression> values) => values
        .Select(value => NoisyCohort.RequireRange(value, Key))
        .Aggregate((sum, next) => new ValueRange(sum.Low + next.Low, sum.High + next.High));

    // Null for an indicator.
    private static ValueRange? FindRange(DesignColumn column)
    {
        if (column.Factors.All(IsIndicator))
            return null;
        return column.Factors.Select(FindRange)
            .Aggregate((product, next) => ValueRange.Follow(x => x[0] * x[1], product, next));
    }

    private static ValueRange FindRange(DesignFactor factor)
    {
        if (IsIndicator(factor))
            return ValueRange.YesOrNo;
        var range = NoisyCohort.RequireRange(factor.Variable.Value, Key);
        if (factor.Variable.Spline is not { } spline)
            return range;

        // The range of an input only guides the first histogram, so a grid is good enough.
        var values = Enumerable.Range(0, 101).Select(k => spline.Evaluate(range.Low + range.Width * k / 100));
        var columnValues = values.Select(basis => basis[factor.Index]).ToList();
        return new ValueRange(columnValues.Min(), Math.Max(columnValues.Max(), columnValues.Min() + 1e-3));
    }

    private static bool IsIndicator(DesignFactor factor) => factor.Variable is { HasLevels: true }
        or { Value.Kind: ValueKind.Boolean }
        or { Spline: null, Value.Column: { Minimum: 0, Maximum: 1, Step: 1 } };

    // Lists the declared levels, because the observed ones are private. Omits levels that the filter excludes.
    private ImmutableArray<int> ListLevels(Variable variable)
    {
        var levels = _filter.ListPossibleLevels(variable.Value);
        if (levels.Length < Math.Min(2, variable.Value.Levels.Length))
            throw Formula.Refuse($"job.where leaves '{variable.Name}' fewer than two values.", "Remove its terms.");
        return levels;
    }

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        var coefficients = new NoisyCoefficients(_noisy, state);
        var estimates = _design.Columns.Select((column, k) => new NamedEstimate(column.Name, coefficients.Read(k)))
            .ToList();
        var hiddenEstimates = estimates.Where((_, k) => !coefficients.IsShown(k)).ToList();
        result = Model.WithLabels(result, _design) with
        {
            Converged = coefficients.Refusal is null ? true : null,
            Terms = [.. estimates.Select(
                estimate =>
                    hiddenEstimates.Contains(estimate) ? JobResult.Term.Hide(estimate.Name) : estimate.Publish())],
            Methods = [.. result.Methods, .. DescribeMethod()],
        };
        result = NoisyEstimate.AddNoiseTable(result, estimates.Except(hiddenEstimates));
        foreach (var term in Formula.Terms)
            result = ComputeWaldTest(term, coefficients) is { } test ? result.Add(test) : result;
        result = new LongTails(Model, _slopes, _noisy.Family).Warn(state, result);
        if (hiddenEstimates.Count > 0)
            return result.Warn(
                NoiseFaults.HiddenByNoise, ExplainHidden(coefficients, hiddenEstimates),
                hiddenEstimates.Select(estimate => estimate.Name));
        var values = estimates.ConvertAll(estimate => (double?)estimate.Estimate.Value);
        return ScoreText.AddTo(result, Model, _design, values, ListLevels, _noisy.Cohort.Context);
    }

    // Adds covariances and contrasts. They are post-processing of the private sums, and cost no privacy budget.
    private JobResult AddCovariancesAndContrasts(AnalysisState state, JobResult result, Contrasts contrasts)
    {
        var noisy = new NoisyCoefficients(_noisy, state);
        var coefficients = new Coefficients(
            [.. result.Terms.Select(term => term.Estimate ?? double.NaN)],
            (i, j) => noisy.IsShown(i) && noisy.IsShown(j) ? noisy.ReadCovariance(i, j) : double.NaN, _ => null);
        return contrasts.AddTo(
            result with { Covariance = coefficients.ListCovariances() }, coefficients);
    }

    // The Wald test that all of a term's coefficients are zero; null if any of them is suppressed.
    private ResultTest? ComputeWaldTest(FormulaTerm term, NoisyCoefficients coefficients)
    {
        int[] columns = [.. Enumerable.Range(0, _design.Columns.Length).Where(k => _design.Columns[k].Term == term)];
        if (columns.Length == 0 || !Array.TrueForAll(columns, coefficients.IsShown))
            return null;
        var values = Array.ConvertAll(columns, k => coefficients.Read(k).Value);
        return Significance.TestAllZero(
            term.Name, values, (i, j) => coefficients.ReadCovariance(columns[i], columns[j]));
    }

    private string? AdviseOnLevels() =>
        Formula.Variables.Any(variable => variable.Value.Kind == ValueKind.Category)
            ? "A rare value of a category can hide all others. Leave it out with where."
            : null;

    private string ExplainHidden(NoisyCoefficients coefficients, List<NamedEstimate> hiddenEstimates)
    {
        const string More = "Include more patients, use fewer terms, or raise privacy.epsilon.";
        if (coefficients.Refusal is { } refusal)
        {
            string?[] sentences =
                ["The noise hides all coefficients.", refusal, _family.AdviseOnNoise(Model), AdviseOnLevels(), More];
            return string.Join(' ', sentences.OfType<string>());
        }
        string[] numbers = [.. coefficients.UnresolvedNumbers.Select(k => _design.Columns[k].Name)];
        if (numbers.Length > 0)
            return $"The noise hides all coefficients, because the fit could not adjust for "
                + $"{TruncatedList.Quote(numbers)}. Such a variable covers only a small part of its range, or "
                + $"resembles another term. Declare a narrower range, or cap it with pmin() and pmax(). {More}";
        return $"The noise hides {TruncatedList.Quote([.. hiddenEstimates.Select(estimate => estimate.Name)])}. "
            + $"Such a term is rare, has few events, or resembles another term. Merge or remove rare values. {More}";
    }

    private IEnumerable<string> DescribeMethod()
    {
        yield return $"We fitted {Model.Spec.Title}, {Formula.Text}, by a noisy Newton method (after Avella-Medina, "
            + "Bradshaw and Loh 2023). Each patient's score was clipped, at a length chosen from a noisy histogram.";
        foreach (var sentence in Model.DescribeTerms(ListLevels))
            yield return sentence;
        var dispersion = _noisy.Family.OutcomeRange is null ? "" : ", with one estimated dispersion";
        yield return $"Standard errors are model-based{dispersion}, and were raised where the sandwich estimate was "
            + "larger. They account for the noise, as do the 95% Wald intervals and the two-sided p-values.";
        yield return "A rule on the noisy sums hid coefficients that the noise made unreliable. If a few patients have "
            + "extreme values, clipping can shift an estimate from the ordinary one, and the rule does not detect "
            + "that.";
    }
}
