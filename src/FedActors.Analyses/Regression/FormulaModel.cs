using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Regression;

/// <summary>A formula with its family: it turns a hospital's records into the rows of a fit.</summary>
internal sealed class FormulaModel
{
    private readonly FitMethod _method;
    private readonly ConditionalWeakTable<Records, PatientTable> _tables = [];

    /// <param name="method">Without its columns, which follow from the formula and the first sum.</param>
    /// <exception cref="FaultException">FA-1070: the formula does not suit the family.</exception>
    public FormulaModel(Formula formula, FitMethod method)
    {
        Formula = formula;
        _method = method with { HasOwnIntercepts = formula.HasHospitalStrata && !method.IsCox };
        if (method.IsCox)
            Survival = BindSurvival(formula);
        Outcome = Survival?.Event ?? BindOutcome(formula, method.Family!);
        if (!method.IsCox && formula.Strata is [var stratum, ..])
            throw formula.Refuse($"Only a Cox model can be stratified by '{stratum.Name}'.", "Write it as a term.");
    }

    public Formula Formula { get; }

    /// <summary>For a Cox model: its event.</summary>
    public Expression Outcome { get; }

    /// <summary>Null unless this is a Cox model.</summary>
    public SurvivalOutcome? Survival { get; }

    public WeightKind Weights => _method.Weights;

    /// <summary>The most columns, whatever levels the patients have.</summary>
    public Design WidestDesign => CreateDesign(variable => [.. variable.Value.Levels.Select((_, level) => level)]);

    /// <summary>Adds the values that the model needs, its rules and its groups.</summary>
    public void AddTo(Selection selection)
    {
        var key = Formula.Binder.Source.Key;
        if (Survival is not null)
            selection.Need(key, Survival);
        else
            AddOutcome(selection, key);
        selection.Need(Formula);
    }

    /// <summary>The columns without empty levels.</summary>
    public Design CreateDesign(CohortCounts counts) => CreateDesign(counts.ListLevels);

    public FitMethod CreateMethod(Design design) =>
        _method with { Columns = design.Columns.Length, HasIntercept = design.HasIntercept };

    /// <summary>The rows of a fit. All sums of a job share them, because they take longer than a sum.</summary>
    /// <param name="records">They have every value.</param>
    /// <param name="weights">One for each record; null if each counts once.</param>
    public PatientTable Tabulate(Design design, Records records, double[]? weights)
    {
        ImmutableArray<string> names = [.. design.Columns.Select(column => column.Name)];
        var isKnown = _tables.TryGetValue(records, out var known) && known.FeatureNames.SequenceEqual(names)
            && known.Weights.AsSpan().SequenceEqual(weights);
        if (isKnown)
            return known!;
        var table = Evaluate(design, names, records, weights);
        _tables.AddOrUpdate(records, table);
        return table;
    }

    private PatientTable Evaluate(Design design, ImmutableArray<string> names, Records records, double[]? weights)
    {
        var labels = Outcome.Evaluate(records);
        var outcomes = Survival is null
            ? Outcomes.Real(labels)
            : Outcomes.Survival(Survival.Time.Evaluate(records), labels, Strata.Number(Formula.Strata, records),
                Survival.Start?.Evaluate(records));
        double[]? offsets = null;
        foreach (var values in Formula.Offsets.Select(offset => offset.Evaluate(records)))
            offsets = offsets is null ? values : [.. offsets.Zip(values, (sum, value) => sum + value)];
        var patients = records.HasSeveralRows ? records.Patients : null;
        return new PatientTable(names, design.Evaluate(records), outcomes, patients)
        {
            Weights = weights,
            Offsets = offsets,
        };
    }

    private Design CreateDesign(Func<Variable, ImmutableArray<int>> levelsOf) =>
        new(Formula, hasOtherIntercept: _method.IsCox || _method.HasOwnIntercepts, levelsOf);

    private static SurvivalOutcome BindSurvival(Formula formula)
    {
        var outcome = SurvivalOutcome.Bind(formula);
        if (outcome.Event.Levels.Length > 2)
            throw formula.Refuse($"'{outcome.Event.Name}' has several causes, but a Cox model has one event.",
                $"For the hazard of one cause, write {outcome.Event.Name} == VALUE in Surv().");
        return outcome;
    }

    private static Expression BindOutcome(Formula formula, Family family)
    {
        if (formula.Response.Calls("Surv"))
            throw formula.Refuse("Surv() needs a Cox model.", "Set family = cox.");
        var outcome = formula.Binder.Bind(formula.Response);
        if (outcome.Columns.IsEmpty)
            throw formula.Refuse("The outcome reads no column.", "Write a column before the ~.");
        if (family is Family.Binomial && outcome.Levels.Length == 2)
            return outcome;
        return formula.Binder.BindNumber(formula.Response);
    }

    private void AddOutcome(Selection selection, string key)
    {
        selection.Need(key, Outcome);
        selection.Count(new Grouping(key, new Variable(Outcome)));
        if (_method.Family is Family.Binomial)
            selection.Refuse(Outcome.Test(value => value is not (0 or 1)), key,
                $"The outcome '{Outcome.Name}' has other values than 0 and 1.",
                "Say which values count, as in I(stage >= 3), or choose another family.");
        if (_method.Family is Family.Poisson)
            selection.Refuse(Outcome.Test(value => value < 0 || !double.IsInteger(value)), key,
                $"The outcome '{Outcome.Name}' is not a count for every patient.",
                "Counts are whole numbers from 0 on. For a rate, add offset(log(time)).");
    }
}
