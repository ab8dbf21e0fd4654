using System.Globalization;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>The term that the key <c>effects</c> names.</summary>
internal sealed class Treatment
{
    private const string Key = "effects";

    private readonly Labels _labels;

    /// <exception cref="FaultException">It is no term of the formula, or no category.</exception>
    public Treatment(FormulaModel model, string name)
    {
        var formula = model.Formula;
        Variable = formula.Variables.FirstOrDefault(one => IsNamed(one, name) && one.Spline is null)
            ?? throw SettingFault.Refuse(
                InputFaults.UnknownName, Key, PeerText.Safe($"'{name}' is no term of the formula."),
                $"Write one of: {string.Join(", ", formula.Variables.Select(one => one.Name))}.");
        var others = formula.Inputs.Where(input => !ReferenceEquals(input, Variable.Value));
        if (others.FirstOrDefault(input => input.Columns.Intersect(Variable.Value.Columns).Any()) is { } other)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, Key,
                $"'{other.Name}' reads the treatment too, so it would not change with it.",
                $"Write an interaction as {Variable.Name}:age.");
        Arms = new Variable(formula.Binder.MakeCategory(Variable.Value, Variable.At));
        _labels = model.Labels;
    }

    /// <summary>As the formula has it.</summary>
    public Variable Variable { get; }

    /// <summary>The same as a category.</summary>
    public Variable Arms { get; }

    /// <summary>Is true for a row with an event; null if the outcome is no event.</summary>
    public Variable? Event { get; private set; }

    /// <summary>Whether a text names a variable, with or without <c>I()</c> around it.</summary>
    public static bool IsNamed(Variable variable, string text) => variable.Name == Syntax.QuoteName(text)
        || ExpressionText.Unwrap(variable.Name)
            .Equals(ExpressionText.Unwrap(ExpressionText.Normalise(text)), StringComparison.OrdinalIgnoreCase);

    /// <summary>The effects tell the events of each arm, so these are groups.</summary>
    /// <param name="selection">It has the model's outcome.</param>
    public void AddTo(Selection selection)
    {
        if ((selection.Event ?? (selection.Outcome!.IsYesOrNo ? selection.Outcome : null)) is { } happened)
            Event = new Variable(
                happened.Test(value => value == 1) with { Name = $"(event in {selection.Outcome!.Name})" });
        selection.Refuse(Arms.Value.Test(level => level == Expression.NoLevel), Key,
            $"'{Arms.Name}' has values between the multiples of its step.", "Declare it as a category.");
        selection.Count(new Grouping(Key, Arms));
        CountCells(selection, Key);
    }

    /// <summary>Lets the first sum count these variables by arm and outcome.</summary>
    public void CountCells(Selection selection, string key, params Variable[] first)
    {
        selection.Count(new Grouping(key, Divide(first)));
        // A mean of counts tells of the few patients who differ from 0.
        if (Event is null && selection.Outcome is { Kind: not ValueKind.Category } outcome)
            selection.Count(new Grouping(key, [.. first, Arms, new Variable(outcome)]));
    }

    /// <summary>These variables, the arms, and the event if there is one.</summary>
    public Variable[] Divide(params Variable[] first) => Event is null ? [.. first, Arms] : [.. first, Arms, Event];

    /// <summary>The arms that have patients. The first is the reference.</summary>
    public int[] ListArms(CohortCounts counts) =>
        [.. counts.Read(Arms).Index().Where(arm => arm.Item > 0).Select(arm => arm.Index)];

    /// <summary>Gives every patient one arm.</summary>
    public Assignment Assign(int arm) => new(Variable, Variable.Value.Kind == ValueKind.Number
        ? double.Parse(Arms.Value.Levels[arm], CultureInfo.InvariantCulture)
        : arm);

    /// <summary>The result with the words for the treatment and its arms.</summary>
    public JobResult AddNames(JobResult result) => AddNames(result, Arms.Value, _labels);

    /// <inheritdoc cref="AddNames(JobResult)"/>
    public static JobResult AddNames(JobResult result, Expression arms, Labels labels) => arms.Levels.Index().Aggregate(
        result.AddLabel(ResultRoles.Treatment, labels.Name(arms)),
        (soFar, arm) => soFar.AddLabel(ResultRoles.NameArm(arm.Item), labels.NameLevel(arms, arm.Index)));
}
