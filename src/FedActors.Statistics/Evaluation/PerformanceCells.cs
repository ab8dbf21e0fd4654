using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation;

/// <summary>The cells of the table <c>performance</c>, for the groups of one variable. They divide the tested patients
/// by group, by outcome, and by whether the model was right. Several labels have one such table each.</summary>
internal sealed class PerformanceCells
{
    // If two figures cannot both be shown, that of this table is hidden, and not that of the whole test.
    private const int FirstDepth = 10;
    private const int Any = CrossTable.Any, Yes = 1, No = 0;

    // An AUROC is a multiple of 1 / (2 * cases * others). With fewer pairs, even three decimals tell the cases.
    private const int FewestPairs = 500;

    private static readonly ImmutableArray<string> YesOrNo = ["FALSE", "TRUE"];

    private readonly EvaluationGoal _goal;
    private readonly IReadOnlyList<TestedGroup> _groups;
    private readonly bool _isWhole;
    private readonly CrossTable[] _tables;

    /// <param name="variable">Null for the one group of all patients.</param>
    public PerformanceCells(EvaluationGoal goal, string? variable, IReadOnlyList<TestedGroup> groups)
    {
        _goal = goal;
        _groups = groups;
        _isWhole = variable is null;
        var levels = new Dimension(variable ?? "(tested)", [.. groups.Select(group => group.Level)]);
        var tables = HasLabels ? goal.Target.Classes.Length : 1;
        _tables = [.. Enumerable.Range(0, tables).Select(output => Tabulate(levels, output))];
    }

    private bool HasClasses => _goal.Target.Kind == OutcomeKind.Class;

    private bool HasLabels => _goal.Target.Kind == OutcomeKind.Labels;

    /// <summary>Whether a group has few patients of an outcome. All digits of the other groups' AUROCs would give their
    /// cases, and so that count.</summary>
    public bool HasSmallOutcome => _groups.SelectMany(group => group.Outputs).Any(
        sums => Cells.Of(sums.Found.Patients, sums.Cleared.Patients).HasSmall(_goal.MinimumCount));

    /// <summary>The cells of one figure.</summary>
    /// <param name="output">The place of the row's class; null for the model as a whole.</param>
    /// <param name="figure">The column, without the Low or High of an interval.</param>
    public Cells Name(int group, int? output, string figure)
    {
        var tested = _groups[group];
        if (figure == "patients" && output is null)
            return Reveal(0, group, Any, Any);
        if (tested.Outputs.Length == 0)
        {
            var tellsEvents = figure == "events" || tested.Metrics.CIndex is 0 or 1;
            return Cells.Join(tested.Cells.Whole, tellsEvents ? RevealCases(group, 0) : Cells.None);
        }

        int[] outputs = output is { } one ? [one] : [.. Enumerable.Range(0, tested.Outputs.Length)];
        return Cells.Join(outputs.Select(own => NameOutput(group, own, figure)));
    }

    // A right and a wrong answer, for the patients of one outcome. Patients with several rows count by their share.
    private static double[] Split(RatioSums right)
    {
        var hits = right.Patients == 0 ? 0 : Math.Round(right.Value * right.Patients);
        return [right.Patients - hits, hits];
    }

    private Cells NameOutput(int group, int output, string figure)
    {
        var outcome = HasClasses ? output : Yes;
        return figure switch
        {
            "patients" or "events" => RevealCases(group, output),
            "observedRisk" => Cells.Join(RevealCases(group, output), Reveal(output, group, Any, Any)),
            "predictedRisk" => _groups[group].Cells.Whole,
            "sensitivity" => RevealAnswers(output, group, outcome),
            "specificity" => RevealAnswers(output, group, No),
            "accuracy" => RevealAnswers(output, group, Any),
            _ => NameAuroc(group, output),
        };
    }

    private Cells NameAuroc(int group, int output)
    {
        var sums = _groups[group].Outputs[output];
        var outcomes = Cells.Join(_groups[group].Cells.Whole, Cells.Of(sums.Found.Patients, sums.Cleared.Patients));
        // Without a standard error, the interval follows from the number of cases alone, and so tells it.
        var hasFewPairs = !_isWhole && sums.Found.Patients * sums.Cleared.Patients < FewestPairs;
        return sums.Influence.Error > 0 && !hasFewPairs ? outcomes : Cells.Join(outcomes, RevealCases(group, output));
    }

    private Cells RevealCases(int group, int output) => Reveal(output, group, HasClasses ? output : Yes, Any);

    // A share tells both of its parts.
    private Cells RevealAnswers(int output, int group, int outcome) =>
        Cells.Join(Reveal(output, group, outcome, Yes), Reveal(output, group, outcome, No));

    private Cells Reveal(int output, int group, int outcome, int isRight)
    {
        var table = _tables[HasLabels ? output : 0];
        int[] place = [_isWhole ? Any : group, outcome, isRight];
        return Cells.In(table, table.Find(place), FirstDepth + place.Count(level => level != Any));
    }

    private CrossTable Tabulate(Dimension levels, int output)
    {
        var name = HasLabels ? _goal.Target.Classes[output] : _goal.Target.Name;
        var outcome = _goal.Target.Kind switch
        {
            OutcomeKind.Class => new Dimension(Syntax.QuoteName(name), _goal.Target.Classes),
            OutcomeKind.Labels => new Dimension(Syntax.QuoteName(name), YesOrNo),
            _ => Dimension.Event,
        };
        var right = new Dimension($"(right about {name})", YesOrNo);
        double[] counts = [.. _groups.SelectMany(group => Count(group, output))];
        return new CrossTable([levels, outcome, right], counts, _goal.Population);
    }

    private double[] Count(TestedGroup group, int output)
    {
        if (HasClasses)
            return [.. group.Outputs.SelectMany(own => Split(own.Found))];
        if (group.Outputs.Length > 0)
            return [.. Split(group.Outputs[output].Cleared), .. Split(group.Outputs[output].Found)];
        // The prediction of a number or a hazard is neither right nor wrong.
        var events = Math.Min(group.Patients, group.Metrics.Events ?? 0);
        return [group.Patients - events, 0, events, 0];
    }
}
