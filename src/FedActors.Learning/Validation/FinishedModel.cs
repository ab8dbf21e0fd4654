using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Statistics.Regression;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Validation;

/// <summary>The model of a regression or a training, or the researcher's own network, as a job evaluates it.
/// </summary>
public sealed class FinishedModel
{
    private const string WhatPredicts = "Specify a training job, or a gaussian, binomial, multinomial, count or Cox "
        + "regression that shows all its coefficients. Strata, a random intercept and the effects of a job with "
        + "differential privacy give no prediction.";

    private readonly Score? _score;
    private readonly string? _description;
    private readonly ModelPlan? _model;

    /// <param name="openWeights">Opens <c>model.safetensors</c>. A regression needs none.</param>
    /// <exception cref="FaultException">FA-4008: the result has no model, or the model was changed.</exception>
    public FinishedModel(JobResult result, Func<Stream> openWeights)
    {
        Variables = StoredVariables.Of(result).Definitions;
        _score = result.Score;
        if (_score is not null)
            return;
        if (result.Model is not { } description)
            throw Refuse("The result has no model that predicts for other patients.", WhatPredicts);
        using var file = openWeights();
        (var layout, Weights, Graph) = SavedWeights.Read(file, ModelJson.Read(description).Network);
        description["numbers"] = EnumText.Of(layout.Element);
        _description = description.ToJsonString();
        _model = ModelJson.Read(description);
        if ($"{ModelHash.Compute(_model, Weights.Hash)}" != result.ModelSha256)
            throw Refuse("The model does not have the SHA-256 recorded in result.json. Its description or "
                + "model.safetensors was changed.", "Export the result again.");
    }

    /// <summary>The model that a planned job will give. It has no numbers yet, so <see cref="Conceal"/> must follow.
    /// </summary>
    /// <exception cref="FaultException">FA-4008: the job gives no model that predicts for other patients.</exception>
    public FinishedModel(JobContext planned)
    {
        Variables = planned.Settings.Variables;
        if (planned.Settings.Analysis != TrainKind.Key)
        {
            _score = OutlineScore(planned);
            return;
        }
        var model = TrainKind.Bind(planned).Model;
        _model = model.With(model.Design.WithoutEstimatedValues());
        _description = ModelJson.Describe(_model).ToJsonString();
    }

    /// <summary>A network that the researcher has trained elsewhere. Its design only lists the columns, and each node
    /// completes it from the job's dictionary.</summary>
    /// <exception cref="FaultException">The target is missing, or is not the network's mask.</exception>
    public FinishedModel(NetworkFile file, ImmutableArray<string> inputs, TargetSettings target)
    {
        var settings = new ModelSettings
        {
            Kind = ModelKind.Torch,
            Network = file.Description,
            Tensors = file.Layout.Lines,
            Numbers = ElementType.Float32,
        };
        var listed = new TrainSettings { Model = settings, Inputs = inputs, Target = target }.ListColumns();
        _model = settings.ToPlan().With(new ModelDesign(listed.Target) { Inputs = listed.Inputs });
        _description = ModelJson.Describe(_model).ToJsonString();
        (_, Weights, Graph) = SavedWeights.Of(file);
        Variables = [];
    }

    /// <summary>Null for a regression, and for a planned job.</summary>
    public GlobalModel? Weights { get; }

    /// <summary>The <see cref="NetworkFile.Graph"/>; empty unless the model is a network with weights.</summary>
    public ReadOnlyMemory<byte> Graph { get; }

    /// <summary>Null for a regression.</summary>
    public ModelMetadata? Metadata => _model?.ToMetadata();

    /// <summary>The variables that the model may use.</summary>
    public ImmutableArray<NamedExpression> Variables { get; }

    /// <summary>A job's own settings with this model. A regression becomes their prediction.</summary>
    /// <param name="own">The settings with the <see cref="IFinishedSection"/> that names the model.</param>
    /// <exception cref="FaultException">FA-4008: the settings have a prediction of their own.</exception>
    public object AddTo(object own)
    {
        var settings = (ValidateSettings)own;
        if (_score is not { } score)
            return settings with { Model = settings.Model with { Description = _description } };
        if (settings.Prediction is not null)
            throw Refuse("The job specifies both a prediction and a model.", "Remove one of them.");
        // The unit of another time is unknown, and a log hazard is no risk.
        var isSurvival = ExpressionText.ListArguments(score.Target, "Surv").Length > 0;
        if (isSurvival && settings.Target is { } target && ExpressionText.Normalise(target) != score.Target)
            throw Refuse($"The model predicts {score.Target}, but the job specifies a different target.", "Remove "
                + "job.target.");
        return settings with
        {
            Target = settings.Target ?? score.Target,
            Prediction = score.Prediction,
            PredictionColumns = [.. score.Columns],
            Baseline = score.Baseline,
            Classes = score.Classes,
        };
    }

    /// <summary>A job's own settings with this model as the expression of <c>compare-with</c>.</summary>
    /// <exception cref="FaultException">FA-4008: the model is no single expression.</exception>
    public object AddAsSecond(object own)
    {
        var settings = (ValidateSettings)own;
        if (_score is { Classes: null } score)
            return settings with { CompareWith = score.Prediction, ComparedColumns = score.Columns };
        if (_model is null || new ModelExpression(_model) is not { CanWrite: true } expression)
            throw Refuse("The second model must be a regression or a small perceptron, with one output.",
                "Specify a network or a large perceptron in model.from, and the simpler model here. To compare models "
                + "of several classes, validate each in its own job.");
        return settings with
        {
            CompareWith = expression.Write(Weights!.As(_model.Layout).Read(0, _model.Layout.Length)),
            ComparedColumns = [.. _model.Design.Columns.Select(ColumnSemantics.Of)],
        };
    }

    /// <summary>The job without this model's numbers, for hospitals that have them.</summary>
    /// <param name="origin">The name of the job that made the model, within the same study.</param>
    public JobContext Conceal(JobContext job, string origin)
    {
        var own = new ValidateKind().ReadSettings(job) with { Prediction = null, Baseline = null };
        if (_model is not null)
        {
            var outline =
                ModelJson.Describe(_model.With(_model.Design.WithoutEstimatedValues()) with { Baseline = null });
            own = own with { Model = own.Model with { Description = outline.ToJsonString() } };
        }
        var terms = job.Terms.WithoutStart() with { StartFrom = origin };
        return job with { Terms = terms, Settings = job.Settings.WithOwn(own) };
    }

    private static Score OutlineScore(JobContext planned)
    {
        var score = planned.Settings.Analysis == RegressionKind.Key ? new RegressionKind().OutlineScore(planned) : null;
        return score ?? throw Refuse(
            $"The job '{planned.ShortName}' produces no model that predicts for other patients.", WhatPredicts);
    }

    private static FaultException Refuse(string what, string fix) =>
        new(new Fault(JobFaults.NoModelToStartFrom, what, "job.model.from", fix));
}
