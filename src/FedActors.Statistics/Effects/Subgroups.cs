using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>The key <c>subgroups</c>. For each subgroup, one model has that subgroup, and an effect of the treatment in
/// each of its levels. All models use the rows of the main one.</summary>
internal sealed class Subgroups
{
    private const string Key = "subgroups";
    private const int Most = 20;

    // An effect with its error, ends and p-value, and the patients and events of both arms.
    private const int CellsOfLevel = 9;

    private readonly Treatment _treatment;
    private readonly List<Subgroup> _all;

    /// <exception cref="FaultException">A subgroup is no category, or the formula has an interaction with the
    /// treatment.</exception>
    public Subgroups(FormulaModel model, Treatment treatment, ImmutableArray<string> texts)
    {
        if (model.Formula.Terms.Any(term => term.Variables.Length > 1 && term.Variables.Contains(treatment.Variable)))
            throw SettingFault.Forbid(Key, $"the formula has an interaction with '{treatment.Variable.Name}' already");
        if (!model.Formula.HasIntercept)
            throw SettingFault.Forbid(Key, "the formula has no intercept, so it does not compare the arms");
        if (texts.Length > Most)
            throw SettingFault.Forbid(Key, $"a job has at most {Most} of them");
        _treatment = treatment;
        _all = [.. texts.Select(text => Bind(model, text)).DistinctBy(one => one.Variable.Name)];
        FitSeveral.CheckSize(_all.Count, _all.Max(one => one.Model.CreateMethod(one.Model.WidestDesign).Parameters),
            Key);
    }

    /// <summary>Adds the values and the cells of subgroup, treatment and outcome.</summary>
    public void AddTo(Selection selection)
    {
        foreach (var (variable, model) in _all)
        {
            selection.Need(Key, variable.Value);
            selection.Count(new Grouping(Key, variable));
            _treatment.CountCells(selection, Key, variable);
            // Two cuts of one column tell of the patients between them.
            foreach (var earlier in _all.Select(one => one.Variable).TakeWhile(one => one != variable)
                .Where(one => one.Value.Columns.Intersect(variable.Value.Columns).Any()))
                _treatment.CountCells(selection, Key, earlier, variable);
            selection.Need(model.Formula);
        }
    }

