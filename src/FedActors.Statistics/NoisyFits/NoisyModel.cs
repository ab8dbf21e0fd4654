using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.NoisyFits;

/// <summary>How a fit compares patients of different hospitals.</summary>
internal enum HospitalRule
{
    Pooled,

    /// <summary>Pooled, until the <see cref="HospitalCheck"/> finds that this would mislead.</summary>
    WithinIfConfounded,

    Within,
}

/// <summary>One fit with differential privacy: fourteen sums approach its estimate, and measure it. Its parameters are
/// an intercept, and then one slope for each standardised column. See NoisyFits.md.</summary>
/// <param name="Index">Its place among the fits of its job.</param>
/// <param name="Columns">The place of each of its columns in the <paramref name="Table"/>.</param>
internal sealed record NoisyModel(int Index, NoisyColumns Table, INoisyFamily Family, ImmutableArray<int> Columns)
{
    /// <summary>More parameters would need millions of patients.</summary>
    public const int MaxParameters = 60;

    /// <summary>The most rates of all baseline hazards together.</summary>
    public const int MaxTimeCells = 192;

    /// <summary>The parameters that the fit estimates. The others stay at 0, but its sums measure them too.</summary>
    public required ImmutableArray<int> Free { get; init; }

    /// <summary>Sets of parameters that contain the <see cref="Free"/> ones. The job would like a fit of each.
    /// </summary>
    public ImmutableArray<ImmutableArray<int>> Extensions { get; init; } = [];

    public required HospitalRule Hospitals { get; init; }

    /// <summary>An earlier fit. If that has compared patients within hospitals, this one does too.</summary>
    public NoisyModel? Follows { get; init; }

    /// <summary>The number of baseline hazards at one hospital.</summary>
    public int Strata { get; init; } = 1;

    /// <summary>The times at which a Cox model predicts.</summary>
    public ImmutableArray<double> Times { get; init; } = [];

    /// <summary>Whether the outcome is the row's treatment, as in a propensity model.</summary>
    public bool PredictsTreatment { get; init; }

    /// <summary>Null if all rows have the same weight.</summary>
    public PropensityPlan? Propensity { get; init; }

    /// <summary>The place of a value that a row needs for this fit; null if it uses every row of the job.</summary>
    public int? RequiredValue { get; init; }

    /// <summary>Gives the parts of the budget that the fit may still take.</summary>
    public required Func<AnalysisState, int> CountParts { get; init; }

    public int Size => 1 + Columns.Length;

    public NoisyCohort Cohort => Table.Cohort;

    /// <summary>Whether the variance of the score can be any multiple of the information.</summary>
    public bool HasDispersion => Family.OutcomeRange is not null || Propensity is not null;

    /// <summary>Whether a result depends on the intercept. That of a Cox model matters only for predictions.</summary>
    public bool ReportsIntercept => !NoisyHazards.IsCox(Family) || !Times.IsEmpty;

    /// <summary>The parameters of the columns that are 0 or 1.</summary>
    public IEnumerable<int> Indicators =>
        Enumerable.Range(1, Columns.Length).Where(k => Table.Ranges[Columns[k - 1]] is null);

    /// <summary>The sums that follow the <see cref="WarmUpNewtonSteps"/>.</summary>
    public IAnalysis[] ListMeasuringStages() => [new ClipNormStage(this), new FinalNewtonSteps(this)];

    public IAnalysis[] ListStages() => [new WarmUpNewtonSteps(this), .. ListMeasuringStages()];

    /// <summary>Null until the fit has begun.</summary>
    public FitProgress? FindProgress(AnalysisState state) =>
        state.Find<FitsInProgress>()?.Fits.ElementAtOrDefault(Index);

    public CurrentFit Read(AnalysisState state) => new(this, state, FindProgress(state)!);

    public AnalysisState Write(AnalysisState state, FitProgress progress)
    {
        var earlier = state.Find<FitsInProgress>()?.Fits ?? [];
        var fits = Enumerable.Range(0, Math.Max(earlier.Length, Index + 1))
            .Select(k => k == Index ? progress : earlier.ElementAtOrDefault(k));
        return state.With(new FitsInProgress([.. fits]));
    }

    [StatePart("noisy-fits")]
    private sealed record FitsInProgress(FitProgress?[] Fits);
}
