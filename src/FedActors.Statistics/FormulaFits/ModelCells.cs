//  The cells that the figures of a regression rest on
//      The first sum counts each term by the outcome. A coefficient rests on the cells that it compares: its own
//      level and the reference, with every other variable of an interaction at its reference.
//      In a saturated model, a coefficient and its error determine these cells. In any other model, they do not,
//      unless the result also prints the sizes of the groups that it compares.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Fits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.FormulaFits;

/// <summary>Names the <see cref="Cells"/> of a model's figures.</summary>
public sealed class ModelCells
{
    /// <summary>Variables that read the same column can split it in any way. A larger table of them is not counted.
    /// </summary>
    public const int MostRelatedCells = 1000;

    private readonly FormulaModel _model;
    private readonly Design _design;
    private readonly CohortCounts _counts;
    private readonly int _minimum;
    private readonly List<Variable[]> _terms;
    private readonly ILookup<Variable, Variable[]> _termsOf;
    private readonly Variable[] _related;
    private readonly Dictionary<string, CrossTable> _tables = [];
    private bool? _isOneTable;

    /// <param name="counts">Its selection has had <see cref="AddTo"/>.</param>
    /// <param name="minimum">The study's minimum count. It only chooses the reference that a warning proposes.</param>
    public ModelCells(FormulaModel model, Design design, CohortCounts counts, int minimum)
    {
        _model = model;
        _design = design;
        _counts = counts;
        _minimum = minimum;
        _terms = ListWidestTerms(model);
        _termsOf = _terms.SelectMany(term => term, (term, variable) => (term, variable))
            .ToLookup(use => use.variable, use => use.term);
        _related = ListRelated(model);
    }

    /// <summary>Null for the model of all hospitals.</summary>
    public CentreTables? Centre { get; init; }

    /// <summary>The names of the variables whose patients and events the result prints, such as its treatment.
    /// </summary>
    public IReadOnlyCollection<string> Printed { get; init; } = [];

    /// <summary>The classes of the outcome that a figure rests on, as <see cref="CrossTable.Select"/> takes them.
    /// </summary>
    public IEnumerable<int>? Classes => _model.Form.ListCellClasses(_design);

    /// <summary>For a statistic or a test of the whole fit. Unless the model describes one table, such a figure rests
    /// on no single cell.</summary>
    public Cells Whole => IsOneTable ? Settle(Cells.Join(_terms.Append(_related).Select(SelectAll))) : Cells.None;

    /// <summary>Whether the model is saturated, and has several variables.</summary>
    public bool IsSaturatedInteraction => IsSaturated && Varying.Count > 1;

    private Variable Outcome => _model.Form.CellOutcome;

    private List<Variable> Varying => field ??=
        [.. ListVariables(_model).Where(one => _counts.Read(one).Count(patients => patients > 0) > 1)];

    private bool IsOneTable => _isOneTable ??= Varying.TrueForAll(MakesGroups)
        && (_related.Length > 0 || _terms.Exists(term => !Varying.Except(term).Any()));

    // A hazard ratio of Cox's model depends on the times, and not on counts alone.
    private bool EstimatesShares =>
        MakesGroups(Outcome) && _model.Form is not { Survival: not null, Intercept: InterceptKind.EachHospital };

    private bool IsSaturated
    {
        get
        {
            var hasOwnIntercepts =
                _model.Form.Intercept == InterceptKind.EachHospital || _model.Formula.HasRandomIntercept;
            var isOneHospital = Centre is not null || _counts.HospitalsWithPatients == 1;
            return IsOneTable && EstimatesShares && (isOneHospital || !hasOwnIntercepts);
        }
    }

    /// <summary>The tables that the first sum must count. The outcome is the last variable of each.</summary>
    public static IEnumerable<Grouping> ListTables(FormulaModel model) =>
        from variables in ListWidestTerms(model).Concat(ListThreeValued(ListVariables(model)))
            .Append(ListRelated(model)).Append([])
        select new Grouping(model.Formula.Key, [.. variables, model.Form.CellOutcome]) { Role = GroupRole.Cells };

