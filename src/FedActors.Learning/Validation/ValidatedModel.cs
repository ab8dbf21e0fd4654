using System.Text.Json;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Validation;

/// <summary>The model of a finished training, or the researcher's own network. FedActors applies it, or the script
/// does.</summary>
internal sealed class ValidatedModel : IValidationSubject, IWarmStart
{
    private const string Key = "model.from";

    private readonly ModelPlan _describedModel;
    private readonly TrainingPlan _job;
    private readonly ModelDesign _design;
    private readonly DataDictionary _dictionary;
    private readonly string _identity;
    private readonly bool _isExternalNetwork;

    public ValidatedModel(ValidateSettings settings, JobContext job)
    {
        _describedModel = ReadModel(settings.Model, WarmStartMetadata.Read(job).Model);
        _isExternalNetwork = _describedModel is { IsNetwork: true, Design.HasFixedTerms: false };
        if (_isExternalNetwork)
            _describedModel = BindExternalNetwork(_describedModel, job.Columns);
        _job = ReadJob(settings, job, _describedModel);
        _design = _job.Model.Design;
        _dictionary = job.Columns;
        _identity = job.StartWeights is { } weights
            ? $"SHA-256 {_job.ComputeHash(weights)}"
            : $"that of job {job.Terms.StartFrom ?? throw CreateDamagedModelFault()}";
        CheckSettings(settings);
        CheckDictionary();
    }

    public OutcomeKind Outcome => _job.Model.Outcome;

    public TrainingPlan TrainedJob => _job;

    public EvaluationGoal Goal => _job.Goal with { Baseline = _describedModel.Baseline };

    public EvaluationSubgroups Subgroups => _job.Subgroups;

    public double TypicalScore => _describedModel.Baseline?.Centre ?? 0;

    public IJobModel Model => _job;

    public IWarmStart WarmStart => this;

    public AnalysisLimits Limits => _job.DescribeLimits(maxRounds: 0) with
    {
        Columns = _job.AccessedData.Columns,
        Variables = _job.AccessedData.Variables,
        Noise = [],
        Work = [$"evaluates a finished model ({EnumText.Of(_job.Model.Kind)})", $"Model: {_identity}"],
    };

    private TargetPlan Target => _design.Target;

    // The signed job describes the model without its numbers. A planned job also leaves open what sums decide.
    public string? Inherit(JobResult earlier)
    {
        if (earlier is not { WeightsSha256: not null, Model: { } description })
            return null;
        var trained = ModelJson.Read(description);
        var design = trained.Design;
        var isSame = design.IsCompletionOf(_describedModel.Design)
            && trained.HasCompatibleWeights(_describedModel.With(design));
        return isSame ? WarmStartMetadata.Serialize(description.ToJsonString(), earlier) : null;
    }

    // The same rows as ModelRows.Usable leaves to a trainer.
    public void AddTo(Selection selection)
    {
        if (Outcome == OutcomeKind.Survival)
            selection.RequireFormula(Key, new SurvivalOutcome(
                Target.Start is { } start
                    ? ReadColumn(start)
                    : null, ReadColumn(Target.Time), ReadColumn(Target.Event)));
        else
            AddTarget(selection);
        _design.Matrix.SelectRows(selection);
        selection.Images = _job.Model.Network?.ListWatchedImages() ?? [];
    }

    public Predictor CreatePredictor(AnalysisState state, Selection selection) =>
        FinalPredictions.CreatePredictor(_job, state.Weights, usesHeldOut: false);

    public QueryColumns DeclareColumns() => ModelQuestion.DeclareColumns(_job);

    public PrivateQuestion CreateQuestion(AnalysisState state, EvaluationRequest test, QueryColumns columns) =>
        ModelQuestion.CreateEvaluation(_job, state.Weights, test) with { Columns = columns };

