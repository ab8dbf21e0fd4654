using FedActors.Analyses.Faults;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Training;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Evaluation;

/// <summary>The model of a finished training. FedActors applies it, or the hospital's own program does.</summary>
internal sealed class ValidatedModel : IValidated
{
    private const string Key = "model.from";

    private readonly JobPlan _job;
    private readonly Preparation _preparation;
    private readonly DataDictionary _dictionary;

    public ValidatedModel(JobPlan job, AnalysisSettings keys)
    {
        _job = job;
        _preparation = Preparation.Of(job.Model);
        _dictionary = new DataDictionary(job.Dictionary);
        keys.Forbid("prediction", "the model predicts");
        if (keys.Has("target") && !keys.ReadText("target").Equals(Target.Name, StringComparison.OrdinalIgnoreCase))
            keys.Forbid("target", $"the model predicts '{Target.Name}'");
        if (job.ListMetrics().IsEmpty)
            throw keys.Refuse(InputFaults.MissingKey, "evaluation.metrics", "The model has no target.",
                "Declare the metrics that its program sends, as in the job that trained it.");
        foreach (var input in _preparation.Inputs)
            RequireSameMeaning(input);
        if (Target is { Unit: { } unit, Columns: [var measured, ..] })
            RequireSameUnit(measured, unit);
    }

    public OutcomeKind Outcome => _job.Model.Outcome;

    public Disclosure Limits => new(MostRounds: 0)
    {
        Columns = ReachedColumns.List(_job),
        Work = [$"tests a finished model ({NameKind()})", $"Model: SHA-256 {_job.NameStart()}"],
    };

    private TargetPlan Target => _preparation.Target;

    /// <summary>The plan that a trainer gets. A program computes metrics only if the hospitals evaluate.</summary>
    public static JobPlan PlanTest(JobPlan job) => job with { Evaluation = job.Evaluation with { ByHospitals = true } };

    // The same rows as Records.Usable leaves to a trainer.
    public void AddTo(Selection selection)
    {
        if (Outcome == OutcomeKind.Survival)
            selection.Need(Key, new SurvivalOutcome(
                Target.Start is { } start ? Read(start) : null, Read(Target.Time), Read(Target.Event)));
        else
            AddTarget(selection);
        foreach (var input in _preparation.Inputs.Where(input => input.Missing == MissingRule.Drop))
        {
            selection.Need(Key, Read(input.Column));
            if (input.Transform == Transform.Log)
                selection.Keep($"'{input.Column}' has no logarithm", Read(input.Column).Test(value => value > 0));
        }
    }

    public Predictor CreatePredictor(State state, Selection selection) =>
        FinalPredictions.CreatePredictor(PlanTest(_job), state.Weights, usesHeldOut: false);

    public JobResult Describe(State state, JobResult result)
    {
        var inputs = _preparation.Inputs.Where(input => input.Kind == ColumnKind.Category);
        foreach (var input in inputs.Where(input => Declare(input.Column).Values.Except(input.Values).Any()))
            result = result.Warn(AnalysisFaults.InputsChanged, $"The model does not know all values of '{input.Column}'. "
                + $"The others count as {(input.MarksMissing ? "missing" : $"'{input.Values[0]}'")}.");
        return result.Explain($"We tested a finished model ({NameKind()}, SHA-256 {_job.NameStart()}) without "
            + "training it. Missing inputs were treated as in its training. If it was trained on these patients, "
            + "the figures are too good.");
    }

    private string NameKind() =>
        _job.Model.Kind == ModelKind.External ? $"program '{_job.Model.Trainer}'" : EnumText.Of(_job.Model.Kind);

    private void AddTarget(Selection selection)
    {
        foreach (var target in Target.Columns.Select(Read))
        {
            selection.Need(Key, target);
            selection.Outcome ??= target;
            selection.Count(new Grouping(Key, new Variable(target)));
            var classes = target.Levels.Select(Target.Classes.Contains).ToList();
            selection.Refuse(target.Test(value => !IsKnown(value, classes)), Key,
                $"The target '{target.Name}' has values that the model does not know.",
                "Leave them out with job.where.");
            if (Outcome == OutcomeKind.Binary)
                selection.Event = target;
        }
    }

    private bool IsKnown(double value, List<bool> classes) => Outcome switch
    {
        OutcomeKind.Class => classes.ElementAtOrDefault((int)value),
        OutcomeKind.Real => classes.Count == 0,
        _ => classes.Count == 0 && value is (0 or 1),
    };

    // The model finds the values of a category by their names, so their order does not matter.
    private void RequireSameMeaning(InputPlan input)
    {
        if (_job.Model.Kind == ModelKind.External)
        {
            RequireSameUnit(input.Column, input.Unit);
            return;
        }
        var type = input switch
        {
            { Kind: ColumnKind.Category } => ColumnType.Category,
            { IsBoolean: true } => ColumnType.Boolean,
            _ => ColumnType.Number,
        };
        var declared = Declare(input.Column);
        ColumnMeaning.Of(declared with { Type = type, Unit = input.Unit }).RequireSame(declared);
    }

    private void RequireSameUnit(string column, string unit)
    {
        if (_dictionary.Find(column) is { } declared)
            ColumnMeaning.Of(declared with { Unit = unit }).RequireSame(declared);
    }

    private DeclaredColumn Declare(string column) => _dictionary.Require(column, $"job.{Key}");

    private Expression Read(string column) => Expression.Read(Declare(column));
}
