using System.Collections.Immutable;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>A measure of a model's performance. FedActors computes the metrics below from predictions. A job can
/// declare further ones, which the script computes for each patient.</summary>
/// <param name="Name">As a job file writes it.</param>
/// <param name="Minimum">No value is smaller.</param>
/// <param name="Maximum">No value is larger.</param>
public sealed record Metric(
    [Caption("Name")]
    string Name,
    [Caption("minimum")]
    double Minimum,
    [Caption("maximum")]
    double Maximum,
    [Caption("higher is better")]
    bool IsHigherBetter)
{
    /// <summary>The most metrics that a job can declare.</summary>
    public const int MaxDeclared = 64;

    /// <summary>The limit for both ends of a declared range.</summary>
    public const double MaxAbsoluteBound = 1e12;

    // Results have these keys beside their metrics.
    private static readonly ImmutableArray<string> ReservedNames =
        ["auto", "brier", "events", "failed", "hospital", "hospitals", "metric", "missed", "n", "own"];

    /// <summary>Stands for the first metric of a job.</summary>
    public static Metric Auto { get; } = new("auto", 0, 1, IsHigherBetter: true);

    public static Metric Auroc { get; } = new("auroc", 0, 1, IsHigherBetter: true);

    public static Metric Accuracy { get; } = new("accuracy", 0, 1, IsHigherBetter: true);

    public static Metric LogLoss { get; } = new("log-loss", 0, double.PositiveInfinity, IsHigherBetter: false);

    public static Metric Sensitivity { get; } = new("sensitivity", 0, 1, IsHigherBetter: true);

    public static Metric Specificity { get; } = new("specificity", 0, 1, IsHigherBetter: true);

    public static Metric MacroAuroc { get; } = new("macro-auroc", 0, 1, IsHigherBetter: true);

    /// <summary>Leads the metrics if patients have several rows with one outcome. No job can choose it.</summary>
    public static Metric PatientAuroc { get; } = new("patient-auroc", 0, 1, IsHigherBetter: true);

    public static Metric Rmse { get; } = new("rmse", 0, double.PositiveInfinity, IsHigherBetter: false);

    public static Metric RSquared { get; } = new("r-squared", double.NegativeInfinity, 1, IsHigherBetter: true);

    public static Metric CIndex { get; } = new("c-index", 0, 1, IsHigherBetter: true);

    public static Metric PartialLogLoss { get; } =
        new("partial-log-loss", 0, double.PositiveInfinity, IsHigherBetter: false);

    /// <summary>The overlap of a predicted and a true mask. It has one value for each patient, as a declared metric.
    /// </summary>
    public static Metric Dice { get; } = new("dice", 0, 1, IsHigherBetter: true);

    /// <summary>Whether a network marks a class of a mask in a patient who does not have it.</summary>
    public static Metric FalseFindings { get; } = new("false-findings", 0, 1, IsHigherBetter: false);

    /// <summary><see cref="Auto"/>, and all metrics that FedActors computes.</summary>
    public static ImmutableArray<Metric> BuiltIn { get; } =
        [Auto, Auroc, Accuracy, LogLoss, Sensitivity, Specificity, MacroAuroc, Rmse, RSquared, CIndex, PartialLogLoss];

    /// <summary>The metrics for a model with this outcome. The first one is used for auto.</summary>
    public static ImmutableArray<Metric> ListFor(OutcomeKind outcome) => outcome switch
    {
        OutcomeKind.Binary => [Auroc, Accuracy, LogLoss, Sensitivity, Specificity],
        OutcomeKind.Class or OutcomeKind.Labels => [MacroAuroc, Accuracy, LogLoss],
        OutcomeKind.Real => [Rmse, RSquared],
        OutcomeKind.Survival => [CIndex, PartialLogLoss],
        OutcomeKind.Nothing => [],
        _ => throw new ArgumentOutOfRangeException(nameof(outcome), outcome, "Unknown kind of outcome."),
    };

    /// <summary>The threshold that suits a prevalence: the prevalence itself, to two digits, so that people
    /// can remember it. At most 0.99. One half if no patient or every patient is positive.</summary>
    public static double ChooseThreshold(double prevalence) =>
        prevalence is > 0 and < 1 ? Math.Min(0.99, NumberText.Round(prevalence, digits: 2)) : 0.5;

    /// <summary>Why a job cannot declare this metric; null if it can.</summary>
    public string? CheckDeclaration()
    {
        if (!IsValidName(Name))
            return "A metric's name has 1 to 32 lower-case letters, digits, '-' or '_', and begins with a letter.";
        if (ReservedNames.Contains(Name))
            return $"Results use the name '{Name}' for something else.";
        var isRange = -MaxAbsoluteBound <= Minimum && Minimum < Maximum && Maximum <= MaxAbsoluteBound;
        return isRange ? null : $"The minimum of '{Name}' must be below its maximum.";
    }

    private static bool IsValidName(string name) =>
        name.Length is >= 1 and <= 32
        && char.IsAsciiLetterLower(name[0])
        && name.All(
            character => char.IsAsciiLetterLower(character) || char.IsAsciiDigit(character) || character is '-' or '_');
}
