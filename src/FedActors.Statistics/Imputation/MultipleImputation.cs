using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>The section <c>mice</c>: impute, fit each imputation, and pool. See
/// Imputation.md.
/// </summary>
internal sealed class MultipleImputation
{
    private readonly ImputationPlan _plan;
    private readonly FormulaFit _main;
    private readonly ChainedEquations _chains;
    private readonly ParallelFitStage _fits;

    /// <exception cref="FaultException">FA-4100: the sums would be too large.</exception>
    public MultipleImputation(ImputationPlan plan, FormulaFit main, int patientsPerCoefficient)
    {
        var predictors = plan.ListPredictors(FormulaModel.ListAllLevels);
        var widest = plan.Targets.Select((_, column) => ImputationModels.CountParameters(predictors, column))
            .Append(plan.Model.WidestDesign.Columns.Length).Max();
        ParallelFitStage.CheckSize(plan.Settings.M, widest, "mice");
        _plan = plan;
        _main = main;
        _chains = new ChainedEquations(plan, main, patientsPerCoefficient);
        _fits = new ParallelFitStage(main.Context, "fit", main.MaxSums, ListInputs)
        {
            Widest = Enumerable.Repeat(plan.Model.WidestMethod, plan.Settings.M),
        };
    }

    private int Imputations => _plan.Settings.M;

    /// <summary>They take the place of the main fit.</summary>
    public IEnumerable<IAnalysis> ListParts() => [_chains, _fits];

    /// <summary>The fit whose warnings count: one that has failed, if there is any.</summary>
    public Fit ChooseFit(AnalysisState state) =>
        _fits.Read(state).MaxBy(fit => (fit.Search!.Status, fit.Search.Aliased.Length))!;

    /// <summary>The first completed table, and its fit.</summary>
    public (FitInput Input, Fit Fit) ReadFirst(AnalysisState state) => (ListInputs(state)[0], _fits.Read(state)[0]);

    public Coefficients Pool(AnalysisState state) => ReadRules(state).Pool();

    /// <summary>Replaces the terms of one fit with the pooled ones, and adds their tests.</summary>
    public JobResult AddTo(JobResult result, AnalysisState state)
    {
        var design = _main.CreateDesign(state);
        var rules = ReadRules(state);
        var pooled = rules.Pool();
        var indices = Enumerable.Range(0, design.Columns.Length).ToList();
        result = result with { Terms = [.. indices.Select(k => pooled.Publish(k, design.Columns[k].Name))] };
        foreach (var term in _plan.Model.Formula.Terms)
            result = result.Add(rules.Test(term.Name, [.. indices.Where(k => design.Columns[k].Term == term)]));
        var shares =
            indices.ConvertAll(own => rules.ComputeLambda(Coefficients.CreateUnitContrast(own, indices.Count)));
        var missing = _chains.CountMissing(state);
        var incomplete = Enumerable.Range(0, missing.Length).Where(target => missing[target] > 0).ToList();
        var small = result.SmallCounts;
        var imputed =
            incomplete.Select(target => new ImputedRow(_plan.GetTargetName(target), small.Round(missing[target])));
        result = result.Add(ImputedRow.Table.Write(imputed))
            .Add(ImputationRow.Table.Write(
                design.Columns.Zip(shares, (column, share) => new ImputationRow(column.Name, share))));
        result = result with { Methods = [.. result.Methods, .. Describe(state, incomplete)] };
        var largestShare = shares.Where(double.IsFinite).DefaultIfEmpty().Max();
        return _chains.ReadConcerns(state).AddTo(result, largestShare);
    }

    private RubinsRules ReadRules(AnalysisState state)
    {
        var fits = _fits.Estimate(state);
        var counts = _main.Cohort.Read(state);
        var observations = _plan.Model.Survival is null ? counts.Used : counts.WithEvent;
        var degreesOfFreedom = observations - _main.CreateDesign(state).Columns.Length;
        return new RubinsRules(fits.ConvertAll(fit => fit.ToCoefficients()), Math.Max(1, degreesOfFreedom));
    }

    private List<FitInput> ListInputs(AnalysisState state)
    {
        var design = _main.CreateDesign(state);
        var method = _plan.Model.CreateMethod(design);
        return [.. Enumerable.Range(0, Imputations).Select(imputation => new FitInput(method, (patients, _) =>
            new(Tabulate(design, _chains.Complete(state, patients, imputation)))))];
    }

    // A missing value that no draw could fill makes the sum unusable, so the job ends.
    private PatientTable Tabulate(Design design, Completed completed)
    {
        var rows = _plan.Model.TabulateUncached(design, completed.Records, weights: null, completed.Outcomes);
        var hasMissing = _plan.Model.Formula.Variables
            .Any(variable => Array.Exists(variable.Value.Evaluate(completed.Records), double.IsNaN));
        return hasMissing ? throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
            "The imputation found no value that the formula can use.", "job.mice",
            "Guard the term, as in log(pmax(a - b, 0.1)), or add its columns to the list mice.complete.")) : rows;
    }

    private IEnumerable<string> Describe(AnalysisState state, List<int> incomplete)
    {
        if (incomplete.Count == 0)
        {
            yield return "No analysed patient had a missing value, so nothing was imputed.";
            yield break;
        }
        var cycles = _chains.GetDrawSchedule(state).Length / incomplete.Count;
        var outcome = _plan.Model.Survival is null ? "the outcome" : "the event, each hospital's Nelson-Aalen estimate";
        var auxiliary = _plan.Settings.Auxiliary.IsEmpty ? "" : $", with {string.Join(", ", _plan.Settings.Auxiliary)}";
        yield return $"Missing values were imputed {Imputations} times by chained equations, in {cycles} "
            + $"{(cycles == 1 ? "cycle" : "cycles")}, assuming that they are missing at random. Numeric columns used a "
            + $"Bayesian linear model, and categories a logistic one. The predictors were {outcome} and all columns of "
            + $"the formula{auxiliary}. Imputed values stayed at their hospital.";
        if (_plan.HasHospitalIntercepts)
            yield return "In these models, each hospital had its own intercept, with a weak normal prior.";
        if (incomplete.Select(_plan.FindScale).OfType<InvertibleTransform>().ToList() is [_, ..] scales)
            yield return $"We imputed on these scales: "
                + $"{string.Join(", ", scales.Select(transform => transform.Value.Name))}.";
        yield return incomplete.Exists(_plan.IsOutcome)
            ? "We imputed the outcome too. Any count of events includes only observed ones."
            : "We did not impute the outcome.";
        if (incomplete.Exists(_plan.UsesPredictiveMeanMatching))
            yield return "The outcome was imputed by predictive mean matching, with donors from the same hospital. A "
                + $"hospital with fewer than {MatchingDonors.Min} donors rounded the draws of the linear model.";
        yield return "Estimates were pooled by Rubin's rules. The 95% intervals and two-sided p-values use Student's "
            + "t, with the degrees of freedom of Barnard and Rubin. Each term was tested jointly with the D1 test.";
    }
}