    /// <exception cref="FaultException">The patients are too few, or not in exactly two arms.</exception>
    public void Check(CohortCounts counts, int patientsPerCoefficient)
    {
        var widest = _all.Max(one => one.Model.CreateDesign(counts).Columns.Length);
        CoefficientRule.Check(widest, counts.Used, patientsPerCoefficient, $"job.{Key}");
        if (_treatment.ListArms(counts).Length != 2)
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, Key,
                $"Subgroups compare two arms, but '{_treatment.Arms.Name}' has another number of values.",
                "Select two arms with a population, or join arms in a variable.");
    }

    /// <param name="testsLikelihood">Whether likelihood ratios test the interactions, and not Wald's tests.</param>
    public IEnumerable<IAnalysis> ListParts(FormulaFit main, bool testsLikelihood)
    {
        var models = _all.Select(one => one.Model).Concat(testsLikelihood ? _all.Select(RemoveInteraction) : [])
            .ToList();
        var fits = new FitSeveral(
            main.Job, Key, main.MostSums, state => models.ConvertAll(model => main.CreateInput(state, model)))
        {
            Widest = models.Select(model => model.WidestMethod),
        };
        var cells = CellsOfLevel * (1 + _all.Sum(one => one.Variable.Value.Levels.Length));
        yield return fits;
        yield return new Publication(new Disclosure(0) { MostCells = cells },
            (state, result) => Publish(main, state, fits.Estimate(state), result));
    }

    private FormulaModel RemoveInteraction(Subgroup subgroup) =>
        subgroup.Model.WithTerms(
            subgroup.Model.Formula.Terms.SkipLast(1).Append(new FormulaTerm([_treatment.Variable])));

    private Subgroup Bind(FormulaModel model, string text)
    {
        var formula = model.Formula;
        var value = ExpressionText.ReadCategory(text, Key, formula.Binder.Dictionary);
        if (value.Columns.Intersect(_treatment.Arms.Value.Columns.Concat(model.Outcome.Columns)).Any())
            throw SettingFault.Forbid(Key, $"'{value.Name}' reads the treatment or the outcome");
        var subgroup = new Variable(value);
        var terms = formula.Terms.Where(term => !term.Variables.Contains(_treatment.Variable))
            .Select(term => new FormulaTerm([.. term.Variables.Select(one => IsSame(one) ? subgroup : one)])).ToList();
        if (!terms.Exists(term => term.Variables is [var only] && only == subgroup))
            terms.Add(new FormulaTerm([subgroup]));
        // Without a main effect of the treatment, each level gets an effect of its own.
        return new Subgroup(subgroup, model.WithTerms([.. terms, new FormulaTerm([subgroup, _treatment.Variable])]));

        bool IsSame(Variable known) => known.Spline is null && Treatment.IsNamed(known, value.Name);
    }

    private JobResult Publish(FormulaFit main, State state, List<Estimates> fits, JobResult result)
    {
        var counts = main.Cohort.Read(state);
        var labels = main.Model.Labels;
        var arms = _treatment.ListArms(counts);
        var size = MeasureStep(arms);
        var overall = main.CreateDesign(state).Columns.Index()
            .Single(one => one.Item.Term?.Variables.Contains(_treatment.Variable) == true);
        result = _treatment.AddNames(result).AddEffects(Scale(main.Estimate(state), overall.Index, SubgroupRow.All));
        List<SubgroupRow> rows = [CountArms(SubgroupRow.All, "", counts.Read(_treatment.Divide()), arms)];
        foreach (var (k, (variable, model)) in _all.Index())
        {
            var cells = counts.Read(_treatment.Divide(variable));
            var levels = cells.Chunk(cells.Length / variable.Value.Levels.Length).ToList();
            var own = model.CreateDesign(counts).Columns.Index().Where(one => one.Item.Term == model.Formula.Terms[^1])
                .Select(one => (Place: one.Index, Level: one.Item.Factors[0].Index))
                .Where(one => levels[one.Level].Sum() > 0).ToList();
            foreach (var (place, level) in own)
            {
                var name = $"{variable.Name}: {variable.Value.Levels[level]}";
                result = result.AddEffects(Scale(fits[k], place, name))
                    .AddLabel(name, labels.NameLevel(variable.Value, level));
                rows.Add(CountArms(name, variable.Name, levels[level], arms));
            }
            var title = $"interaction: {variable.Name}";
            var test = fits.Count > _all.Count
                ? LikelihoodRatios.Test(title, fits[k], fits[_all.Count + k])
                : TestEquality(title, fits[k], [.. own.Select(one => one.Place)]);
            result = result.Add(test).AddLabel(title, $"Interaction with {labels.Name(variable.Value)}")
                .AddLabel(ResultRoles.NameSubgroup(variable.Name), labels.Name(variable.Value));
            if (own.Exists(one => !fits[k].Exists(one.Place)))
                result = result.Warn(AnalysisFaults.EstimateMissing, $"A level of '{variable.Name}' has no effect. One "
                    + "of its arms has no patients or no events, or only events. Join that level with another.");
        }
        return result.Add(SubgroupRow.Table.Write(rows)).Explain(
            $"For each subgroup, we added it and its interaction with {_treatment.Arms.Name} to the model, on the same "
            + $"patients. The interactions have {(fits.Count > _all.Count ? "likelihood-ratio" : "Wald")} tests, "
            + "without a correction for their number.");

        JobResult.Term Scale(Estimates fit, int place, string name)
        {
            var coefficients = fit.ToCoefficients();
            return coefficients.Publish([.. coefficients.Values.Select((_, k) => k == place ? size : 0)], name);
        }
    }

    // A treatment that is a number has its coefficient for one unit.
    private double MeasureStep(int[] arms) => _treatment.Variable.Value.Kind == ValueKind.Number
        ? _treatment.Assign(arms[1]).Value - _treatment.Assign(arms[0]).Value
        : 1;

    private SubgroupRow CountArms(string name, string subgroup, double[] cells, int[] arms)
    {
        var levels = _treatment.Arms.Value.Levels;
        var byArm = cells.Chunk(cells.Length / levels.Length).ToList();
        var (reference, other) = (arms[0], arms[1]);
        return new SubgroupRow(
            name, subgroup, CountPatients(other), CountEvents(other), CountPatients(reference), CountEvents(reference));

        NamedValue CountPatients(int arm) => new($"patients:{levels[arm]}", byArm[arm].Sum());

        NamedValue CountEvents(int arm) =>
            new($"events:{levels[arm]}", byArm[arm] is [_, var events] ? events : double.NaN);
    }

    private static ResultTest TestEquality(string name, Estimates fit, int[] places)
    {
        if (!fit.HasErrors || !Array.TrueForAll(places, fit.Exists))
            return new ResultTest(name, double.NaN, places.Length - 1, double.NaN);
        var (first, others) = (places[0], places[1..]);
        return Significance.TestAllZero(name, Array.ConvertAll(others, place => fit.Read(place) - fit.Read(first)),
            (i, j) => fit.ReadCovariance(others[i], others[j]) - fit.ReadCovariance(others[i], first)
                - fit.ReadCovariance(first, others[j]) + fit.ReadCovariance(first, first));
    }

    private sealed record Subgroup(Variable Variable, FormulaModel Model);
}
