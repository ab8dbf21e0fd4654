using System.Collections.Immutable;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Settings;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Learning.Plans;

/// <summary>Which model is the result of a job.</summary>
public enum ModelChoice { Last = 1, Best = 2 }

/// <summary>How the hospitals test a model: <c>job.evaluation</c>.</summary>
public sealed record EvaluationPlan
{
    public const int DefaultMinimumPatients = 10;

    /// <summary>Beside the usual fifth of test patients, this leaves 70% for training and 10% for validation.
    /// </summary>
    public const double DefaultValidation = 0.125;

    [Setting("Number of rounds between evaluations. The last model is always evaluated. auto: 5, 1 for newton, "
        + "and a twentieth of the rounds for fedsgd.", IsAutomatic = true, Minimum = 1, Maximum = 1_000_000)]
    [Caption("Rounds between evaluations")]
    public int Every { get; init; } = 5;

    [Setting("The metric that tables and plots show, and by which the best model is chosen. For yes or no: auroc, "
        + "accuracy, log-loss, sensitivity, specificity. For classes and labels: macro-auroc, accuracy, log-loss. "
        + "For a number: rmse, r-squared. For survival: c-index, partial-log-loss (stratified by hospital). "
        + "You can also use a name from metrics. auto chooses the first name in metrics, or otherwise the first metric "
        + "for the job's target.", Default = "auto")]
    [Caption("Main metric")]
    public string Metric { get; init; } = "auto";

    [Setting("Hospitals also evaluate the model on their own patients, in secure sums. A hospital uses its test "
        + "patients, or its training patients if it has none. The models of rounds every, 2 every, ... are evaluated "
        + "in a separate step, on the validation patients if keep = best or patience is set. With differential privacy "
        + "or participation.fraction, only the final model is evaluated. off: the hospitals evaluate no model.")]
    [Caption("Evaluation at hospitals")]
    public bool ByHospitals { get; init; } = true;

    [Setting("Minimum number of patients for showing the hospitals' combined metrics.",
        Minimum = 1, Maximum = 1_000_000)]
    [Caption("Minimum patients per metric")]
    public int MinimumPatients { get; init; } = DefaultMinimumPatients;

    [Setting("Final model of the job: last, or best by the metric on the validation patients. Only a model that the "
        + "hospitals evaluated can be the best. If they evaluated no trained model, the job keeps the last one.")]
    [Caption("Model to keep")]
    public ModelChoice Keep { get; init; } = ModelChoice.Last;

    [Setting("Number of evaluations by hospitals without a better model after which the job stops. off: never.",
        Minimum = 1, Maximum = 1_000_000, Word = "off")]
    [Caption("Early stopping patience")]
    public int Patience { get; init; }

    [Setting("Probability at or above which a case counts as positive. auto: the share of positive training patients, "
        + "or the mean predicted risk if a network has its own loss. "
        + "A simulation uses it for all models that it compares, and model.json contains it. With differential "
        + "privacy, model.json has no automatic threshold. "
        + "Evaluation during training always uses 0.5.",
        Maximum = 1, Word = "auto")]
    [Caption("Decision threshold", IsTechnical = true)]
    public double? Threshold { get; init; }

    [Setting("The report gives the sensitivity at this specificity.", Minimum = 0.01, Maximum = 0.999)]
    [Caption("Target specificity", IsTechnical = true)]
    public double Specificity { get; init; } = EvaluationGoal.DefaultSpecificity;

    [Setting("Share of each hospital's patients that is held out as the test set. If the patients have a column "
        + "held_out, that column decides instead. 0: all patients are used for training, whatever that column "
        + "says.", Maximum = 0.9)]
    [Caption("Test set share")]
    public double HeldOut { get; init; } = KeyedHoldout.DefaultShare;

    [Setting(
        "With differential privacy: the held-out patients are never used for training. off: they are used too if no "
            + "evaluation with differential privacy is possible.")]
    [Caption("Always hold out a test set")]
    public bool AlwaysHoldOut { get; init; }

    [Setting("Share of the remaining patients used for validation: keep = best and patience rely on them, and a script "
        + "receives them as its held-out rows while it trains. They are in neither the training set nor the test set. "
        + "auto: 0.125 for such a job, and 0 otherwise. A script without a validation loop can set 0 to train on more "
        + "patients.",
        Maximum = 0.9, Word = "auto")]
    [Caption("Validation set share")]
    public double? Validation { get; init; }

    [Setting("Metrics that the script computes for each held-out patient. Each has a range, and says "
        + "whether higher or lower is better. The result gives their means. See docs/research/scripts.md.",
        Example = "{ dice { minimum = 0, maximum = 1, better = higher } }")]
    [Caption("Script metrics")]
    public ImmutableArray<Metric> Metrics { get; init; } = [];

    [Setting("Categories or conditions. The table performance has the metrics of the final model in each of their "
        + "levels. They need not be inputs. hospital needs approval for that column.",
        Example = "[hospital, sex, \"age >= 75\"]")]
    [Caption("Evaluation subgroups", SettingText.Expression)]
    public ImmutableArray<string> Subgroups { get; init; } = [];

    /// <summary>Whether the hospitals' evaluations decide which model is kept or when the job stops.</summary>
    public bool Selects => Keep == ModelChoice.Best || Patience > 0;
}
