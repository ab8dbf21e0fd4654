using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Families;
using FedActors.Tables.Faults;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>The baseline of a Cox model at one time, for a patient whose linear predictor is the centre.</summary>
public sealed record BaselineRow(double Time, double Survival, double CumulativeHazard, double Centre)
{
    public static TableSchema<BaselineRow> Table { get; } = new("baseline");
}

/// <summary>One sum after the fit of a Cox model gives its <see cref="BaselineHazard"/>. See
/// <see cref="BaselineSums"/>.</summary>
/// <param name="times">At least one.</param>
/// <param name="fitIn">Gives null if the fit has no estimates.</param>
public sealed class BaselineHazardStage(
    JobContext job, ImmutableArray<double> times, Func<AnalysisState, CoxFit?> fitIn)
    : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
    {
        Sums = ["the sum of the hospitals' baseline hazards at the job's times"],
    };

    public MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(BaselineSums.GetLength(times.Length));

    /// <summary>After this part. Null if the model predicts no risk.</summary>
    public BaselineHazard? Read(AnalysisState state) =>
        state.Find<BaselineSums>()?.Estimate(times, fitIn(state)!.Centre, new SmallCounts(job.MinimumCount));

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || fitIn(state) is not { } fit)
            return null;
        var isBreslow = fit.Input.Method.Likelihood is CoxLikelihood { IsBreslow: true };
        var question =
            TableQuestion.AskForReals(BaselineSums.GetLength(times.Length), async (patients, cancellationToken) =>
        {
            var (rows, scores) = await fit.ScoreAsync(patients, cancellationToken);
            return BaselineSums.Compute(rows, scores, times, isBreslow).ToNumbers();
        });
        return new SumStep("baseline", job, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        MultiWordEncoding.Read(sum.Totals.AsSpan()) is { } totals ? state.With(BaselineSums.Read(totals)) : state;

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<BaselineSums>() is not { } sums)
            return result.Warn(AnalysisFaults.EstimateMissing,
                "The model predicts no risks, because its coefficients or its hazards are not finite.");

        var baseline = Read(state);
        if (times[(baseline?.Times.Length ?? 0)..] is [var unreached, ..])
            result = result.Warn(AnalysisFaults.EstimateMissing, "The model predicts no risk at or after time "
                + $"{NumberText.Of(unreached)}. A risk needs follow-up from time 0 until its time.");
        if (baseline is null)
            return result;
        if (baseline.Times.Where((_, k) => sums.Patients[k] < sums.Fitted).ToList() is [var partial, ..])
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "The follow-up of some hospitals begins late, or "
                + $"ends before time {NumberText.Of(partial)}. The other hospitals' baseline hazard is used "
                + "in place of theirs.");

        var centre = baseline.Centre + fitIn(state)!.CentreOfRows;
        var rows = baseline.Times.Zip(
            baseline.CumulativeHazard, (time, sum) => new BaselineRow(time, Math.Exp(-sum), sum, centre));
        return result.Add(BaselineRow.Table.Write(rows)).Explain("Risks use one cumulative baseline hazard: the mean "
            + "of the hospitals' baseline hazards, weighted by patient count.");
    }
}
