using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>One input of the imputation models.</summary>
/// <param name="Read">One value for each record. NaN is a missing value.</param>
/// <param name="Classes">The values of a category, or of yes and no. Empty for a number.</param>
internal sealed record Predictor(Func<PatientRecords, double[]> Read, ImmutableArray<int> Classes)
{
    /// <summary>Its columns in a model.</summary>
    public int Width => Classes.IsEmpty ? 1 : Classes.Length - 1;
}

/// <summary>Which values a job imputes, and from what. It imputes the columns that its terms read, each on the scale of
/// its term, and computes the terms from them. With auxiliary columns, it also imputes the outcome. It never imputes a
/// survival time, an event, an offset or a stratum.</summary>
internal sealed class ImputationPlan
{
    private const string Key = "mice";

    private readonly List<Expression> _fixedPredictors;
    private readonly Dictionary<string, InvertibleTransform> _scales;

    private ImputationPlan(FormulaModel model, MiceSettings settings)
    {
        Model = model;
        Settings = settings;
        var formula = model.Formula;
        List<Expression> terms = [.. formula.Variables.Select(variable => variable.Value)];
        List<Expression> auxiliary = [.. Bind(settings.Auxiliary, "auxiliary")];
        List<Expression> fixedValues = [.. formula.Offsets, .. formula.Strata.Select(variable => variable.Value)];
        var outcomeColumns = ListColumns(model.Survival?.Values ?? [model.Outcome]);
        var inputColumns = ListColumns(terms.Concat(auxiliary));
        var complete = ListColumns(Bind(settings.Complete, "complete"));
        if (IsOriginalJob && complete.Except(inputColumns).Except(outcomeColumns).FirstOrDefault() is { } unused)
            throw SettingFault.Forbid($"{Key}.complete", $"neither the formula nor auxiliary reads '{unused.Name}'");
        inputColumns.RemoveAll(column => Changes.LeavesOut(Key, Expression.FromColumn(column).Name));
        // A column of the outcome would only repeat it. The exception is a change score, whose baseline is a predictor.
        if (model.Survival is not null || outcomeColumns.Count == 1)
            inputColumns.RemoveAll(outcomeColumns.Contains);
        // Required columns must be observed. Optional columns belong only to the outcome, and may be missing if the
        // outcome is imputed.
        List<DeclaredColumn> required = [.. complete, .. ListColumns(fixedValues)];
        List<DeclaredColumn> optional = [.. outcomeColumns.Except(ListColumns(terms)).Except(required)];
        ImputesOutcome = auxiliary.Count > 0 && optional.Count > 0 && model.Survival is null
            && !Changes.LeavesOut(Key, model.Outcome.Name);
        Imputed = [.. inputColumns.Except(required).Except(ImputesOutcome ? [] : outcomeColumns)];
        Targets = [.. Imputed.Select(Expression.FromColumn), .. ImputesOutcome ? [model.Outcome] : (Expression[])[]];
        Optional = ImputesOutcome ? [.. Imputed.Union(optional)] : Imputed;
        var fixedPredictors = fixedValues.Concat(inputColumns.Except(Imputed).Select(Expression.FromColumn))
            .Prepend(model.Outcome);
        _fixedPredictors = [.. fixedPredictors.DistinctBy(value => value.Name).Skip(ImputesOutcome ? 1 : 0)];
        _fixedPredictors.RemoveAll(value => Changes.LeavesOut(Key, value.Name));
        _scales = ChooseScales(inputColumns, terms, auxiliary);
    }

    public FormulaModel Model { get; }

    public MiceSettings Settings { get; }

    /// <summary>The columns whose missing values the job fills, if they have any.</summary>
    public ImmutableArray<DeclaredColumn> Imputed { get; }

    /// <summary>Whether the job fills missing outcomes. It draws the outcome itself, and not its columns.</summary>
    public bool ImputesOutcome { get; }

    /// <summary>The <see cref="Imputed"/> columns, and then the outcome if it is imputed. They are the first
    /// predictors.</summary>
    public ImmutableArray<Expression> Targets { get; }

    /// <summary>The columns in which an analysed patient may lack a value.</summary>
    public ImmutableArray<DeclaredColumn> Optional { get; }

    /// <summary>Whether the imputation models have <see cref="HospitalIntercepts"/>, because the analysis compares
    /// patients only within their hospital. The term <c>hospital</c> is a predictor like any other.</summary>
    public bool HasHospitalIntercepts =>
        Model.Formula.HasHospitalStrata || Model.Spec.Intercept == InterceptKind.EachHospital;

    private IEnumerable<Expression> Values => Targets.Concat(_fixedPredictors);

    // The outcome of a logistic regression has two classes, whatever its column declares.
    private bool HasOutcomeClasses => Model.Spec.Event is not null || !Model.Outcome.Levels.IsEmpty;

    private ModelChanges Changes => Model.Formula.Changes;

    // Whether the job is still as requested: no small group has been removed.
    private bool IsOriginalJob => Changes.Recounts == 0;

    /// <exception cref="FaultException">A list has an unknown column, or the model has entry times.</exception>
    public static ImputationPlan Bind(FormulaModel model, MiceSettings settings)
    {
        if (model.Survival?.Start is not null)
            throw SettingFault.Forbid(Key, "the imputation does not support entry times");
        var plan = new ImputationPlan(model, settings);
        if (plan.Targets.IsEmpty && plan.IsOriginalJob && settings.Complete.IsEmpty)
            throw SettingFault.Forbid(Key, "the formula has no column to impute");
        if (model.Formula.Variables.FirstOrDefault(
            variable => plan.ReplacesMissingValues(variable.Value)) is { } filling)
            throw SettingFault.Forbid(
                Key, $"'{filling.Name}' gives missing values a value of its own, as is.na() does");
        return plan;
    }

