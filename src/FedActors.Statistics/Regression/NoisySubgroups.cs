using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Effects;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>The key <c>subgroups</c> with differential privacy. A subgroup that reads only columns of the formula
/// shares the main fit's sums, which then also measure its interaction. Any other subgroup, and one that changes the
/// model too much, gets a fit of its own from the same budget.</summary>
internal sealed class NoisySubgroups
{
    private const string Key = Subgroup.Key;

    // An effect with its error, ends and p-value.
    private const int CellsOfLevel = 5;

    private readonly FormulaModel _model;
    private readonly Treatment _treatment;
    private readonly ImmutableArray<int> _arms;
    private readonly int _treatmentParameter;
    private readonly List<Entry> _entries = [];
    private readonly List<DesignColumn> _shared = [];
    private readonly List<ImmutableArray<int>> _extensions = [];

    // The main fit, and then one for each subgroup.
    private readonly List<NoisyModel> _fits = [];

    /// <exception cref="Protocol.Faults.FaultException">A subgroup has a fault, or the arms are not two.</exception>
    public NoisySubgroups(FormulaModel model, Treatment treatment, ImmutableArray<string> texts, NoisyDesign design)
    {
        _model = model;
        _treatment = treatment;
        var subgroups = new Subgroups(model, treatment, texts).All;
        _arms = design.ListLevels(treatment.Arms);
        if (_arms.Length != 2)
            throw Subgroups.RefuseArms(treatment);
        var slopes = design.ListSlopes(model.Formula);
        _treatmentParameter =
            1 + slopes.Index().First(slope => slope.Item.Term!.Variables[0] == treatment.Variable).Index;
        foreach (var subgroup in subgroups)
        {
            var columns = design.ListSlopes(subgroup.Model.Formula);
            var levels = design.ListLevels(subgroup.Variable);
            var extension = Share(subgroup, columns, levels.Length, slopes.Length + 1);
            _entries.Add(new Entry(subgroup, levels, design.Add(columns), extension));
        }
    }

    /// <summary>The columns that the main fit measures for the subgroups, after its own.</summary>
    public IReadOnlyList<DesignColumn> SharedColumns => _shared;

    /// <inheritdoc cref="NoisyModel.Extensions"/>
    public ImmutableArray<ImmutableArray<int>> Extensions => [.. _extensions];

    /// <summary>The further values of a <see cref="RegressionRow"/>.</summary>
    public IEnumerable<Expression> Values => _entries.Select(entry => entry.Subgroup.Variable.Value);

    public long MaxCells => CellsOfLevel * (1 + _entries.Sum(entry => entry.Levels.Length));

    public void AddTo(Selection selection)
    {
        foreach (var value in Values)
            selection.Read(Key, value);
    }

    /// <summary>Plans the fits that follow the main one.</summary>
    public void Plan(NoisyModel main, FitBudget budget)
    {
        _fits.Add(main);
        foreach (var (k, entry) in _entries.Index())
            _fits.Add(main with
            {
                Index = main.Index + 1 + k,
                Columns = entry.Columns,
                Free = [.. Enumerable.Range(0, entry.Columns.Length + 1)],
                Extensions = [],
                RequiredValue = RegressionRow.FurtherValues + k,
                Follows = main,
                CountParts = budget.Share(state => HasOwnFit(entry, state) ? Math.Sqrt(entry.Columns.Length + 1) : 0),
            });
    }

    public IEnumerable<IAnalysis> ListStages() => _entries.Zip(_fits.Skip(1))
        .SelectMany(pair => OptionalStage.Wrap(pair.Second.ListStages(), state => HasOwnFit(pair.First, state)));

    /// <param name="main">Null if the noise hides all coefficients.</param>
    public JobResult AddTo(JobResult result, AnalysisState state, NoisyCoefficients? main)
    {
        var overall = main?.GetSlope(_treatmentParameter);
        var isShown = overall is not null && main!.IsShown(overall);
        result = _treatment.WithLabels(result).AddEffect(Publish(SubgroupRow.All, isShown ? main : null, overall));
        List<SubgroupRow> rows = [CreateRow(SubgroupRow.All, "")];
        foreach (var (entry, own) in _entries.Zip(_fits.Skip(1)))
        {
            var (coefficients, effects) = Estimate(entry, own, state);
            var variable = entry.Subgroup.Variable;
            foreach (var (level, effect) in entry.Levels.Zip(effects))
            {
                var name = $"{variable.Name}: {variable.Value.Levels[level]}";
                rows.Add(CreateRow(name, variable.Name));
                result = result.AddEffect(Publish(name, isShown ? coefficients : null, effect))
                    .AddLabel(name, _model.Labels.GetSubgroupLabel(variable.Value, level));
            }
            result = AddTest(result, variable, isShown ? coefficients : null, effects);
        }
        return result.Add(SubgroupRow.Table.Write(rows)).Explain(
            $"For each subgroup, we added it and its interaction with {Labels.Quote(_treatment.Variable.Value)} to the "
            + "model, for the analysed patients who have a value in it. The interactions have Wald tests, without "
            + "correction for multiple testing.");
    }

