using System.Text.Json;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Training;
using FedActors.Core.Dictionaries;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Evaluation;

/// <summary>A prediction that is an expression, such as a published score.</summary>
internal sealed class ValidatedScore : IValidated
{
    private readonly JobPlan _job;
    private readonly Expression _target;
    private readonly Expression _prediction;

    public ValidatedScore(JobPlan job, AnalysisSettings keys)
    {
        _job = job;
        if (!keys.Has("prediction"))
            throw keys.Refuse(InputFaults.MissingKey, "prediction", "Nothing says what to validate.",
                "Write prediction = \"plogis(-5 + 0.04 * age)\", or model.from = RESULT-FOLDER.");
        if (keys.Has(Score.ColumnsKey))
            RequireSameMeaning(keys, new DataDictionary(job.Dictionary));
        _target = keys.ReadExpression("target");
        _prediction = keys.ReadExpression("prediction");
        if (_prediction.Kind == ValueKind.Category)
            keys.Forbid("prediction", $"'{_prediction.Name}' is a category, and no risk or number");
        if (_target is { Kind: ValueKind.Category, Levels.Length: not 2 })
            throw keys.Refuse(AnalysisFaults.ValueNotAllowed, "target", $"'{_target.Name}' has not two values.",
                $"Say which value is predicted: target = \"{_target.Name} == 'VALUE'\".");
    }

    public OutcomeKind Outcome => _target is { Kind: ValueKind.Number, Column: not { Minimum: 0, Maximum: 1, Step: 1 } }
        ? OutcomeKind.Real
        : OutcomeKind.Binary;

    public Disclosure Limits => new(MostRounds: 0)
    {
        Work = ["tests a prediction", $"Target: {_target.Name}", $"Prediction: {_prediction.Name}"],
    };

    public void AddTo(Selection selection)
    {
        selection.Need("target", _target);
        selection.Outcome = _target;
        selection.Need("prediction", _prediction with { Reason = "no prediction" });
        selection.Count(new Grouping("target", new Variable(_target)));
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
        return new(new Predictions(_prediction.Evaluate(records), truth) { Patients = records.Patients });
    };

    public JobResult Describe(State state, JobResult result)
    {
        var target = _target is { Column.Values: [_, var yes] } ? $"{_target.Name} = {yes}" : _target.Name;
        var score = Score.Declare(_target.Name, _prediction.Name, _target.Columns.Concat(_prediction.Columns), _job);
        return (result with { Score = score }).Explain(
            $"We tested a fixed prediction of {target}, without refitting it: {_prediction.Name}. If the prediction "
            + "was derived from these patients, the figures are too good.");
    }

    // An undeclared column is no fault here, because the job may name another target.
    private static void RequireSameMeaning(AnalysisSettings keys, DataDictionary dictionary)
    {
        foreach (var meaning in ReadMeanings(keys))
        {
            if (dictionary.Find(meaning.Name) is { } declared)
                meaning.RequireSame(declared);
        }
    }

    private static ColumnMeaning[] ReadMeanings(AnalysisSettings keys)
    {
        var damaged = keys.Refuse(JobFaults.NoModelToStartFrom, "model.from",
            "The description of the model is damaged.", "Name the folder of a result.");
        try
        {
            var meanings = JsonSerializer.Deserialize<ColumnMeaning[]>(
                keys.ReadText(Score.ColumnsKey), ResultJson.Compact) ?? throw damaged;
            if (!Array.TrueForAll(meanings, one => one is { Name: not null, Unit: not null, Values.IsDefault: false }))
                throw damaged;
            return meanings;
        }
        catch (JsonException)
        {
            throw damaged;
        }
    }
}
