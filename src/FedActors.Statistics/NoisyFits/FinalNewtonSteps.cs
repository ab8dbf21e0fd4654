using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Seven sums with the same coordinates and limits. One step of Newton's method from their mean gives the
/// estimate.</summary>
internal sealed class FinalNewtonSteps(NoisyModel model) : IAnalysis
{
    public const int Steps = 7;

    /// <summary>The most that one sum takes of a budget with 1,000 parts. The reserve for a crash is as large.
    /// </summary>
    public const int MaxParts = 120;

    /// <inheritdoc cref="AnalysisLimits.Sums"/>
    public const string Sums = "weighted sums of the inputs, and of their products with each other and the outcome, "
        + "with differential privacy";

    private const string SumsOfHospitals = "such sums for each hospital, which no result shows";

    public AnalysisLimits Limits => field ??= new(Steps)
    {
        Sums = model.Hospitals == HospitalRule.Pooled ? [Sums] : [Sums, SumsOfHospitals],
        Noise = [model.Cohort.PlanNoise(MaxParts, Steps)],
    };

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Steps)
            return null;
        var fit = model.Read(state);
        var sum = DerivativeSum.PlanFinal(fit);
        return fit.CreateSumStep(
            "fit", sum.Length, fit.Progress.FinalParts, hospital => sum.CreateQuery(fit, hospital));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var progress = model.FindProgress(state)!;
        var latest = new AveragedSums(
            Sums: 1, [.. sum.Totals], sum.Noise * sum.Noise, progress.Point, progress.Times.ListLevels(),
            progress.Hospitals.ListLevels());
        var mean = progress.Mean?.Add(latest) ?? latest;
        var fit = new CurrentFit(model, state, progress with { Mean = mean });
        var found = DerivativeSum.ReadMean(fit);
        var system = NewtonSystem.CreateForSlopes(fit, found);
        var isWithin = progress.IsWithinHospitals;
        if (!isWithin && progress.Hospitals.Count > 0 && HospitalCheck.IsConfounded(fit, system, found.Hospitals))
        {
            isWithin = true;
            system = system.Without(found.Hospitals);
        }
        var step = system.Invert(model.Free).Multiply(system.Score);
        var isLinear = model.Family.IsLinear;
        return model.Write(state, fit.Progress with
        {
            Point = fit.TakeStep(mean.Point, step),
            Times = progress.Times.Solve(found.Times, mean.TimeLevels, step, isLinear),
            Hospitals = isWithin
                ? progress.Hospitals.Solve(found.Hospitals, mean.HospitalLevels, step, isLinear)
                : progress.Hospitals,
            IsWithinHospitals = isWithin,
        });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;
}
