using System.Collections.Immutable;
using FedActors.Protocol.Settings;
using FedActors.Statistics.Regression;

namespace FedActors.Statistics.Survival;

/// <summary>The keys of <c>analysis = survival</c>. docs/research/statistics.md explains them.</summary>
public sealed record SurvivalSettings(
    [Setting("The outcome and the groups, as R writes them. Required. ~ 1 gives one curve.",
        Example = "\"Surv(days, died) ~ arm\"")]
    [Caption("Curves", SettingText.Formula)]
    string Formula)
{
    [Setting("The times at which the result prints the curves, in ascending order and as multiples of the column's "
        + "step. If omitted, the job chooses them.", Example = "[30, 90, 180]")]
    [Caption("Times")]
    public ImmutableArray<double> Times { get; init; } = [];

    [Setting("The time up to which the job compares the groups' mean survival (the restricted mean).", Example = "180",
        Minimum = 1e-9, Maximum = 1e9)]
    [Caption("Restricted mean survival until")]
    public double? Rmean { get; init; }

    [Setting("States that patients of different hospitals can be compared directly. The curves then pool them, and "
        + "the log-rank test is not stratified by hospital.")]
    [Caption("Compares patients across hospitals")]
    public bool HospitalsAlike { get; init; }

    /// <summary>Null without propensity weights.</summary>
    public PropensitySettings? Propensity { get; init; }
}
