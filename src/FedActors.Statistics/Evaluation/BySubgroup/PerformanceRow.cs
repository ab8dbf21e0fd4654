using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>The test of a model in one group of patients, for all classes together or for one of them. A figure is NaN
/// if it is hidden, or if it does not apply. Each Low and High are the ends of a 95% confidence interval.</summary>
/// <param name="Subgroup">The variable that divides the patients, or <see cref="All"/>.</param>
/// <param name="Level">The group's value of that variable; empty for all patients.</param>
/// <param name="Class">One class or label of the target; empty for the model as a whole.</param>
/// <param name="Patients">Those of the group. In the row of a class: those of the group who have this class.</param>
/// <param name="Events">For yes or no, and for survival: the patients of the group who have the outcome.</param>
/// <param name="Auroc">In the row of a class: that class against the others. For a model of several classes or labels
/// as a whole: the macro AUROC.</param>
/// <param name="Sensitivity">At the job's threshold. For a class: the share of its cases in which it was the most
/// probable class.</param>
/// <param name="PredictedRisk">The mean predicted probability of the outcome, or of the class, in the whole group.
/// </param>
/// <param name="ObservedRisk">The share of the group's cases that have the outcome, or the class.</param>
/// <param name="Rmse">In the units of the target.</param>
/// <param name="Own">Three columns for each metric that the script computes: <c>dice.mean</c>,
/// <c>dice.low</c> and <c>dice.high</c>. A network's mask has these, and the same three for
/// <c>false-findings</c>.</param>
public sealed record PerformanceRow(
    string Subgroup, string Level, string Class, PublishedCount Patients, PublishedCount Events = default,
    double Auroc = double.NaN, double AurocLow = double.NaN, double AurocHigh = double.NaN,
    double Accuracy = double.NaN, double AccuracyLow = double.NaN, double AccuracyHigh = double.NaN,
    double Sensitivity = double.NaN, double SensitivityLow = double.NaN, double SensitivityHigh = double.NaN,
    double Specificity = double.NaN, double SpecificityLow = double.NaN, double SpecificityHigh = double.NaN,
    double PredictedRisk = double.NaN, double ObservedRisk = double.NaN,
    double Rmse = double.NaN, double RmseLow = double.NaN, double RmseHigh = double.NaN,
    double CIndex = double.NaN, double CIndexLow = double.NaN, double CIndexHigh = double.NaN,
    ImmutableArray<NamedValue> Own = default)
{
    /// <summary>The <see cref="Subgroup"/> of the rows that describe all tested patients. They come first.</summary>
    public const string All = "all";

    public static TableSchema<PerformanceRow> Table { get; } = new("performance");

    public ImmutableArray<NamedValue> Own { get; init; } = Own.IsDefault ? [] : Own;
}
