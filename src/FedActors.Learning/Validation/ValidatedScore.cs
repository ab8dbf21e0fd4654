using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Families;
using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Regression;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Validation;

/// <summary>A prediction that is an expression, such as a published score.</summary>
internal sealed class ValidatedScore : IValidationSubject, IWarmStart
{
    private readonly JobContext _job;
    private readonly string _targetName;

    // For survival: the event.
    private readonly Expression _target;
    private readonly SurvivalOutcome? _survival;
    private readonly BaselineHazard? _baseline;
    private readonly ImmutableArray<string> _classes;
    private readonly string _text;

    // For classes, the logit of each class but the first. Otherwise a single prediction.
    private readonly Expression[] _predictions;
    private readonly ImmutableArray<ColumnSemantics> _columns;

    public ValidatedScore(ValidateSettings settings, JobContext job)
    {
        _job = job;
        _columns = settings.PredictionColumns;
        settings = WithEarlierScore(settings, job);
        if (settings.Prediction is not { } prediction)
            throw SettingFault.Refuse(InputFaults.MissingKey, "prediction", "The job does not specify what to "
                + "validate.",
                "Write prediction = \"plogis(-5 + 0.04 * age)\", or model.from = RESULT-FOLDER.");
        if (settings.Target is not { } target)
            throw SettingFault.Refuse(
                InputFaults.MissingKey, "target", "The key 'target' is missing.", "See docs/research/statistics.md.");
        if (!settings.Evaluation.Metrics.IsEmpty)
            throw SettingFault.Forbid("evaluation.metrics", "only the script computes metrics");

        var dictionary = job.Columns;
        RequireSameMeaning(settings.PredictionColumns, dictionary);
        if (ExpressionText.ListArguments(target, "Surv").Length > 0)
            _survival = CoxFamily.BindOneEvent(Formula.Parse($"{target} ~ 1", "target", dictionary));
        _classes = settings.Classes ?? [];
        _target = _classes.IsEmpty
            ? _survival?.Event ?? ExpressionText.Read(target, "target", dictionary)
            : ExpressionText.ReadCategory(target, "target", dictionary);
        _targetName = _survival is null ? _target.Name : ExpressionText.Normalise(target);
        _baseline = settings.Baseline;
        CheckBaseline();
        var parts = _classes.IsEmpty ? [prediction] : ExpressionText.ListArguments(prediction, Score.Several);
        if (!_classes.IsEmpty && (_classes.Length < 2 || parts.Length != _classes.Length - 1))
            throw CreateDamagedModelFault();
        _predictions = Array.ConvertAll(parts, part => ExpressionText.Read(part, "prediction", dictionary));
        _text = _classes.IsEmpty ? _predictions[0].Name : ExpressionText.Normalise(prediction);
        Subgroups = new EvaluationSubgroups(settings.Subgroups, ValidateSettings.SubgroupsKey, job, TargetColumns);
        CheckValueKinds();
    }

    public TrainingPlan? TrainedJob => null;

    public IWarmStart WarmStart => this;

    public OutcomeKind Outcome => _target switch
    {
        _ when _survival is not null => OutcomeKind.Survival,
        _ when !_classes.IsEmpty => OutcomeKind.Class,
        { Kind: ValueKind.Number, Column: not { Minimum: 0, Maximum: 1, Step: 1 } } => OutcomeKind.Real,
        _ => OutcomeKind.Binary,
    };

    public EvaluationGoal Goal => new(new TargetPlan { Kind = Outcome, Classes = _classes }) { Baseline = _baseline };

    public EvaluationSubgroups Subgroups { get; }

    public double TypicalScore => _baseline?.Centre ?? GuessCentre(_predictions[0]);

    public AnalysisLimits Limits => new(MaxRounds: 0) { Work = ["evaluates a prediction"] };

    private IEnumerable<string> TargetColumns => (_survival?.Values ?? [_target]).SelectMany(value => value.Columns);

    /// <summary>The middle of the range that the dictionary allows; 0 if it has none.</summary>
    public static double GuessCentre(Expression score) =>
        score.Range is { IsBounded: true } range ? range.Low / 2 + range.High / 2 : 0;

    public string? Inherit(JobResult earlier)
    {
        var declared = _columns.Select(column => column.Name).ToHashSet();
        return earlier.Score is { } score && score.Columns.All(column => declared.Contains(column.Name))
            ? WarmStartMetadata.Serialize(SettingsJson.Write(score), earlier)
            : null;
    }

    public void AddTo(Selection selection)
    {
        if (_survival is null)
            selection.Require("target", _target);
        else
            selection.RequireFormula("target", _survival);
        selection.Outcome = _target;
        selection.Require("prediction", _predictions.Select(part => part with { ExclusionReason = "no prediction" }));
        if (_survival is null)
            selection.Count(new Grouping("target", new Variable(_target)) { Role = GroupRole.Outcome });
        if (Outcome == OutcomeKind.Class)
            selection.AddValueRule(_target.ToCondition(level => FindClass(level) < 0), "target",
                $"The target '{_target.Name}' has values that the model does not know.",
                "Leave them out with job.where.");
        if (Outcome != OutcomeKind.Binary)
            return;
        selection.Event = _target;
        selection.AddValueRule(_target.ToCondition(value => value is not (0 or 1)), "target",
            $"The target '{_target.Name}' has values other than 0 and 1.", "Correct the dictionary.");
        RiskRules.AddTo(selection, _predictions[0], "prediction");
    }