    public ValueRange RequireRanges()
    {
        if (Outcome != OutcomeKind.Real)
            return ValueRange.YesOrNo;
        NoisyCohort.RequireRange(ReadColumn(Target.Column), Key);
        var (low, high) = _job.FindTargetRange()!.Value;
        return new ValueRange(low, high);
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var matrix = _design.Matrix;
        foreach (var input in _design.FillsMissing && !_job.Model.IsScript ? matrix.RequestedFormula.Variables : [])
        {
            var column = input.Value.Column!;
            if (!(_dictionary.Find(column.Name) ?? column).Values.Except(_design.ListValues(column)).Any())
                continue;
            var substitute = matrix.HasMissingIndicator(input) ? "missing" : $"'{matrix.GetReferenceLevelName(input)}'";
            result = result.Warn(AnalysisFaults.InputsChanged,
                $"The model recognises only some values of '{column.Name}'. The others count as {substitute}.",
                column.Name);
        }
        result = result.WithEvaluatedModelHash(_job.ComputeHash(_job.ReadParameters(state.Weights).Hash));
        if (_isExternalNetwork)
            return ExplainExternalNetwork(result);
        return result.Explain($"We evaluated a finished model ({EnumText.Of(_job.Model.Kind)}, {_identity}) without "
            + "training it. Missing inputs were treated as in its training. If it was trained on these patients, "
            + "the figures are optimistic.");
    }

    // No training has decided how to scale or impute, so the network receives the values as they are. A formula leaves
    // out the rows that lack one.
    private static ModelPlan BindExternalNetwork(ModelPlan model, DataDictionary dictionary)
    {
        var design = model.Design with { Target = DeclaredTarget.Bind(model.Design.Target, dictionary) };
        design = NetworkInputs.Declare(design, dictionary);
        if (!design.Inputs.IsEmpty)
            design = design with { Formula = $"target ~ {string.Join(" + ", design.Inputs.Select(Syntax.QuoteName))}" };
        return model.With(design.WithDeclarations(dictionary).WithoutScaling());
    }

    private JobResult ExplainExternalNetwork(JobResult result)
    {
        if (_job.Model.Network!.Terms is { IsEmpty: false } terms)
            result = result.Explain($"The network received {TruncatedList.Of(terms)} unscaled.");
        var classes = Outcome == OutcomeKind.Class
            ? $" Its outputs were read as the classes {TruncatedList.Of(Target.Classes)}, in this order."
            : "";
        return result.Explain($"We evaluated the researcher's own network ({_identity}) without training it.{classes} "
            + "If it was trained on these patients, the figures are optimistic.");
    }

    // Nobody is held out, because the job evaluates on all patients.
    private static TrainingPlan ReadJob(ValidateSettings settings, JobContext job, ModelPlan model)
    {
        // Until a hospital has added the earlier job's model, a stand-in reaches the same columns.
        if (job is { Terms.StartFrom: not null, Start.Inherited: "" })
            model = model.IsScript ? model : model.With(model.Design.WithoutScaling());
        if (!model.IsDecided)
            throw CreateDamagedModelFault();
        var evaluationSettings = settings.Evaluation;
        var evaluation = new EvaluationPlan
        {
            Threshold = evaluationSettings.Threshold,
            Specificity = evaluationSettings.Specificity,
            MinimumPatients = evaluationSettings.MinimumPatients,
            Metrics = ModelRules.ListCustomMetrics(model, evaluationSettings.Metrics),
            Subgroups = settings.Subgroups,
            HeldOut = 0,
        };
        return new TrainingPlan(job, model, TrainingAlgorithm.None, evaluation);
    }

    private static ModelPlan ReadModel(FinishedModelSettings settings, string inherited)
    {
        try
        {
            var description = inherited.Length > 0 ? inherited : settings.Description!;
            ParsingBudget.ReserveLists(JsonElement.Parse(description));
            return ModelJson.Parse(description) with
            {
                Run = settings.Run,
                Settings = settings.Settings,
                Environment = settings.Environment ?? ModelSettings.DefaultEnvironment,
            };
        }
        catch (JsonException)
        {
            throw CreateDamagedModelFault();
        }
    }

    private static FaultException CreateDamagedModelFault() => SettingFault.Refuse(JobFaults.NoModelToStartFrom, Key,
        "The description of the model is damaged.", "Specify a result folder.");

