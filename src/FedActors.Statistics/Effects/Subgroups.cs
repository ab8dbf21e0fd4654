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
/// each of its levels. No subgroup changes the main model, or its rows.</summary>
internal sealed class Subgroups
{
    private const string Key = Subgroup.Key;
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
        _all = [.. texts.Select(text => new Subgroup(model, treatment, text)).DistinctBy(one => one.Name)];
        _all.RemoveAll(one => model.Formula.Changes.LeavesOut(Key, one.Name));
        var parameters = _all.Select(one => one.Model.WidestMethod.Parameters).DefaultIfEmpty().Max();
        FitSeveral.CheckSize(_all.Count, parameters, Key);
    }

    public IEnumerable<string> Names => _all.Select(one => one.Name);

    /// <summary>Adds the values, the groups of subgroup and treatment, and their cells.</summary>
    public void AddTo(Selection selection, int patientsPerCoefficient)
    {
        var arms = _treatment.Arms;
        foreach (var subgroup in _all)
        {
            selection.Read(Key, subgroup.Variable.Value);
            selection.Count(new Grouping(Key, subgroup.Variable));
            selection.Count(new Grouping(Key, subgroup.Variable, arms) { Role = GroupRole.Subgroup });
            foreach (var table in ListRelated(subgroup).Append([subgroup.WithMissing, arms]))
            {
                selection.Count(new Grouping(Key, [.. table, _model.Form.CellOutcome]) { Role = GroupRole.Cells });
                // The classes of a numeric outcome overlap. So their total is not the number of patients.
                selection.Count(new Grouping(Key, table) { Role = GroupRole.Cells });
            }
        }
        new SubgroupRule(_all, _model, arms, patientsPerCoefficient).AddTo(selection);
    }

    /// <exception cref="FaultException">The patients are not in exactly two arms.</exception>
    public void Check(CohortCounts counts)
    {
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
        var fits = new FitSeveral(main.Job, Key, main.MostSums,
            state => [.. models.Select((model, k) => main.CreateInput(state, model, _all[k % _all.Count].Rows))])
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

    // Two cuts of one column tell of the patients between them.
    private IEnumerable<Variable[]> ListRelated(Subgroup subgroup) =>
        from earlier in _all.TakeWhile(one => one != subgroup)
        where earlier.Variable.Value.Columns.Intersect(subgroup.Variable.Value.Columns).Any()
        select new[] { earlier.WithMissing, subgroup.WithMissing, _treatment.Arms };

    private JobResult Publish(FormulaFit main, State state, List<Estimates> fits, JobResult result)
    {
        var counts = main.Cohort.Read(state);
        var cells = main.NameCells(state);
        var labels = main.Model.Labels;
        var arms = _treatment.ListArms(counts);
        var size = MeasureStep(arms);
        var overall = main.CreateDesign(state).Columns.Index()
            .Single(one => one.Item.Term?.Variables.Contains(_treatment.Variable) == true);
        var all = new Line(SubgroupRow.All, "", cells.Tabulate(_treatment.Arms), [], counts.Tabulate(_treatment.Arms));
        List<Line> lines = [all];
        result = AddEffect(_treatment.AddNames(result), main.Estimate(state), overall.Index, lines[0]);
        foreach (var (k, subgroup) in _all.Index())
        {
            var (variable, model) = (subgroup.Variable, subgroup.Model);
            var table = cells.Tabulate(subgroup.WithMissing, _treatment.Arms);
            var sizes = counts.Tabulate(subgroup.WithMissing, _treatment.Arms);
            var related = ListRelated(subgroup).Select(variables =>
                Cells.Join(cells.Tabulate(variables)[Any, Any, Any, Any], counts.Tabulate(variables)[Any, Any, Any]));
            var own = model.CreateDesign(counts).Columns.Index().Where(one => one.Item.Term == model.Formula.Terms[^1])
                .Select(one => (Place: one.Index, Level: one.Item.Factors[0].Index))
                .Where(one => arms.Any(arm => sizes.Count(one.Level, arm) > 0)).ToList();
            foreach (var (place, level) in own)
            {
                var name = $"{variable.Name}: {variable.Value.Levels[level]}";
                lines.Add(new Line(name, variable.Name, table, [level], sizes) { Related = Cells.Join(related) });
                result = AddEffect(result, fits[k], place, lines[^1]).AddLabel(name, subgroup.NameLevel(level));
            }
            var title = $"interaction: {variable.Name}";
            var test = fits.Count > _all.Count
                ? LikelihoodRatios.Test(title, fits[k], fits[_all.Count + k])
                : TestEquality(title, fits[k], [.. own.Select(one => one.Place)]);
            var tested = table.Select(own.Select(one => one.Level), arms, cells.Classes);
            result = result.Add(test, cells.SettleEffect(tested))
                .AddLabel(title, $"Interaction with {labels.Name(variable.Value)}")
                .AddLabel(ResultRoles.NameSubgroup(variable.Name), labels.Name(variable.Value));
            if (counts.Read(variable).Sum() < counts.Used)
                result = result.Warn(AnalysisFaults.InputsChanged,
                    $"Some patients have no value in '{variable.Name}'. Its rows and its test leave them out.",
                    variable.Name);
            if (own.Exists(one => !fits[k].Exists(one.Place)))
                result = result.Warn(AnalysisFaults.EstimateMissing,
                    $"A level of '{variable.Name}' has no estimate. One "
                    + "of its arms has no patients or no events, or only events. Join that level with another.",
                    variable.Name);
        }
        return AddCounts(result, lines, arms).Explain(
            $"For each subgroup, we added it and its interaction with '{_treatment.Arms.Name}' to the model. Each "
            + "such model used the analysed patients who have a value in its subgroup. The interactions have "
            + $"{(fits.Count > _all.Count ? "likelihood-ratio" : "Wald")} tests, without a correction for their "
            + "number.");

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
            var line = lines[row];
            return isEvents
                ? line.Select([arm], [ColumnSizes.Yes])
                : Cells.Join(line.Related, line.Patients[[.. line.Level, arm]]);
        });

        NamedValue CountPatients(Line line, int arm) =>
            new($"patients:{levels[arm]}", line.Patients.Count([.. line.Level, arm]));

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

    /// <summary>One row of the forest plot.</summary>
    /// <param name="Table">Its last dimensions are the arm and the outcome.</param>
    /// <param name="Level">The place of the row in the other dimensions.</param>
    /// <param name="Patients">The same table without the outcome.</param>
    private sealed record Line(string Name, string Subgroup, CrossTable Table, int[] Level, CrossTable Patients)
    {
        /// <summary>The totals of the tables that cross its subgroup with other cuts of the same column.</summary>
        public Cells Related { get; init; } = Cells.None;

        public Cells Select(int[] arms, IEnumerable<int>? classes) =>
            Cells.Join(Related, Table.Select([.. Level.Select(int[] (level) => [level]), arms, classes]));
    }
}