    /// <summary>Lets the first sum count the tables of a model.</summary>
    public static void AddTo(Selection selection, FormulaModel model)
    {
        foreach (var table in ListTables(model))
            selection.Count(table);
    }

    /// <summary>These variables by the outcome. The first sum has counted them.</summary>
    public CrossTable Tabulate(params Variable[] variables)
    {
        var grouping = new Grouping("", [.. variables, Outcome]);
        var levels = grouping.ListDimensions(_counts.HasSeveralRows).SelectMany(one => one.Levels);
        var name = $"{grouping.Name} {string.Join(',', levels)}";
        if (!_tables.TryGetValue(name, out var table))
            _tables[name] = table = Centre?.Tabulate(grouping) ?? _counts.Tabulate(grouping.Variables);
        return table;
    }

    /// <summary>The cells for an effect whose groups the result prints. In a trial, an adjusted risk is so near the
    /// crude one that it gives the events too.</summary>
    public Cells SettleEffect(Cells cells) => EstimatesShares ? cells : cells.WithoutCounts();

    public Cells Find(Coefficient coefficient)
    {
        if (coefficient.Column is not { } column)
            return Cells.None;
        var own = ListOwn(column);
        if (own.Length == 0 && column.Term is not null)
            return Cells.None;
        var classes = coefficient.Classes ?? Classes;
        var terms = own.Length == 0 ? _terms : _termsOf[own[0]].Where(term => !own.Except(term).Any());
        var parts = terms.Select(term => Compare(column, term, classes)).ToList();
        if (IsOneTable && (own.Length == 0 || own.Intersect(_related).Any()))
            parts.Add(SelectAll(_related));
        parts.AddRange(ListThreeValued(own).Select(values => Select(values, [CrossTable.Any], _ => null)));
        var cells = Cells.Join(parts);
        return own.Any(variable => Printed.Contains(variable.Name)) ? SettleEffect(cells) : Settle(cells);
    }

    /// <summary>For a test of a whole term.</summary>
    public Cells Find(FormulaTerm term)
    {
        var own = _model.ListCoefficients(_design).Where(coefficient => coefficient.Term == term);
        return Cells.Join(own.Select(Find));
    }

    /// <summary>For the means of a column in each class of the outcome. The mean of an indicator is a share.</summary>
    public Cells FindMeans(DesignColumn column)
    {
        var own = ListOwn(column);
        var term = _terms.First(one => !own.Except(one).Any());
        var means = Select(term, classes: null, ListLevels);
        var shares = Cells.Join(means, Select([], classes: null, ListLevels));
        return column.Factors.All(factor => MakesGroups(factor.Variable)) ? shares : means.WithoutCounts();

        IEnumerable<int>? ListLevels(Variable variable)
        {
            if (column.Factors.FirstOrDefault(factor => factor.Variable == variable) is not { } factor)
                return [CrossTable.Any];
            return variable.HasLevels ? [factor.Index] : null;
        }
    }

    // A spline has no cells, because its coefficients compare no groups.
    private static Variable[] ListOwn(DesignColumn column) =>
        [.. column.Factors.Select(factor => factor.Variable).Where(variable => variable.Spline is null)];

    // The design can have a term that the formula lacks, such as the intervals of time.
    private static IEnumerable<Variable> ListVariables(FormulaModel model) =>
        ListTerms(model).SelectMany(term => term.Variables).Distinct();

    private static IEnumerable<FormulaTerm> ListTerms(FormulaModel model) =>
        model.WidestDesign.Columns.Select(column => column.Term).OfType<FormulaTerm>().Distinct();

    // The variables of each term that is no part of another.
    private static List<Variable[]> ListWidestTerms(FormulaModel model)
    {
        var terms = ListTerms(model).Select(term => Array.FindAll(term.Variables, one => one.Spline is null))
            .DefaultIfEmpty([]).ToList();
        return terms.FindAll(term => !terms.Exists(other => other.Length > term.Length && !term.Except(other).Any()));
    }