    private void CheckSettings(ValidateSettings settings)
    {
        SettingFault.ThrowIfAny(ModelRules.FindFaults(_job));
        if (_job.Model.IsNetwork)
            NetworkInputs.RequireCompatible(_job.Model, _dictionary);
        if (_isExternalNetwork && !settings.UnscaledInputs)
            RequireNoNumbers();
        if (settings.Prediction is not null)
            throw SettingFault.Forbid("prediction", "the model predicts");
        var predicted = _job.Model.Network?.Mask?.Column ?? Target.Name;
        if (settings.Target is { } target && !target.Equals(predicted, StringComparison.OrdinalIgnoreCase))
            throw SettingFault.Forbid("target", $"the model predicts '{predicted}'");
        if (_job.ListMetrics().IsEmpty)
            throw SettingFault.Refuse(InputFaults.MissingKey, "evaluation.metrics", "The model has no target.",
                "Declare the metrics that its script sends, as in the job that trained it.");
    }

    // Only the researcher knows whether their network expects scaled numbers. Indicators are never scaled.
    private void RequireNoNumbers()
    {
        var numbers = _design.Matrix.Design.Columns.Where(column => !column.IsIndicator).Select(column => column.Name);
        if (_design.Inputs.IsEmpty || numbers.ToList() is not [_, ..] names)
            return;
        throw SettingFault.Refuse(NetworkFaults.InputsUnscaled, "unscaled-inputs",
            $"The network would receive {TruncatedList.Of(names)} unscaled, which is wrong if it was trained on scaled "
            + "inputs.",
            "If FedActors trained it, validate that result instead. Otherwise, apply any scaling inside the module, "
            + "and set unscaled-inputs = on (unscaled_inputs=True in Python).");
    }

    // The dictionary must declare each column with the type and unit that it had in training.
    private void CheckDictionary()
    {
        foreach (var input in _design.Columns)
            RequireSameMeaning(input);
        if (Target is { Unit: { } unit, Columns: [var measured, ..] })
            RequireSameUnit(measured, unit);
        if (_describedModel.Baseline is { } baseline)
            BaselineHazard.CheckTimes(baseline.Times, ReadColumn(Target.Time), _dictionary);
    }

    private void AddTarget(Selection selection)
    {
        foreach (var target in Target.Columns.Select(ReadColumn))
        {
            selection.Require(Key, target);
            selection.Outcome ??= target;
            selection.Count(new Grouping(Key, new Variable(target)) { Role = GroupRole.Outcome });
            var classes = target.Levels.Select(Target.Classes.Contains).ToList();
            selection.AddValueRule(target.ToCondition(value => !IsValidTargetValue(value, classes)), Key,
                $"The target '{target.Name}' has values that the model does not know.",
                "Leave them out with job.where.");
            if (Outcome == OutcomeKind.Binary)
                selection.Event = target;
        }
    }

    private bool IsValidTargetValue(double value, List<bool> classes) => Outcome switch
    {
        OutcomeKind.Class => classes.ElementAtOrDefault((int)value),
        OutcomeKind.Real => classes.Count == 0,
        _ => classes.Count == 0 && value is (0 or 1),
    };

    // The model finds the values of a category by their names, so their order does not matter.
    private void RequireSameMeaning(DeclaredColumn input)
    {
        if (_job.Model.Kind == ModelKind.Script)
        {
            RequireSameUnit(input.Name, input.Unit);
            return;
        }
        var declared = RequireColumn(input.Name);
        // A plain input may get new levels, which are imputed with a warning. In a formula, a comparison would
        // silently be false for a new level.
        var acceptsDeclaredValues = _design.Inputs.Contains(input.Name) || !declared.Values.Except(input.Values).Any();
        var values = acceptsDeclaredValues ? declared.Values : input.Values;
        ColumnSemantics.Of(declared with { Type = input.Type, Unit = input.Unit, Values = values })
            .RequireSame(declared);
    }

    private void RequireSameUnit(string column, string unit)
    {
        if (_dictionary.Find(column) is { } declared)
            ColumnSemantics.Of(declared with { Unit = unit }).RequireSame(declared);
    }

    private DeclaredColumn RequireColumn(string column) => _dictionary.Require(column, $"job.{Key}");

    private Expression ReadColumn(string column) => Expression.FromColumn(RequireColumn(column));
}
