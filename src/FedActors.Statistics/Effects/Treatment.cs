using System.Globalization;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Describe;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>The term that the key <c>effects</c> names.</summary>
internal sealed class Treatment
{
    private const string Key = "effects";

    private readonly FormulaModel _model;

    /// <exception cref="FaultException">It is no term of the formula, or no category.</exception>
    public Treatment(FormulaModel model, string name)
    {
        var formula = model.Formula;
        Variable = formula.Variables.FirstOrDefault(variable => IsNamed(variable, name) && variable.Spline is null)
            ?? throw SettingFault.Refuse(
                InputFaults.UnknownName, Key, UntrustedText.Sanitize($"'{name}' is not a term of the formula."),
                $"Write one of: {string.Join(", ", formula.Variables.Select(variable => variable.Name))}.");
        var others = formula.Inputs.Where(input => !ReferenceEquals(input, Variable.Value));
        if (others.FirstOrDefault(input => input.Columns.Intersect(Variable.Value.Columns).Any()) is { } other)
            throw SettingFault.Refuse(InputFaults.NotAllowedTogether, Key,
                $"'{other.Name}' reads the treatment too, so it would not change with it.",
                $"Write an interaction as {Variable.Name}:age.");
        Arms = new Variable(formula.Binder.MakeCategory(Variable.Value, Variable.At));
        _model = model;
    }

    /// <summary>The treatment variable as the formula binds it.</summary>
    public Variable Variable { get; }

    /// <summary>The treatment as a category with a level for each arm.</summary>
    public Variable Arms { get; }

    /// <summary>Whether a text names a variable, with or without <c>I()</c> around it.</summary>
    public static bool IsNamed(Variable variable, string text) => variable.Name == Syntax.QuoteName(text)
        || ExpressionText.Unwrap(variable.Name)
            .Equals(ExpressionText.Unwrap(ExpressionText.Normalise(text)), StringComparison.OrdinalIgnoreCase);

    /// <summary>Lets the first sum count the arms, and their outcomes.</summary>
    public void AddTo(Selection selection)
    {
        selection.AddValueRule(Arms.Value.ToCondition(level => level == Expression.NoLevel), Key,
            $"'{Arms.Name}' has values between the multiples of its step.", "Declare it as a category.");
        selection.Count(new Grouping(Key, Arms) { Role = GroupRole.Counted });
        selection.Count(new Grouping(Key, Arms, _model.Spec.EventOrOutcome) { Role = GroupRole.Counted });
    }

    /// <summary>Adds each arm's events with their exact interval, and Fisher's test of two arms. The outcome is an
    /// event, and each patient has one row.</summary>
    public JobResult AddCounts(JobResult result, CohortCounts counts)
    {
        var table = counts.Read(Arms, _model.Spec.EventOrOutcome).Chunk(2).ToList();
        var smallCounts = result.SmallCounts;
        var arms = ListArms(counts);
        result = result.Add(ArmRow.Table.Write(arms.Select(CreateArmRow)));
        if (arms.Length != 2)
            return result.Explain("The crude risks have exact intervals (Clopper-Pearson).");
        var test = GroupTests.FisherExact(ArmRow.Fisher, Array.ConvertAll(arms, arm => table[arm]));
        return result.Add(test).Explain(
            "The crude risks have exact intervals (Clopper-Pearson), and were compared by Fisher's exact test.");

        ArmRow CreateArmRow(int arm)
        {
            var patients = table[arm].Sum();
            var events = table[arm][ColumnSizes.Yes];
            var (low, high) = Interval.ClopperPearson(events, patients);
            return new ArmRow(Arms.Value.Levels[arm], smallCounts.Round(patients), smallCounts.Round(events),
                smallCounts.Screen(events / patients, patients), smallCounts.Screen(low, patients),
                smallCounts.Screen(high, patients));
        }
    }

    /// <summary>The arms that have patients. The first is the reference.</summary>
    public int[] ListArms(CohortCounts counts) =>
        [.. counts.Read(Arms).Index().Where(arm => arm.Item > 0).Select(arm => arm.Index)];

    /// <summary>The places of the columns of its main effect.</summary>
    public List<int> FindColumns(Design design) =>
        [.. design.Columns.Index().Where(column => column.Item.Term?.Variables is [var only] && only == Variable)
            .Select(column => column.Index)];

    /// <summary>Creates the counterfactual assignment of every patient to one arm.</summary>
    public Assignment Assign(int arm) => new(Variable, Variable.Value.Kind == ValueKind.Number
        ? double.Parse(Arms.Value.Levels[arm], CultureInfo.InvariantCulture)
        : arm);

    /// <summary>The result with the labels of the treatment and its arms.</summary>
    public JobResult WithLabels(JobResult result) => AddNames(result, Arms.Value, _model.Labels);

    /// <inheritdoc cref="WithLabels(JobResult)"/>
    public static JobResult AddNames(JobResult result, Expression arms, Labels labels)
    {
        result = result.AddLabel(ResultRoles.Treatment, labels.GetLabel(arms));
        foreach (var (index, arm) in arms.Levels.Index())
            result = result.AddLabel(ResultRoles.NameArm(arm), labels.GetLevelLabel(arms, index));
        return result;
    }
}
