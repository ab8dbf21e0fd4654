using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Regression;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Validation;

/// <summary>A prediction that is an expression, such as a published score.</summary>
internal sealed class ValidatedScore : IValidated, IHeir
{
    private readonly JobContext _job;
    private readonly Expression _target;
    private readonly Expression _prediction;
    private readonly ImmutableArray<ColumnMeaning> _columns;

    public ValidatedScore(ValidateSettings settings, JobContext job)
    {
        _job = job;
        _columns = settings.PredictionColumns;
        if (ChoosePrediction(settings, job) is not { } prediction)
            throw SettingFault.Refuse(InputFaults.MissingKey, "prediction", "Nothing says what to validate.",
                "Write prediction = \"plogis(-5 + 0.04 * age)\", or model.from = RESULT-FOLDER.");
        if (settings.Target is not { } target)
            throw SettingFault.Refuse(
                InputFaults.MissingKey, "target", "The key 'target' is missing.", "See docs/analyses.md.");
        if (!settings.Evaluation.Metrics.IsEmpty)
            throw SettingFault.Forbid("evaluation.metrics", "only the hospitals' own program computes metrics");

        var dictionary = job.Columns;
        RequireSameMeaning(settings.PredictionColumns, dictionary);
        _target = ExpressionText.Read(target, "target", dictionary);
        _prediction = ExpressionText.Read(prediction, "prediction", dictionary);
        Subgroups = new TestSubgroups(settings.Subgroups, ValidateSettings.SubgroupsKey, job, _target.Columns);
        if (_prediction.Kind == ValueKind.Category)
            throw SettingFault.Forbid("prediction", $"'{_prediction.Name}' is a category, and no risk or number");
        if (_target is { Kind: ValueKind.Category, Levels.Length: not 2 })
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "target", $"'{_target.Name}' has not two values.",
                $"Say which value is predicted: target = \"{_target.Name} == 'VALUE'\".");
    }

    public TrainingJob? Finished => null;

    public IHeir Heir => this;

    public OutcomeKind Outcome => _target is { Kind: ValueKind.Number, Column: not { Minimum: 0, Maximum: 1, Step: 1 } }
        ? OutcomeKind.Real
        : OutcomeKind.Binary;

    public EvaluationGoal Goal => new(new TargetPlan { Kind = Outcome });

    public TestSubgroups Subgroups { get; }

    public Disclosure Limits => new(MostRounds: 0) { Work = ["tests a prediction"] };

    public string? Inherit(JobResult earlier)
    {
        var declared = _columns.Select(column => column.Name).ToHashSet();
        return earlier.Score is { } score && score.Columns.All(column => declared.Contains(column.Name))
            ? Inheritance.Write(score.Prediction, earlier)
            : null;
    }

    public void AddTo(Selection selection)
    {
        selection.Need("target", _target);
        selection.Outcome = _target;
        selection.Need("prediction", _prediction with { Reason = "no prediction" });
        selection.Count(new Grouping("target", new Variable(_target)) { Role = GroupRole.Outcome });
        if (Outcome != OutcomeKind.Binary)
            return;
        selection.Event = _target;
        selection.Refuse(_target.Test(value => value is not (0 or 1)), "target",
            $"The target '{_target.Name}' has other values than 0 and 1.", "Correct the dictionary.");
        selection.Refuse(_prediction.Test(risk => risk is < 0 or > 1), "prediction",
            "The target is yes or no, but some predictions are not between 0 and 1.",
            "Give a risk. Write plogis(...) around a linear predictor, and divide a percentage by 100.");
    }

    public Predictor CreatePredictor(State state, Selection selection) => (patients, _) =>
    {
        var records = selection.Apply(patients);
        var labels = _target.Evaluate(records);
        var truth = Outcome == OutcomeKind.Binary ? Outcomes.Binary(labels) : Outcomes.Real(labels);
        var rows = new Predictions(_prediction.Evaluate(records), truth);
        return new(rows with { Patients = records.Patients, TableRows = records.Rows });
    };

    public ValueRange RequireRanges()
    {
        if (Outcome == OutcomeKind.Binary && !_prediction.Range.IsWithin(ValueRange.YesOrNo))
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "prediction",
                "The target is yes or no, but the dictionary allows predictions that are not between 0 and 1.",
                "Write plogis(...) around a linear predictor, or declare the column's range.");
        return NoisyCohort.RequireRange(_target, "target");
    }

    public JobResult Finish(State state, JobResult result)
    {
        var target = _target is { Column.Values: [_, var yes] } ? $"{_target.Name} = {yes}" : _target.Name;
        var score = Score.Declare(_target.Name, _prediction.Name, _target.Columns.Concat(_prediction.Columns), _job);
        return result.WithScore(score).Explain(
            $"We tested a fixed prediction of {target}, without refitting it: {_prediction.Name}. If the prediction "
            + "was derived from these patients, the figures are too good.");
    }

    // Before a hospital has added the earlier job's score, a stand-in reaches the same columns.
    private static string? ChoosePrediction(ValidateSettings settings, JobContext job)
    {
        if (job.Terms.StartFrom is null || settings.PredictionColumns.IsEmpty)
            return settings.Prediction;
        if (job.Start.Inherited.Length > 0)
            return Inheritance.Read(job).Model;
        var terms = settings.PredictionColumns.Select(column => $"is.na({Syntax.QuoteName(column.Name)})");
        return $"plogis({string.Join(" + ", terms)})";
    }

    // An undeclared column is no fault here, because the job may name another target.
    private static void RequireSameMeaning(ImmutableArray<ColumnMeaning> meanings, DataDictionary dictionary)
    {
        foreach (var meaning in meanings)
        {
            if (dictionary.Find(meaning.Name) is { } declared)
                meaning.RequireSame(declared);
        }
    }
}