    // The covariances of a linear model hold the mean and the variance of each term.
    private static IEnumerable<Variable[]> ListThreeValued(IEnumerable<Variable> variables) =>
        variables.Select(one => one.SplitThreeValues()).OfType<Variable>().Select(Variable[] (values) => [values]);

    private static Variable[] ListRelated(FormulaModel model)
    {
        var categories = model.Formula.Variables.Where(one => one.Value.Kind != ValueKind.Number).ToList();
        var readers = categories.SelectMany(one => one.Value.Columns).CountBy(column => column).ToDictionary();
        Variable[] related = [.. categories.Where(one => one.Value.Columns.Any(column => readers[column] > 1))];
        return new Grouping("", related).Cells <= MostRelatedCells ? related : [];
    }

    private Cells Settle(Cells cells) => IsSaturated ? cells : cells.WithoutCounts();

    // The two classes of a number overlap, unless it has only two values.
    private bool MakesGroups(Variable variable) => variable.Value.Kind != ValueKind.Number
        || (variable.Spline is null && _counts.Read(variable).Sum() <= _counts.Used);

    private Cells SelectAll(Variable[] variables) => Select(variables, Classes, _ => null);

    private Cells Select(Variable[] variables, IEnumerable<int>? classes, Func<Variable, IEnumerable<int>?> levelsOf)
    {
        IEnumerable<int>?[] levels = [.. variables.Select(levelsOf), classes];
        return Tabulate(variables).Select(Centre is null ? levels : [[Centre.Place], .. levels]);
    }

    private Cells Compare(DesignColumn column, Variable[] term, IEnumerable<int>? classes)
    {
        List<Cells> parts = [Select(term, classes, ListLevels)];
        foreach (var category in ListOwn(column).Where(one => Centre is null && HasReference(column, one)))
        {
            var reference = Select(term, classes, one => one == category ? ListReference(one) : ListLevels(one));
            if (reference.HasSmall(_minimum) && ProposeReference(category, term) is { } advice)
                parts.Add(reference.Advise(advice));
        }
        return Cells.Join(parts);

        IEnumerable<int>? ListLevels(Variable variable)
        {
            if (column.Factors.FirstOrDefault(factor => factor.Variable == variable) is not { } own)
                return ListReference(variable);
            if (!variable.HasLevels)
                return null;
            return HasReference(column, variable) ? [own.Index, _design.ListLevels(variable)[0]] : [own.Index];
        }
    }

    private bool HasReference(DesignColumn column, Variable variable) => variable.HasLevels && !_design.Columns.Any(
        other => other.Term == column.Term
            && other.Factors.Contains(new DesignFactor(variable, _design.ListLevels(variable)[0])));

    // The value 0 of a number that has two other values lies on the line through both.
    private int[]? ListReference(Variable variable)
    {
        if (variable.HasLevels)
            return [.. _design.ListLevels(variable).Take(1)];
        return Grouping.FindSides(variable).Low == 0 ? [ColumnSizes.No] : null;
    }

    private string? ProposeReference(Variable category, Variable[] term)
    {
        var value = category.Value;
        var safe = _design.ListLevels(category).Where(level => value.ListMembers(level).Length == 1
            && !Select(term, Classes, one => one == category ? [level] : null).HasSmall(_minimum)).ToList();
        if (value.Kind != ValueKind.Category || safe is not [var reference, ..]
            || !_model.Formula.Variables.Contains(category))
            return null;
        var levels = Enumerable.Range(0, value.Levels.Length).OrderBy(level => level != reference)
            .SelectMany(level => value.ListMembers(level)).Select(Syntax.QuoteText);
        return $"The reference of '{value.Name}' has a small cell. For another reference, write "
            + $"factor({ExpressionText.Unwrap(value.Name)}, levels = c({string.Join(", ", levels)})) in its place.";
    }
}

/// <summary>The tables of a model at one centre.</summary>
/// <param name="Tabulate">Gives a table whose first dimension is the centre.</param>
public sealed record CentreTables(int Place, Func<Grouping, CrossTable> Tabulate);