    // Adds the columns that the main model lacks, and returns the place of their extension. Null if the subgroup can be
    // missing for an analysed patient, or if its levels would repeat a number of the formula.
    private int? Share(Subgroup subgroup, ImmutableArray<DesignColumn> columns, int levels, int mainSize)
    {
        var value = subgroup.Variable.Value;
        var covariate = _model.Formula.Terms.FirstOrDefault(
            term => term.Variables is [{ Spline: null } only] && Treatment.IsNamed(only, subgroup.Name))?.Variables[0];
        var needed =
            _model.Formula.Variables.Where(variable => variable.Value.Column is not null || variable.Spline is not null)
            .SelectMany(variable => variable.Value.Columns);
        var isComplete =
            value.Kind == ValueKind.Condition && !value.HasArithmetic && !value.Columns.Except(needed).Any();
        if (covariate is null ? !isComplete : covariate.Value.Kind == ValueKind.Number && levels > 2)
            return null;
        var ofLevels = columns.Where(column => column.Factors is [var only] && only.Variable == subgroup.Variable);
        List<DesignColumn> added = [.. covariate is null ? ofLevels : [], .. columns[^(levels - 1)..]];
        _extensions.Add([.. Enumerable.Range(0, mainSize), .. Enumerable.Range(mainSize + _shared.Count, added.Count)]);
        _shared.AddRange(added);
        return _extensions.Count - 1;
    }

    private bool HasOwnFit(Entry entry, AnalysisState state) =>
        entry.Extension is not { } extension
            || _fits[0].FindProgress(state)?.IsFar.ElementAtOrDefault(extension) == true;

    // The effect of the treatment in each level.
    private (NoisyCoefficients, Combination[]) Estimate(Entry entry, NoisyModel own, AnalysisState state)
    {
        var levels = entry.Levels.Length;
        if (HasOwnFit(entry, state))
        {
            var fitted = new NoisyCoefficients(own.Read(state));
            return (fitted, [.. own.Free[^levels..].Select(fitted.GetSlope)]);
        }
        var free = _extensions[entry.Extension!.Value];
        var shared = new NoisyCoefficients(_fits[0].Read(state), free);
        var first = shared.GetSlope(_treatmentParameter);
        return (shared, [first, .. free[^(levels - 1)..].Select(parameter => first.Plus(shared.GetSlope(parameter)))]);
    }

    private JobResult.Term Publish(string name, NoisyCoefficients? coefficients, Combination? effect)
    {
        if (coefficients is null || !coefficients.IsShown(effect!))
            return JobResult.Term.Hide(name);
        var distance = _treatment.MeasureDistance(_arms[0], _arms[1]);
        var estimate = coefficients.Read(effect!);
        return Significance.Describe(name, distance * estimate.Value, Math.Abs(distance) * estimate.StandardError);
    }

    private JobResult AddTest(
        JobResult result, Variable variable, NoisyCoefficients? coefficients, Combination[] effects)
    {
        var title = Subgroups.Interaction + variable.Name;
        result = Subgroups.AddLabels(result, variable, _model.Labels);
        if (coefficients is null || !Array.TrueForAll(effects, coefficients.IsShown))
            return result.Add(new ResultTest(title, double.NaN, effects.Length - 1, double.NaN)).Warn(
                NoiseFaults.HiddenByNoise, $"The noise hides an effect in '{variable.Name}', and the test of its "
                + "interaction. Merge small levels, list fewer subgroups, or raise privacy.epsilon.", variable.Name);
        var differences = Array.ConvertAll(effects[1..], effect => effect.Plus(effects[0], -1));
        return result.Add(Significance.TestAllZero(
            title, Array.ConvertAll(differences, difference => coefficients.Read(difference).Value),
            (i, j) => coefficients.ReadCovariance(differences[i], differences[j])));
    }

    // No sum counts the patients of a level.
    private SubgroupRow CreateRow(string name, string subgroup)
    {
        return new SubgroupRow(
            name, subgroup, Hide("patients", 1), Hide("events", 1), Hide("patients", 0), Hide("events", 0));

        NamedValue Hide(string count, int arm) =>
            new($"{count}:{_treatment.Arms.Value.Levels[_arms[arm]]}", double.NaN);
    }

    /// <param name="Columns">The places of its own model's columns, which end with one effect for each level.</param>
    /// <param name="Extension">Its place among the <see cref="Extensions"/>; null if it cannot share sums.</param>
    private sealed record Entry(
        Subgroup Subgroup, ImmutableArray<int> Levels, ImmutableArray<int> Columns, int? Extension);
}
