using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Chooses where a fit begins, which cells it has, and how it divides its budget.</summary>
internal static class FitStart
{
    // Shares of the fit's budget. A warm-up step takes more if there are few patients for the parameters.
    private const double MinWarmUpShare = 0.015, MaxWarmUpShare = 0.05, WarmUpSharePerNoise = 1.25;
    private const double ClipShare = 0.04;

    // How many times the histograms may underestimate a standard deviation.
    private const double MaxHiddenSpread = 4;

    // With fewer intervals for each, the hospitals share the shape of one finer baseline hazard.
    private const int MinIntervalsOfHospital = 10;

    public static FitProgress Create(NoisyModel model, AnalysisState state)
    {
        var (count, scales) = state.Find<ColumnLocationScales>()!;
        var start = CurrentFit.EstimateNullModel(model, state);
        var offset = model.Table.Offset is null || model.PredictsTreatment ? 0 : scales[^2].Centre;
        var parts = model.CountParts(state);
        var noise = count.ComputeNoise(parts);
        var informative = model.Family.OutcomeRange is null ? Math.Sqrt(Math.Min(2, 4 * start.Variance)) : 1;
        var heavy = RowWeighting.EstimateHeavyWeight(model, state);
        var share = WarmUpSharePerNoise * heavy * model.Size * Math.Sqrt(model.Size) * noise
            / (informative * count.Patients);
        var rule = ChooseRule(model, state);
        var hospitals = rule == HospitalRule.Pooled ? 0 : count.Hospitals.Count;
        double[] variances =
            [1, .. model.Columns.Select(column => GuessVariance(model.Table.Ranges[column], scales[column]))];
        var shape = SymmetricMatrix.FromDiagonal(variances.Times(start.Variance));
        var progress = new FitProgress([start.Intercept - offset, .. new double[model.Columns.Length]], shape)
        {
            WarmUpParts = Math.Max(1, (int)(parts * Math.Clamp(share, MinWarmUpShare, MaxWarmUpShare))),
            ClipParts = Math.Max(1, (int)(parts * ClipShare)),
            Deviation = start.Deviation * Math.Sqrt((1 + heavy) / 2),
            Hospitals = CellIntercepts.Create(new double[hospitals], model.Size),
            IsWithinHospitals = rule == HospitalRule.Within,
            Correction = [.. Enumerable.Repeat(new double[model.Size], CountDirections(model, state))],
        };
        if (model.Family is not NoisyHazards hazards)
            return progress;
        var histogram = state.Find<TimeHistogram>()!;
        return hazards.EndsFollowUp
            ? AddBaselines(model, progress, BaselineGrid.Keep(histogram), model.Strata)
            : AddCoxBaselines(model, progress, histogram, BaselineGrid.CountAffordable(count.Events, noise));
    }

    // Of a standardised column. The histograms miss a long tail, and too large a guess only shortens the first steps.
    private static double GuessVariance(ValueRange? range, ColumnScale scale)
    {
        if (range is not { } declared || !scale.IsLopsidedIn(declared))
            return 1;
        var spread = Math.Clamp(declared.Width / scale.Scale / CurrentFit.MaxReach, 1, MaxHiddenSpread);
        return spread * spread;
    }

    private static HospitalRule ChooseRule(NoisyModel model, AnalysisState state)
    {
        if (model.Follows is not { } earlier)
            return model.Hospitals;
        return earlier.FindProgress(state)!.IsWithinHospitals ? HospitalRule.Within : HospitalRule.Pooled;
    }

    private static int CountDirections(NoisyModel model, AnalysisState state) =>
        model.Propensity is { } plan ? RowWeighting.CountDirections(plan.Model.Read(state)) : 0;

    /// <param name="affordable">The rates of all baseline hazards together.</param>
    private static FitProgress AddCoxBaselines(
        NoisyModel model, FitProgress progress, TimeHistogram histogram, double affordable)
    {
        var cells = Math.Min(affordable, NoisyModel.MaxTimeCells);
        var baselines = model.Strata * progress.Hospitals.Count;
        if (progress.IsWithinHospitals && cells / baselines >= MinIntervalsOfHospital)
            progress = progress with { HasHospitalBaselines = true, Hospitals = CellIntercepts.None };
        else
            baselines = model.Strata;
        var most = Math.Min(BaselineGrid.MaxIntervals, NoisyModel.MaxTimeCells / baselines);
        var intervals = (int)Math.Clamp(cells / baselines, BaselineGrid.MinIntervals, most);
        return AddBaselines(model, progress, BaselineGrid.Merge(histogram, intervals, most, model.Times), baselines);
    }

    private static FitProgress AddBaselines(NoisyModel model, FitProgress progress, BaselineGrid grid, int baselines)
    {
        var levels = Enumerable.Repeat(grid.Levels, baselines).SelectMany(own => own);
        return progress with { Ends = grid.Ends, Times = CellIntercepts.Create(levels, model.Size) };
    }
}
