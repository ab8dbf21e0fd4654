using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>One input of the imputation models.</summary>
/// <param name="Read">One value for each record. NaN is a missing value.</param>
/// <param name="Classes">The values of a category, or of yes and no. Empty for a number.</param>
internal sealed record Predictor(Func<Records, double[]> Read, ImmutableArray<int> Classes)
{
    /// <summary>For each level of a category: the one of <see cref="Classes"/> that it counts as. Empty if no levels
    /// are joined.</summary>
    public ImmutableArray<int> Joined { get; init; } = [];

    /// <summary>The value as the models see it.</summary>
    public double Classify(double value) => Joined.IsEmpty || !(value >= 0) ? value : Joined[(int)value];

    /// <summary>Its columns in a model.</summary>
    public int Width => Classes.IsEmpty ? 1 : Classes.Length - 1;
}

/// <summary>Which columns a job imputes, and from what. It imputes the columns that its terms read, and computes the
/// terms from them. It never imputes an outcome, an offset or a stratum.</summary>
internal sealed class ImputationPlan
{
    private const string Key = "mice";

    private readonly List<Expression> _given;

    private ImputationPlan(FormulaModel model, MiceSettings settings)
    {
        Model = model;
        Settings = settings;
        var formula = model.Formula;
        List<Expression> fixedValues = [model.Outcome, .. formula.Offsets, .. formula.Strata.Select(one => one.Value)];
        var ofOutcome = ListColumns(model.Survival?.Values ?? [model.Outcome]);
        var read =
            ListColumns(formula.Variables.Select(one => one.Value).Concat(Bind(settings.Auxiliary, "auxiliary")));
        var complete = ListColumns(Bind(settings.Complete, "complete"));
        if (IsAsked && complete.Except(read).FirstOrDefault() is { } unused)
            throw SettingFault.Forbid($"{Key}.complete", $"neither a term nor auxiliary reads '{unused.Name}'");
        read.RemoveAll(column => Changes.LeavesOut(Key, Expression.Read(column).Name));
        Imputed = [.. read.Except(ofOutcome).Except(ListColumns(fixedValues)).Except(complete)];
        var given = fixedValues.Concat(read.Except(Imputed).Except(ofOutcome).Select(Expression.Read));
        _given = [.. given.DistinctBy(value => value.Name).Where(value => !Changes.LeavesOut(Key, value.Name))];
    }

    public FormulaModel Model { get; }

    public MiceSettings Settings { get; }

    /// <summary>The columns whose missing values the job fills, if they have any. They are the first
    /// predictors.</summary>
    public ImmutableArray<DeclaredColumn> Imputed { get; }

    private IEnumerable<Expression> Values => Imputed.Select(Expression.Read).Concat(_given);

    private ModelChanges Changes => Model.Formula.Changes;

    // Small groups have not changed the job.
    private bool IsAsked => Changes.Recounts == 0;

    /// <summary>Null if small groups have left no column to impute.</summary>
    /// <exception cref="FaultException">A list has an unknown column, or the model has entry times.</exception>
    public static ImputationPlan? Bind(FormulaModel model, MiceSettings settings)
    {
        if (model.Survival?.Start is not null)
            throw SettingFault.Forbid(Key, "the imputation knows no entry times");
        var plan = new ImputationPlan(model, settings);
        if (plan.Imputed.IsEmpty)
            return plan.IsAsked ? throw SettingFault.Forbid(Key, "the formula has no column to impute") : null;
        if (model.Formula.Variables.FirstOrDefault(variable => plan.FillsMissing(variable.Value)) is { } filling)
            throw SettingFault.Forbid(
                Key, $"'{filling.Name}' gives missing values a value of its own, as is.na() does");
        return plan;
    }

    /// <summary>The declarations of the columns that these values read.</summary>
    public List<DeclaredColumn> ListColumns(IEnumerable<Expression> values) =>
        [.. values.SelectMany(value => value.Columns).Distinct().Select(
            name => Model.Formula.Binder.Dictionary.Find(name)!)];

    /// <summary>The sums of the imputation models tell the values of each predictor apart.</summary>
    public void AddTo(Selection selection)
    {
        selection.Need(Key, Values);
        foreach (var value in Values)
            selection.Count(new Grouping(Key, Join(value))
            {
                Consequence = $"So job.{Key} neither imputes '{value.Name}', nor predicts from it.",
            });
        RarePatterns.AddTo(selection, Imputed, Changes);
    }

    /// <param name="levelsOf">The levels of a category that patients have.</param>
    public List<Predictor> ListPredictors(Func<Variable, ImmutableArray<int>> levelsOf)
    {
        var predictors = Values.Select(Describe).ToList();
        if (Model.Survival is { } outcome)
            predictors.Add(new Predictor(
                records => EstimateHazards(outcome.Time.Evaluate(records), outcome.Event.Evaluate(records)), []));
        return predictors;

        Predictor Describe(Expression value) => value switch
        {
            { Kind: ValueKind.Category } => DescribeCategory(value, Join(value), levelsOf),
            { IsYesOrNo: true } or { Column: { Minimum: 0, Maximum: 1, Step: 1 } } => new(value.Evaluate, [0, 1]),
            _ => new(value.Evaluate, []),
        };
    }

    /// <summary>The Nelson-Aalen estimate at each patient's time. With the event, it stands for the outcome of a Cox
    /// model (White, Royston, Stat. Med. 2009;28:1982).</summary>
    public static double[] EstimateHazards(double[] times, double[] events)
    {
        var hazards = new Dictionary<double, double>();
        var sum = 0.0;
        var atRisk = times.Length;
        foreach (var tie in times.Zip(events).GroupBy(one => one.First, one => one.Second).OrderBy(tie => tie.Key))
        {
            sum += tie.Sum() / atRisk;
            hazards[tie.Key] = sum;
            atRisk -= tie.Count();
        }
        return Array.ConvertAll(times, time => hazards[time]);
    }

    // A joined class is imputed as its most frequent value.
    private static Predictor DescribeCategory(
        Expression value, Variable joined, Func<Variable, ImmutableArray<int>> levelsOf)
    {
        if (ReferenceEquals(joined.Value, value))
            return new Predictor(value.Evaluate, levelsOf(joined));
        var classes = joined.Value.Joined;
        return new Predictor(value.Evaluate, [.. levelsOf(joined).Select(level => Represent(classes[level]))])
        {
            Joined = [.. value.Levels.Select((_, level) =>
                Represent(classes.Single(one => one.Members.Contains(value.ListMembers(level)[0]))))],
        };

        int Represent(JoinedLevel level) =>
            Enumerable.Range(0, value.Levels.Length).First(own => value.ListMembers(own).Contains(level.Largest));
    }

    private Variable Join(Expression value) => new(Changes.Join(Key, value));

    private bool FillsMissing(Expression value)
    {
        var missing = new Table([.. value.Columns.Select(name => new Column(name, [double.NaN]))], Rows: 1);
        return Imputed.Any(column => value.Columns.Contains(column.Name)) && !double.IsNaN(value.Bind(missing)(0));
    }

    private IEnumerable<Expression> Bind(ImmutableArray<string> texts, string key) =>
        texts.Select(text => ExpressionText.Read(text, $"{Key}.{key}", Model.Formula.Binder.Dictionary));
}