    /// <summary>Whether this index of the <see cref="Targets"/> is the outcome.</summary>
    public bool IsOutcome(int target) => target == Imputed.Length;

    /// <summary>Whether <see cref="MatchingDonors"/> give the values of a target. An outcome such as a count must be a
    /// value that its family allows.</summary>
    public bool UsesPredictiveMeanMatching(int target) =>
        IsOutcome(target) && !HasOutcomeClasses && Model.WidestMethod.Likelihood is not LeastSquares;

    /// <summary>The name of a target in a result.</summary>
    public string GetTargetName(int target) => Targets[target].Column?.Name ?? Targets[target].Name;

    /// <summary>The scale on which a target is drawn; null if it is drawn as it is.</summary>
    public InvertibleTransform? FindScale(int target) => _scales.GetValueOrDefault(Targets[target].Name);

    /// <summary>The declarations of the columns that these values read.</summary>
    public List<DeclaredColumn> ListColumns(IEnumerable<Expression> values) =>
        [.. values.SelectMany(value => value.Columns).Distinct().Select(
            name => Model.Formula.Binder.Dictionary.Find(name)!)];

    /// <summary>The sums of the imputation models tell the values of each predictor apart.</summary>
    public void AddTo(Selection selection)
    {
        selection.Require(Key, Values.Concat(Values.Select(Rescale)));
        selection.OptionalValues.AddRange(Targets);
        foreach (var value in Values)
        {
            var grouping = new Grouping(Key, new Variable(value))
            {
                Consequence = $"As a result, job.{Key} neither imputes '{value.Name}' nor predicts from it.",
            };
            // Only a level of the model itself loses its patients: no stratum, auxiliary column or joined level.
            if (Model.Formula.Terms.SelectMany(term => term.Variables).Any(variable => variable.Name == value.Name))
                selection.CountPredictor(grouping, Changes);
            else
                selection.Count(grouping);
        }
        selection.AdditionalCounts = new ExtraCounts(
            Targets.Length, records => [.. Targets.Select(target => target.Evaluate(records).Count(double.IsNaN))]);
    }

    /// <param name="getLevels">The levels of a category that patients have.</param>
    public List<Predictor> ListPredictors(Func<Variable, ImmutableArray<int>> getLevels)
    {
        var predictors = Values.Select(Describe).ToList();
        if (Model.Survival is { } outcome)
            predictors.Add(new Predictor(
                records =>
                    EstimateCumulativeHazards(outcome.Time.Evaluate(records), outcome.Event.Evaluate(records)), []));
        return predictors;

        Predictor Describe(Expression value) => value switch
        {
            { Kind: ValueKind.Category } => new(value.Evaluate, getLevels(new Variable(value))),
            _ when IsBinary(value) => new(value.Evaluate, [0, 1]),
            _ when ReferenceEquals(value, Model.Outcome) && HasOutcomeClasses => new(value.Evaluate, [0, 1]),
            _ => new(Rescale(value).Evaluate, []),
        };
    }

    /// <summary>The Nelson-Aalen estimate at each patient's time. With the event, it stands for the outcome of a Cox
    /// model (White, Royston, Stat. Med. 2009;28:1982).</summary>
    public static double[] EstimateCumulativeHazards(double[] times, double[] events)
    {
        var hazards = new Dictionary<double, double>();
        var sum = 0.0;
        var atRisk = times.Length;
        foreach (var tie in times.Zip(events).GroupBy(item => item.First, item => item.Second).OrderBy(tie => tie.Key))
        {
            sum += tie.Sum() / atRisk;
            hazards[tie.Key] = sum;
            atRisk -= tie.Count();
        }
        return Array.ConvertAll(times, time => hazards[time]);
    }

    private static bool IsBinary(Expression value) =>
        value is { IsLogical: true } or { Column: { Minimum: 0, Maximum: 1, Step: 1 } };

    // Chooses each column's imputation scale: the first nonlinear transform, such as log, that a term applies to it.
    // Auxiliary expressions count only for columns that no term reads.
    private Dictionary<string, InvertibleTransform> ChooseScales(
        List<DeclaredColumn> columns, List<Expression> terms, List<Expression> auxiliary)
    {
        var scales = new Dictionary<string, InvertibleTransform>();
        foreach (var column in columns.Select(Expression.FromColumn).Where(expression => !IsBinary(expression)))
        {
            var name = column.Columns[0];
            var readers = terms.FindAll(term => term.Columns.Contains(name));
            if (readers.Count == 0)
                readers = auxiliary.FindAll(value => value.Columns.Contains(name));
            var curves =
                readers.SelectMany(reader => InvertibleTransform.ListNonlinearTransforms(reader, Model.Formula.Binder));
            if (curves.FirstOrDefault(curve => curve.Value.Columns.Contains(name)) is { } scale)
                scales[column.Name] = scale;
        }
        return scales;
    }

    private Expression Rescale(Expression value) => _scales.GetValueOrDefault(value.Name)?.Value ?? value;

    // Whether an expression has a value although its imputed column is missing, as is.na() does.
    private bool ReplacesMissingValues(Expression value)
    {
        var missing = new Table([.. value.Columns.Select(name => new Column(name, [double.NaN]))], Rows: 1);
        return Imputed.Any(column => value.Columns.Contains(column.Name)) && !double.IsNaN(value.Bind(missing)(0));
    }

    private IEnumerable<Expression> Bind(ImmutableArray<string> texts, string key) =>
        texts.Select(text => ExpressionText.Read(text, $"{Key}.{key}", Model.Formula.Binder.Dictionary));
}