    public Predictor CreatePredictor(AnalysisState state, Selection selection) => (patients, _) =>
    {
        var records = selection.Apply(patients);
        var rows = new Predictions(Predict(records), ReadOutcomes(records));
        return new(rows with { Patients = records.Patients, TableRows = records.Rows });
    };

    public QueryColumns DeclareColumns() => new(_job)
    {
        Outcome = _classes.IsEmpty ? _target : _target.KeepLevels(_classes),
        Values = [.. Subgroups.BindLevelIndices(), .. _predictions],
    };

    public PrivateQuestion CreateQuestion(AnalysisState state, EvaluationRequest test, QueryColumns columns) =>
        new(columns, test.Length, () => test.CreateQuery(new GivenPrediction(_predictions.Length, !_classes.IsEmpty)));

    public ValueRange RequireRanges()
    {
        if (Outcome == OutcomeKind.Binary)
            RiskRules.RequireRange(_predictions[0], "prediction");
        return _survival is null ? NoisyCohort.RequireRange(_target, "target") : ValueRange.YesOrNo;
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var target = Outcome == OutcomeKind.Binary && _target is { Column.Values: [_, var yes] }
            ? $"{_targetName} = {yes}"
            : _targetName;
        var columns = TargetColumns.Concat(_predictions.SelectMany(part => part.Columns));
        var score = Score.Declare(_targetName, _text, columns, _job);
        return result.WithScore(score with { Baseline = _baseline, Classes = _classes.IsEmpty ? null : _classes })
            .Explain(
            $"We evaluated a fixed prediction of {target}, without refitting it: {_text}. If the prediction "
            + "was derived from these patients, the figures are optimistic.");
    }

    // Fills in the score of the earlier job. Until a hospital has supplied that score, uses a placeholder expression
    // that reads the same columns.
    private static ValidateSettings WithEarlierScore(ValidateSettings settings, JobContext job)
    {
        if (job.Terms.StartFrom is null || settings.PredictionColumns.IsEmpty)
            return settings;
        if (job.Start.Inherited.Length > 0)
        {
            var score = SettingsJson.Read<Score>(WarmStartMetadata.Read(job).Model);
            return settings with { Prediction = score.Prediction, Baseline = score.Baseline, Classes = score.Classes };
        }
        var terms = settings.PredictionColumns.Select(column => $"is.na({Syntax.QuoteName(column.Name)})");
        var placeholder = $"plogis({string.Join(" + ", terms)})";
        ParsingBudget.Reserve(2.0 * sizeof(char) * placeholder.Length * (settings.Classes?.Length ?? 1));
        if (settings.Classes is { } classes)
            placeholder = $"{Score.Several}({string.Join(", ", classes.Skip(1).Select(_ => placeholder))})";
        return settings with { Prediction = placeholder };
    }

    private static FaultException CreateDamagedModelFault() =>
        SettingFault.Refuse(JobFaults.NoModelToStartFrom, "model.from",
        "The description of the model is damaged.", "Specify a result folder.");

    private double FindClass(double level) => level < 0 ? -1 : _classes.IndexOf(_target.Levels[(int)level]);

    private double[] Predict(PatientRecords records)
    {
        var parts = Array.ConvertAll(_predictions, part => part.Evaluate(records));
        if (_classes.IsEmpty)
            return parts[0];
        return [.. Enumerable.Range(0, records.Rows.Length).SelectMany(row =>
        {
            double[] logits = [0, .. parts.Select(part => part[row])];
            StableMath.Softmax(logits);
            return logits;
        })];
    }

    private void CheckValueKinds()
    {
        if (_predictions.Any(part => part.Kind == ValueKind.Category))
            throw SettingFault.Forbid("prediction", $"'{_text}' is a category, not a risk or a number");
        if (_classes.IsEmpty && _target is { Kind: ValueKind.Category, Levels.Length: not 2 })
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "target", $"'{_target.Name}' does not have "
                + "exactly two values.",
                $"Specify which value is predicted: target = \"{_target.Name} == 'VALUE'\".");
    }

    private void CheckBaseline()
    {
        if (_baseline is null)
            return;
        if (_survival is null || !_baseline.IsWellFormed())
            throw CreateDamagedModelFault();
        BaselineHazard.CheckTimes(_baseline.Times, _survival.Time, _job.Columns);
    }

    private Outcomes ReadOutcomes(PatientRecords records)
    {
        var labels = _target.Evaluate(records);
        if (_survival is var (start, time, _))
            return Outcomes.Survival(time.Evaluate(records), labels, strata: null, start?.Evaluate(records));
        if (!_classes.IsEmpty)
            return Outcomes.Class(Array.ConvertAll(labels, FindClass), _classes.Length);
        return Outcome == OutcomeKind.Binary ? Outcomes.Binary(labels) : Outcomes.Real(labels);
    }

    /// <summary>An undeclared column is no fault here, because the job may name another target.</summary>
    public static void RequireSameMeaning(ImmutableArray<ColumnSemantics> columnSemantics, DataDictionary dictionary)
    {
        foreach (var semantics in columnSemantics)
        {
            if (dictionary.Find(semantics.Name) is { } declared)
                semantics.RequireSame(declared);
        }
    }
}
