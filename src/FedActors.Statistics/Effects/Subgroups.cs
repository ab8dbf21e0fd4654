using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>The key <c>subgroups</c>. For each subgroup, one model has that subgroup, and an effect of the treatment in
/// each of its levels. No subgroup changes the main model, or its rows.</summary>
internal sealed class Subgroups
{
    /// <summary>Begins the name of each test.</summary>
    public const string Interaction = "interaction: ";

    private const string Key = Subgroup.Key;
    private const int MaxSubgroups = 20;

    // An effect with its error, ends and p-value, and the patients and events of both arms.
    private const int CellsOfLevel = 9;

    private readonly FormulaModel _model;
    private readonly Treatment _treatment;
    private readonly List<Subgroup> _subgroups;

    /// <exception cref="FaultException">A subgroup is no category, or the formula has an interaction with the
    /// treatment.</exception>
    public Subgroups(FormulaModel model, Treatment treatment, ImmutableArray<string> texts)
    {
        if (model.Formula.Terms.Any(term => term.Variables.Length > 1 && term.Variables.Contains(treatment.Variable)))
            throw SettingFault.Forbid(Key, $"the formula already has an interaction with '{treatment.Variable.Name}'");
        if (!model.Formula.HasIntercept)
            throw SettingFault.Forbid(Key, "the formula has no intercept, so it does not compare the arms");
        if (texts.Length > MaxSubgroups)
            throw SettingFault.Forbid(Key, $"a job has at most {MaxSubgroups} of them");
        _model = model;
        _treatment = treatment;
        _subgroups =
            [.. texts.Select(text => new Subgroup(model, treatment, text)).DistinctBy(subgroup => subgroup.Name)];
        _subgroups.RemoveAll(subgroup => model.Formula.Changes.LeavesOut(Key, subgroup.Name));
        var parameters = _subgroups.Select(subgroup => subgroup.Model.WidestMethod.Parameters).DefaultIfEmpty().Max();
        ParallelFitStage.CheckSize(_subgroups.Count, parameters, Key);
    }

    public IReadOnlyList<Subgroup> All => _subgroups;

