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
    /// <summary>Its columns in a model.</summary>
    public int Width => Classes.IsEmpty ? 1 : Classes.Length - 1;
}

/// <summary>Which columns a job imputes, and from what. It imputes the columns that its terms read, and computes the
/// terms from them. It never imputes an outcome, an offset or a stratum.</summary>
internal sealed class ImputationPlan
{
    private const string Key = "mice";

    private readonly List<Expression> _given;

    /// <exception cref="FaultException">A list has an unknown column, or the model has entry times.</exception>
    public ImputationPlan(FormulaModel model, MiceSettings settings)
    {
        Model = model;
        Settings = settings;
        if (model.Survival?.Start is not null)
            throw SettingFault.Forbid(Key, "the imputation knows no entry times");
        var formula = model.Formula;
        List<Expression> fixedValues = [model.Outcome, .. formula.Offsets, .. formula.Strata.Select(one => one.Value)];
        var ofOutcome = ListColumns(model.Survival?.Values ?? [model.Outcome]);
        var read = ListColumns(
            formula.Variables.Select(one => one.Value).Concat(Bind(settings.Auxiliary, "auxiliary")));
        var complete = ListColumns(Bind(settings.Complete, "complete"));
        if (complete.Except(read).FirstOrDefault() is { } unused)
            throw SettingFault.Forbid($"{Key}.complete", $"neither a term nor auxiliary reads '{unused.Name}'");
        Imputed = [.. read.Except(ofOutcome).Except(ListColumns(fixedValues)).Except(complete)];
        _given = [.. fixedValues, .. read.Except(Imputed).Except(ofOutcome).Select(Expression.Read)];
        _given = [.. _given.DistinctBy(value => value.Name)];
        if (Imputed.IsEmpty)
            throw SettingFault.Forbid(Key, "the formula has no column to impute");
        if (formula.Variables.FirstOrDefault(variable => FillsMissing(variable.Value)) is { } filling)
            throw SettingFault.Forbid(
                Key, $"'{filling.Name}' gives missing values a value of its own, as is.na() does");
    }

    public FormulaModel Model { get; }

    public MiceSettings Settings { get; }

    /// <summary>The columns whose missing values the job fills, if they have any. They are the first
    /// predictors.</summary>
    public ImmutableArray<DeclaredColumn> Imputed { get; }

    private IEnumerable<Expression> Values => Imputed.Select(Expression.Read).Concat(_given);

    /// <summary>The declarations of the columns that these values read.</summary>
    public List<DeclaredColumn> ListColumns(IEnumerable<Expression> values) =>
        [.. values.SelectMany(value => value.Columns).Distinct().Select(
            name => Model.Formula.Binder.Dictionary.Find(name)!)];

    /// <summary>The sums of the imputation models tell the values of each predictor apart.</summary>
    public void AddTo(Selection selection)
    {
        selection.Need(Key, Values);
        foreach (var value in Values)
            selection.Count(new Grouping(Key, new Variable(value)));
    }

    /// <param name="levelsOf">The levels of a category that patients have.</param>
    public List<Predictor> ListPredictors(Func<Variable, ImmutableArray<int>> levelsOf)
    {
        var predictors = Values.Select(value => new Predictor(value.Evaluate, ListClasses(value))).ToList();
        if (Model.Survival is { } outcome)
            predictors.Add(new Predictor(
                records => EstimateHazards(outcome.Time.Evaluate(records), outcome.Event.Evaluate(records)), []));
        return predictors;

        ImmutableArray<int> ListClasses(Expression value) => value switch
        {
            { Kind: ValueKind.Category } => levelsOf(new Variable(value)),
            { IsYesOrNo: true } or { Column: { Minimum: 0, Maximum: 1, Step: 1 } } => [0, 1],
            _ => [],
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

    private bool FillsMissing(Expression value)
    {
        var missing = new Table([.. value.Columns.Select(name => new Column(name, [double.NaN]))], Rows: 1);
        return Imputed.Any(column => value.Columns.Contains(column.Name)) && !double.IsNaN(value.Bind(missing)(0));
    }

    private IEnumerable<Expression> Bind(ImmutableArray<string> texts, string key) =>
        texts.Select(text => ExpressionText.Read(text, $"{Key}.{key}", Model.Formula.Binder.Dictionary));
}
