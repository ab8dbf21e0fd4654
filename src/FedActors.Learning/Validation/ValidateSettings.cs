using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Settings;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Regression;

namespace FedActors.Learning.Validation;

/// <summary>The keys of <c>analysis = validate</c>. docs/research/statistics.md explains them.</summary>
public sealed record ValidateSettings
{
    /// <summary>The key of <see cref="Subgroups"/>.</summary>
    public const string SubgroupsKey = "subgroups";

    /// <summary>The key of <see cref="CompareWith"/>.</summary>
    public const string CompareKey = "compare-with";

    /// <summary>The <see cref="Thresholds"/> of a job that lists none.</summary>
    public static readonly ImmutableArray<double> DefaultThresholds =
        [0.01, 0.02, .. Enumerable.Range(1, 19).Select(k => k / 20.0)];

    [Setting("The outcome: a column, an expression, or Surv(time, event). A model from model.from brings its own.",
        Example = "died")]
    [Caption("Outcome", SettingText.Expression)]
    public string? Target { get; init; }

    [Setting("A column or an expression: a risk if the target is yes or no, a log relative hazard if it is Surv(), "
        + "and otherwise a number. Specify either this or model.from.",
        Example = "\"plogis(-5 + 0.04 * age)\"")]
    [Caption("Prediction", SettingText.Expression)]
    public string? Prediction { get; init; }

    [Setting("A second prediction for the same patients, written like prediction. For a finished model, write "
        + "compare-with.from = RESULT-FOLDER. The table model-comparison has the paired difference.",
        Example = "\"plogis(-4 + 0.03 * age)\"")]
    [Caption("Compared with", SettingText.Expression)]
    public string? CompareWith { get; init; }

    [Setting("The risks at which the result gives the net benefit, with up to three decimals. Defaults to 0.01, "
        + "0.02, and each multiple of 0.05.", Example = "[0.1, 0.2]", Maximum = 1)]
    [Caption("Net benefit thresholds")]
    public ImmutableArray<double>? Thresholds { get; init; }

    [Setting("Categories or conditions. The table performance has the metrics in each of their levels. hospital needs "
        + "approval for that column.", Example = "[hospital, sex, \"age >= 75\"]")]
    [Caption("Evaluation subgroups", SettingText.Expression)]
    public ImmutableArray<string> Subgroups { get; init; } = [];

    /// <summary>What the columns meant to the regression that <c>model.from</c> names: its
    /// <see cref="Score.Columns"/>.</summary>
    [Caption("The model expects")]
    public ImmutableArray<ColumnSemantics> PredictionColumns { get; init; } = [];

    /// <summary>The same for the model that <c>compare-with.from</c> names.</summary>
    [Caption("The compared model expects")]
    public ImmutableArray<ColumnSemantics>? ComparedColumns { get; init; }

    /// <summary>The <see cref="Score.Baseline"/> of the regression that <c>model.from</c> names.</summary>
    public BaselineHazard? Baseline { get; init; }

    /// <summary>The <see cref="Score.Classes"/> of that regression.</summary>
    [Caption("Outcome classes")]
    public ImmutableArray<string>? Classes { get; init; }

    [Setting("For your own network: confirms that it takes the table's numbers as they are, without centring or "
        + "scaling. Such a network needs this key if it has a numeric input.")]
    [Caption("Network takes unscaled numbers")]
    public bool UnscaledInputs { get; init; }

    public FinishedModelSettings Model { get; init; } = new();

    public ValidationGoal Evaluation { get; init; } = new();
}

/// <summary>The section <c>model</c> of a validation. The job's terms name the weights.</summary>
public sealed record FinishedModelSettings : IFinishedSection
{
    /// <summary>The key <c>model</c> of the training's result, as JSON; null if the job tests an expression. Hospitals
    /// accept it only if they know the <see cref="ModelHash"/> of this description with these weights. If the job names
    /// an earlier job of its study, the description has no numbers. Hospitals take those from their own files.
    /// </summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public string? Description { get; init; }

    /// <inheritdoc cref="ModelPlan.Run"/>
    [Caption("Entry script")]
    public string Run { get; init; } = "";

    [Setting("For a network or a script: the name of the hospitals' Python environment. If omitted, the one named "
        + "default is used.",
        Example = "gpu")]
    [Caption("Python environment")]
    public string? Environment { get; init; }

    /// <inheritdoc cref="ModelPlan.Settings"/>
    [Caption("Script settings")]
    public ImmutableArray<string> Settings { get; init; } = [];

    /// <inheritdoc/>
    public ModelMetadata? ReadModel() => Description is null ? null : ModelJson.Parse(Description).ToMetadata();

    public IScriptSection WithScript(TrainingScript script) =>
        this with { Run = script.Run, Settings = script.Settings };
}

/// <summary>The section <c>evaluation</c> of a validation.</summary>
public sealed record ValidationGoal
{
    [Setting("Probability at or above which a case counts as positive. auto: the share of positive patients.",
        Maximum = 1, Word = "auto")]
    [Caption("Decision threshold", IsTechnical = true)]
    public double? Threshold { get; init; }

    [Setting("The report gives the sensitivity at this specificity.", Minimum = 0.01, Maximum = 0.999)]
    [Caption("Target specificity", IsTechnical = true)]
    public double Specificity { get; init; } = EvaluationGoal.DefaultSpecificity;

    [Setting("Minimum number of patients for showing a metric of a script.", Minimum = 1, Maximum = 1_000_000)]
    [Caption("Minimum patients per metric")]
    public int MinimumPatients { get; init; } = EvaluationPlan.DefaultMinimumPatients;

    [Setting("Metrics that the script computes, as in the job that trained the model.",
        Example = "{ dice { minimum = 0, maximum = 1, better = higher } }")]
    [Caption("Script metrics")]
    public ImmutableArray<Metric> Metrics { get; init; } = [];
}
