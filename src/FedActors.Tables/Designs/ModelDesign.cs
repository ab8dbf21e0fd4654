using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Designs;

/// <summary>The levels of a category in a fitted model.</summary>
/// <param name="Name">As the formula writes the category.</param>
public sealed record CategoryLevels(string Name)
{
    /// <summary>Those that its patients had. The first is the reference.</summary>
    public ImmutableArray<string> Levels { get; init; } = [];

    /// <summary>Those whose patients the job has left out, because they were small. A finished model has none:
    /// it treats them as any level that it does not know.</summary>
    public ImmutableArray<string> Small { get; init; } = [];
}

/// <summary>
/// A model's formula, with all that its design matrix needs at another place: the declarations of its columns, and what
/// the job's sums have decided. Regressions and trainings share it, and <c>model.json</c> contains it.
/// </summary>
public sealed record ModelDesign(TargetPlan Target)
{
    /// <summary>The <see cref="Formulas.Formula.Key"/> of the formula that adds the <see cref="Inputs"/>.</summary>
    public const string InputsKey = "inputs";

    // Caches the matrix, which every hospital needs in every round. A field would go stale in a copy made by 'with'.
    private static readonly ConditionalWeakTable<ModelDesign, DesignMatrix> Matrices = [];

    /// <summary>No terms and no target.</summary>
    public static ModelDesign None { get; } = new(new TargetPlan());

    /// <summary>As in R, a row needs each of its values. Null stands for <c>target ~ .</c>, in which missing values
    /// are filled.</summary>
    public string? Formula { get; init; }

    /// <summary>The columns and variables that the dot stands for. A script gets them as they are.</summary>
    public ImmutableArray<string> Inputs { get; init; } = [];

    /// <summary>The columns that the terms read. Empty before the job has its dictionary.</summary>
    public ImmutableArray<DeclaredColumn> Columns { get; init; } = [];

    /// <summary>The columns of a network's images and mask. A row needs a readable file in each.</summary>
    public ImmutableArray<string> Files { get; init; } = [];

    /// <summary>The variables that the terms read.</summary>
    public ImmutableArray<NamedExpression> Variables { get; init; } = [];

    /// <summary>The terms of the <see cref="Formula"/> that have no coefficient, because of a small group.</summary>
    public ImmutableArray<string> LeftOut { get; init; } = [];

    /// <summary>A category that is not here has all its declared levels.</summary>
    public ImmutableArray<CategoryLevels> Categories { get; init; } = [];

    /// <summary>The inputs that have a missing-value indicator, <c>is.na()</c>.</summary>
    public ImmutableArray<string> Marked { get; init; } = [];

    /// <summary>Whether no sum may add or remove a term, because a network has been built for them.</summary>
    public bool HasFixedTerms { get; init; }

    /// <summary>One for each column of the design matrix. Empty until they are decided, and for a script.</summary>
    public ImmutableArray<Feature> Features { get; init; } = [];

    /// <summary>Whether the features and the target are fully determined, so that no preparatory sum is
    /// needed.</summary>
    [JsonIgnore]
    public bool IsDecided => !Features.IsEmpty && Target.IsDecided;

    /// <summary>Whether missing inputs are imputed. Otherwise rows with a missing input are excluded.</summary>
    [JsonIgnore]
    public bool FillsMissing => Formula is null;

    /// <summary>The bound terms, which select and compute the rows.</summary>
    [JsonIgnore]
    public DesignMatrix Matrix => Matrices.GetValue(this, design => new DesignMatrix(design));

    /// <summary>What a job would list for this model.</summary>
    [JsonIgnore]
    public ListedColumns Listed => new([.. Files, .. Inputs], Target, Formula);

    /// <summary>The columns of the terms, of the files and of the target.</summary>
    public IEnumerable<string> ListColumns() =>
        Columns.Select(column => column.Name).Union(Files).Union(Target.Columns);

    /// <summary>The values of a column that the model knows. Empty for a number.</summary>
    public ImmutableArray<string> ListValues(DeclaredColumn column) =>
        Categories.FirstOrDefault(levels => levels.Name == Syntax.QuoteName(column.Name))?.Levels ?? column.Values;

    /// <summary>The formula without the terms that are left out. Nothing binds its response.</summary>
    /// <exception cref="FaultException">FA-1070: it does not fit the dictionary. FA-4100: it is too large.</exception>
    public Formula Bind(DataDictionary dictionary)
    {
        if (Formula is null)
            return Formulas.Formula.Add(Inputs, InputsKey, dictionary);
        var formula = Formulas.Formula.Parse(Formula, "formula", dictionary);
        // A few categories can have millions of combinations. A selection refuses them.
        new Selection().RequireFormula(formula);
        return formula with { Terms = formula.Terms.RemoveAll(term => LeftOut.Contains(term.Name)) };
    }