    public static FaultException RefuseArms(Treatment treatment) =>
        SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, Key,
            $"Subgroups compare two arms, but '{treatment.Arms.Name}' does not have exactly two values.",
            "Select two arms with a population, or merge arms in a variable.");

    /// <summary>The result with the labels of a subgroup's heading and test.</summary>
    public static JobResult AddLabels(JobResult result, Variable subgroup, Labels labels) => result
        .AddLabel(Interaction + subgroup.Name, $"Interaction with {labels.GetLabel(subgroup.Value)}")
        .AddLabel(ResultRoles.NameSubgroup(subgroup.Name), labels.GetLabel(subgroup.Value));

    /// <summary>Adds the values, and counts the patients and events of each level and arm.</summary>
    public void AddTo(Selection selection, int patientsPerCoefficient)
    {
        var arms = _treatment.Arms;
        foreach (var subgroup in _subgroups)
        {
            var requested = subgroup.RequestedVariable;
            selection.Read(Key, requested.Value);
            Variable[][] tables =
            [
                [subgroup.Variable], [subgroup.Variable, arms],
                [requested, arms], [requested, arms, _model.Spec.EventOrOutcome],
            ];
            foreach (var table in tables)
                selection.Count(new Grouping(Key, table) { Role = GroupRole.Counted });
        }
        new SubgroupRule(_subgroups, _model, arms, patientsPerCoefficient).AddTo(selection);
    }

    /// <exception cref="FaultException">The patients are not in exactly two arms.</exception>
    public void Check(CohortCounts counts)
    {
        if (_treatment.ListArms(counts).Length != 2)
            throw RefuseArms(_treatment);
    }

    /// <param name="usesLikelihoodRatio">Whether likelihood ratios test the interactions, and not Wald's tests.</param>
    public IEnumerable<IAnalysis> ListParts(FormulaFit main, bool usesLikelihoodRatio)
    {
        var models = _subgroups.Select(subgroup => subgroup.Model)
            .Concat(usesLikelihoodRatio ? _subgroups.Select(RemoveInteraction) : [])
            .ToList();
        var fits = new ParallelFitStage(main.Context, Key, main.MaxSums,
            state =>
                [.. models.Select((model, k) => main.CreateInput(state, model, _subgroups[k % _subgroups.Count].Rows))])
        {
            Widest = models.Select(model => model.WidestMethod),
        };
        var cells = CellsOfLevel * (1 + _subgroups.Sum(subgroup => subgroup.RequestedVariable.Value.Levels.Length));
        yield return fits;
        yield return new PublicationStage(new AnalysisLimits(0) { MaxCells = cells },
            (state, result) => Publish(main, state, fits.Estimate(state), result));
    }

    private FormulaModel RemoveInteraction(Subgroup subgroup) =>
        subgroup.Model.WithTerms(
            subgroup.Model.Formula.Terms.SkipLast(1).Append(new FormulaTerm([_treatment.Variable])));

    private JobResult Publish(FormulaFit main, AnalysisState state, List<Estimates> fits, JobResult result)
    {
        var counts = main.Cohort.Read(state);
        var smallCounts = result.SmallCounts;
        var labels = main.Model.Labels;
        var arms = _treatment.ListArms(counts);
        var armDistance = _treatment.MeasureDistance(arms[0], arms[1]);
        // For likelihood-ratio tests, the fits without an interaction follow the fits of all subgroups.
        var hasReducedFits = fits.Count > _subgroups.Count;
        var overall = main.CreateDesign(state).Columns.Index()
            .Single(item => item.Item.Term?.Variables.Contains(_treatment.Variable) == true);
        List<SubgroupRow> rows = [CountArms(counts, smallCounts, SubgroupRow.All, subgroup: null, level: 0)];
        result = _treatment.WithLabels(result)
            .AddEffect(Estimate(main.Estimate(state), overall.Index, SubgroupRow.All));
        foreach (var (k, subgroup) in _subgroups.Index())
        {
            var (variable, model) = (subgroup.RequestedVariable, subgroup.Model);
            var table = counts.Read(variable, _treatment.Arms).Chunk(_treatment.Arms.Value.Levels.Length).ToList();
            var sizes = table.ConvertAll(byArm => byArm.Sum());
            var columnByLevel = model.CreateDesign(counts).Columns.Index()
                .Where(item => item.Item.Term == model.Formula.Terms[^1])
                .ToDictionary(item => subgroup.Variable.Value.Levels[item.Item.Factors[0].Index], item => item.Index);
            var levelColumns = new List<int>();
            foreach (var (level, value) in variable.Value.Levels.Index().Where(level => sizes[level.Index] > 0))
            {
                var name = $"{variable.Name}: {value}";
                var effect = JobResult.Term.Hide(name);
                if (columnByLevel.TryGetValue(value, out var index))
                {
                    levelColumns.Add(index);
                    effect = Estimate(fits[k], index, name);
                }
                rows.Add(CountArms(counts, smallCounts, name, variable, level));
                result = result.AddEffect(effect).AddLabel(name, labels.GetSubgroupLabel(variable.Value, level));
            }
            var title = Interaction + variable.Name;
            var test = hasReducedFits
                ? LikelihoodRatios.Test(title, fits[k], fits[_subgroups.Count + k])
                : TestEquality(title, fits[k], [.. levelColumns]);
            result = AddLabels(result.Add(test), variable, labels);
            if (model.HasAutomaticErrors && fits[k].Method.ChooseErrors(fits[k].Fit) != StandardErrors.Model)
                result = HideRareLevels(result, variable, table);
            result = AddWarnings(
                result, variable, hasMissingValues: sizes.Sum() < counts.Used,
                lacksEstimate: levelColumns.Exists(position => !fits[k].HasEstimate(position)));
        }
        return result.Add(SubgroupRow.Table.Write(rows)).Explain(
            $"For each subgroup, we added it and its interaction with {Labels.Quote(_treatment.Variable.Value)} "
            + "to the model. Each such model used the analysed patients who have a value in its subgroup. "
            + $"The interactions have {(hasReducedFits ? "likelihood-ratio" : "Wald")} tests, without correction for "
            + "multiple testing.");

        JobResult.Term Estimate(Estimates fit, int column, string name)
        {
            var coefficients = fit.ToCoefficients();
            return coefficients.Publish([.. coefficients.Values.Select((_, k) => k == column ? armDistance : 0)], name);
        }
    }

    // The table has the patients of each level and arm.
    private static JobResult HideRareLevels(JobResult result, Variable variable, List<double[]> table)
    {
        var rule = new SmallCounts(SmallCounts.EnoughForRobustErrors);
        var names = variable.Value.Levels.Where((_, level) => Array.Exists(table[level], rule.IsSmall))
            .Select(value => $"{variable.Name}: {value}").ToHashSet();
        var effects = result.Effects!.Value;
        if (!effects.Any(effect => names.Contains(effect.Name) && effect.Low is not null))
            return result;
        effects = [.. effects.Select(item => names.Contains(item.Name) ? HiddenTerms.RemoveInterval(item) : item)];
        return (result with { Effects = effects }).HideTests(name => name == Interaction + variable.Name).Warn(
            AnalysisFaults.FewClusters, $"A level of '{variable.Name}' has no interval, because robust errors need "
            + $"{SmallCounts.EnoughForRobustErrors} patients in each arm. Merge that level with another.",
            variable.Name);
    }

    private static JobResult AddWarnings(JobResult result, Variable variable, bool hasMissingValues, bool lacksEstimate)
    {
        if (hasMissingValues)
            result = result.Warn(AnalysisFaults.InputsChanged,
                $"Some patients have no value in '{variable.Name}'. Its rows and its test leave them out.",
                variable.Name);
        if (lacksEstimate)
            result = result.Warn(AnalysisFaults.EstimateMissing,
                $"A level of '{variable.Name}' has no estimate. One "
                + "of its arms has no patients or no events, or only events. Merge that level with another.",
                variable.Name);
        return result;
    }

    private SubgroupRow CountArms(
        CohortCounts counts, SmallCounts smallCounts, string name, Variable? subgroup, int level)
    {
        var names = _treatment.Arms.Value.Levels;
        var arms = _treatment.ListArms(counts);
        Variable[] table = subgroup is null ? [_treatment.Arms] : [subgroup, _treatment.Arms];
        var first = level * names.Length;
        return new SubgroupRow(name, subgroup?.Name ?? "",
            CountPatients(arms[1]), CountEvents(arms[1]), CountPatients(arms[0]), CountEvents(arms[0]));

        NamedValue CountPatients(int arm) =>
            new($"patients:{names[arm]}", smallCounts.Round(counts.Read(table)[first + arm]));

        NamedValue CountEvents(int arm)
        {
            if (_model.Spec.Event is null)
                return new($"events:{names[arm]}", double.NaN);
            var byOutcome = counts.Read([.. table, _model.Spec.EventOrOutcome]).Chunk(2).ElementAt(first + arm);
            return new($"events:{names[arm]}", smallCounts.Round(byOutcome[ColumnSizes.Yes]));
        }
    }

    private static ResultTest TestEquality(string name, Estimates fit, int[] indices)
    {
        if (!fit.HasStandardErrors || !Array.TrueForAll(indices, fit.HasEstimate))
            return new ResultTest(name, double.NaN, indices.Length - 1, double.NaN);
        var (first, others) = (indices[0], indices[1..]);
        return Significance.TestAllZero(
            name, Array.ConvertAll(others, index => fit.GetCoefficient(index) - fit.GetCoefficient(first)),
            (i, j) => fit.GetCovariance(others[i], others[j]) - fit.GetCovariance(others[i], first)
                - fit.GetCovariance(first, others[j]) + fit.GetCovariance(first, first));
    }
}
