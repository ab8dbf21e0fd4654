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
    private const int Any = CrossTable.Any;

    // An effect with its error, ends and p-value, and the patients and events of both arms.
    private const int CellsOfLevel = 9;

    private readonly FormulaModel _model;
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
        _model = model;
        _treatment = treatment;
        _all = [.. texts.Select(text => Bind(model, text)).DistinctBy(one => one.Variable.Name)];
        _all.RemoveAll(one => model.Formula.Changes.LeavesOut(Key, one.Variable.Name));
        var parameters = _all.Select(one => one.Model.WidestMethod.Parameters).DefaultIfEmpty().Max();
        FitSeveral.CheckSize(_all.Count, parameters, Key);
    }

    public IEnumerable<string> Names => _all.Select(one => one.Variable.Name);

    /// <summary>Adds the values, the groups of subgroup and treatment, and their cells.</summary>
    public void AddTo(Selection selection)
    {
        var arms = _treatment.Arms;
        foreach (var (variable, _) in _all)
        {
            selection.Need(Key, variable.Value);
            selection.Count(new Grouping(Key, variable));
            selection.Count(new Grouping(Key, variable, arms) { Role = GroupRole.Subgroup });
            foreach (var table in ListRelated(variable).Append([variable, arms]))
                selection.Count(new Grouping(Key, [.. table, _model.Form.CellOutcome]) { Role = GroupRole.Cells });
        }
    }

    /// <exception cref="FaultException">The patients are too few, or not in exactly two arms.</exception>
    public void Check(CohortCounts counts, int patientsPerCoefficient)
    {
        var widest = _all.Select(one => one.Model.CreateDesign(counts).Columns.Length).DefaultIfEmpty().Max();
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
        var subgroup = new Variable(formula.Changes.Join(Key, value));
        var terms = formula.Terms.Where(term => !term.Variables.Contains(_treatment.Variable))
            .Select(term => new FormulaTerm([.. term.Variables.Select(one => IsSame(one) ? subgroup : one)])).ToList();
        if (!terms.Exists(term => term.Variables is [var only] && only == subgroup))
            terms.Add(new FormulaTerm([subgroup]));
        // Without a main effect of the treatment, each level gets an effect of its own.
        return new Subgroup(subgroup, model.WithTerms([.. terms, new FormulaTerm([subgroup, _treatment.Variable])]));

        bool IsSame(Variable known) => known.Spline is null && Treatment.IsNamed(known, value.Name);
    }

    // Two cuts of one column tell of the patients between them.
    private IEnumerable<Variable[]> ListRelated(Variable subgroup) =>
        from earlier in _all.Select(one => one.Variable).TakeWhile(one => one != subgroup)
        where earlier.Value.Columns.Intersect(subgroup.Value.Columns).Any()
        select new[] { earlier, subgroup, _treatment.Arms };

    private JobResult Publish(FormulaFit main, State state, List<Estimates> fits, JobResult result)
    {
        var counts = main.Cohort.Read(state);
        var cells = main.NameCells(state);
        var labels = main.Model.Labels;
        var arms = _treatment.ListArms(counts);
        var size = MeasureStep(arms);
        var overall = main.CreateDesign(state).Columns.Index()
            .Single(one => one.Item.Term?.Variables.Contains(_treatment.Variable) == true);
        List<Line> lines =
            [new(SubgroupRow.All, "", cells.Tabulate(_treatment.Arms), [], counts.Read(_treatment.Arms))];
        result = AddEffect(_treatment.AddNames(result), main.Estimate(state), overall.Index, lines[0]);
        foreach (var (k, (variable, model)) in _all.Index())
        {
            var table = cells.Tabulate(variable, _treatment.Arms);
            var sizes = counts.Read(variable, _treatment.Arms).Chunk(_treatment.Arms.Value.Levels.Length).ToList();
            var related = ListRelated(variable).Select(variables => cells.Tabulate(variables)[Any, Any, Any, Any]);
            var own = model.CreateDesign(counts).Columns.Index().Where(one => one.Item.Term == model.Formula.Terms[^1])
                .Select(one => (Place: one.Index, Level: one.Item.Factors[0].Index))
                .Where(one => sizes[one.Level].Sum() > 0).ToList();
            foreach (var (place, level) in own)
            {
                var name = $"{variable.Name}: {variable.Value.Levels[level]}";
                lines.Add(
                    new Line(name, variable.Name, table, [level], sizes[level]) { Related = Cells.Join(related) });
                result = AddEffect(result, fits[k], place, lines[^1]).AddLabel(
                    name, labels.NameSubgroup(variable.Value, level));
            }
            var title = $"interaction: {variable.Name}";
            var test = fits.Count > _all.Count
                ? LikelihoodRatios.Test(title, fits[k], fits[_all.Count + k])
                : TestEquality(title, fits[k], [.. own.Select(one => one.Place)]);
            result = result.Add(test, cells.SettleEffect(table.Select(null, arms, cells.Classes)))
                .AddLabel(title, $"Interaction with {labels.Name(variable.Value)}")
                .AddLabel(ResultRoles.NameSubgroup(variable.Name), labels.Name(variable.Value));
            if (own.Exists(one => !fits[k].Exists(one.Place)))
                result = result.Warn(AnalysisFaults.EstimateMissing,
                    $"A level of '{variable.Name}' has no estimate. One "
                    + "of its arms has no patients or no events, or only events. Join that level with another.");
        }
        return AddCounts(result, lines, arms).Explain(
            $"For each subgroup, we added it and its interaction with '{_treatment.Arms.Name}' to the model, on the "
            + $"same patients. The interactions have {(fits.Count > _all.Count ? "likelihood-ratio" : "Wald")} tests, "
            + "without a correction for their number.");

        JobResult AddEffect(JobResult soFar, Estimates fit, int place, Line line)
        {
            var coefficients = fit.ToCoefficients();
            var effect =
                coefficients.Publish([.. coefficients.Values.Select((_, k) => k == place ? size : 0)], line.Name);
            return soFar.AddEffect(effect, cells.SettleEffect(line.Select(arms, cells.Classes)));
        }
    }

    // A treatment that is a number has its coefficient for one unit.
    private double MeasureStep(int[] arms) => _treatment.Variable.Value.Kind == ValueKind.Number
        ? _treatment.Assign(arms[1]).Value - _treatment.Assign(arms[0]).Value
        : 1;

    private JobResult AddCounts(JobResult result, List<Line> lines, int[] arms)
    {
        var levels = _treatment.Arms.Value.Levels;
        var (reference, other) = (arms[0], arms[1]);
        var rows = lines.Select(line => new SubgroupRow(line.Name, line.Subgroup,
            CountPatients(line, other), CountEvents(line, other),
            CountPatients(line, reference), CountEvents(line, reference)));
        return result.Add(SubgroupRow.Table.Write(rows), (row, column) =>
        {
            var arm = levels.IndexOf(column[(column.IndexOf(':') + 1)..]);
            var isEvents = column.StartsWith("events", StringComparison.Ordinal);
            return lines[row].Select([arm], [isEvents ? ColumnSizes.Yes : Any]);
        });

        NamedValue CountPatients(Line line, int arm) => new($"patients:{levels[arm]}", line.Patients[arm]);

        NamedValue CountEvents(Line line, int arm) => new($"events:{levels[arm]}",
            _model.Form.Event is null ? double.NaN : line.Table.Count([.. line.Level, arm, ColumnSizes.Yes]));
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

    /// <summary>One row of the forest plot.</summary>
    /// <param name="Table">Its last dimensions are the arm and the outcome.</param>
    /// <param name="Level">The place of the row in the other dimensions.</param>
    /// <param name="Patients">Of each arm.</param>
    private sealed record Line(string Name, string Subgroup, CrossTable Table, int[] Level, double[] Patients)
    {
        /// <summary>The totals of the tables that cross its subgroup with other cuts of the same column.</summary>
        public Cells Related { get; init; } = Cells.None;

        public Cells Select(int[] arms, IEnumerable<int>? classes) =>
            Cells.Join(Related, Table.Select([.. Level.Select(int[] (level) => [level]), arms, classes]));
    }
}