    /// <summary>The design with the <see cref="Columns"/> and <see cref="Variables"/> that its terms name.</summary>
    /// <inheritdoc cref="Bind" path="/exception"/>
    public ModelDesign WithDeclarations(DataDictionary dictionary)
    {
        var requestedFormula = (this with { LeftOut = [] }).Bind(dictionary);
        var names = FillsMissing ? [.. Inputs] : requestedFormula.ListNames().ToList();
        var variables = new List<NamedExpression>();
        // A variable can only use earlier ones.
        foreach (var variable in dictionary.Entries.OfType<DerivedColumn>().Reverse())
        {
            if (!names.Exists(variable.Definition.HasName))
                continue;
            variables.Insert(0, variable.Definition);
            names.AddRange(ExpressionText.Parse(variable.Definition.Is).ListNames());
        }
        var columns = names.Select(dictionary.Find).OfType<DeclaredColumn>()
            .Where(declaredColumn => declaredColumn is not DerivedColumn)
            .DistinctBy(column => column.Name)
            .Select(declaredColumn => declaredColumn with { Label = "", Labels = [] });
        // Only an expression needs ranges and steps.
        if (FillsMissing && variables.Count == 0)
            columns = columns.Select(column => column with { Minimum = null, Maximum = null, Step = null });
        return this with { Columns = [.. columns], Variables = [.. variables] };
    }

    /// <summary>The design with only the terms and levels of a fit.</summary>
    /// <param name="fitted">The formula of <see cref="Bind"/> after its changes.</param>
    /// <param name="getLevels">The levels of a category that patients have.</param>
    public ModelDesign Restrict(Formula fitted, Func<Variable, ImmutableArray<int>> getLevels)
    {
        var dictionary = fitted.Binder.Dictionary;
        var keptTerms = fitted.Terms.Select(term => term.Name).ToHashSet();
        var restricted = this with
        {
            Inputs = Inputs.RemoveAll(input => !keptTerms.Contains(Syntax.QuoteName(input))),
            LeftOut = FillsMissing ? [] : [.. Bind(dictionary).Terms.Select(term => term.Name).Except(keptTerms)],
            Categories = [.. ListCategories(fitted, getLevels)],
        };
        return restricted.WithDeclarations(dictionary);
    }

    /// <summary>As <see cref="Restrict"/>, for a decided design. It keeps the index of each weight.</summary>
    /// <param name="fitted">The formula of the <see cref="Matrix"/> after its changes.</param>
    public ModelDesign LeaveOutSmallGroups(Formula fitted)
    {
        var keptTerms = fitted.Terms.Select(term => term.Name).ToHashSet();
        var features = Features.Zip(Matrix.Design.Columns, (feature, column) =>
            keptTerms.Contains(column.Term!.Name) ? feature : feature with { IsLeftOut = true, Share = null });
        var withSmallLevels = ListCategories(fitted, Matrix.ListLevels).Where(levels => !levels.Small.IsEmpty);
        return this with
        {
            Features = [.. features],
            Categories = [.. withSmallLevels.UnionBy(Categories, levels => levels.Name)],
        };
    }

    /// <summary>A decided design whose features are the columns of the design matrix, as they are.</summary>
    public ModelDesign WithoutScaling() => this with
    {
        Features = [.. Matrix.Design.Columns.Select(column => new Feature(column.Name))],
        Target = Target.Kind == OutcomeKind.Real ? Target with { Centre = 0, Scale = 1 } : Target,
    };

    /// <summary>A Cox model's uncentred linear predictor for a patient whose features are at their centres.
    /// </summary>
    /// <param name="weights">One for each scaled feature.</param>
    public double PredictAtCentres(IEnumerable<double> weights) =>
        Features.Zip(weights, (feature, weight) => weight * feature.Centre / feature.Scale).Sum();

    /// <summary>The design without any number or level that sums have decided.</summary>
    public ModelDesign WithoutEstimatedValues() => this with
    {
        Categories = [],
        Marked = HasFixedTerms ? Marked : [],
        Features = [],
        Target = Target with { Centre = null, Scale = null, Share = null },
    };

    /// <summary>Whether this design could have resulted from the <paramref name="requested"/> design. The job's first
    /// sums choose centres and scales, and remove terms and levels, but never add any.</summary>
    public bool IsCompletionOf(ModelDesign requested)
    {
        var requestedTarget = requested.Target;
        var hasTarget = Target.Columns.SequenceEqual(requestedTarget.Columns) && Target.Kind == requestedTarget.Kind
            && !Target.Classes.Except(requestedTarget.Classes).Any()
            && (Target.Centre, Target.Scale) == (requestedTarget.Centre ?? Target.Centre, requestedTarget.Scale
                ?? Target.Scale);
        var hasTerms = Formula == requested.Formula && !Inputs.Except(requested.Inputs).Any()
            && !Variables.Except(requested.Variables).Any();
        var declared = requested.Columns.ToLookup(column => column.Name);
        return hasTarget && hasTerms
            && Columns.All(column => declared[column.Name].Any(other => MatchesDeclaration(column, other)));
    }

    /// <summary>Whether one of the <see cref="Columns"/> has the type of a declaration, and no further value.</summary>
    public bool MatchesDeclaration(DeclaredColumn column, DeclaredColumn declared) =>
        column.Type == declared.Type && !ListValues(column).Except(declared.Values).Any();

    /// <summary>Compares all values. The equality of records would compare their lists by reference.</summary>
    public bool IsSameAs(ModelDesign other) =>
        ReferenceEquals(this, other) || JsonSerializer.Serialize(this) == JsonSerializer.Serialize(other);

    private static IEnumerable<CategoryLevels> ListCategories(
        Formula fitted, Func<Variable, ImmutableArray<int>> getLevels) =>
        fitted.Variables.Where(variable => variable.Value.Kind == ValueKind.Category)
            .Select(variable => new CategoryLevels(variable.Name)
            {
                Levels = [.. getLevels(variable).Select(level => variable.Value.Levels[level])],
                Small = [.. fitted.Changes.ListLeftOut(LeftOutLevels.WholeJob, variable.Name)],
            });
}
