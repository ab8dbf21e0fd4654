using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Regression;

/// <summary>Lets a Cox model with differential privacy predict risks. Its fit has the rates already, so this needs no
/// sum.</summary>
internal sealed class NoisyBaseline(CurrentFit fit, NoisyCoefficients coefficients, AnalysisState state)
{
    /// <param name="result">It has the model's score.</param>
    public JobResult AddTo(JobResult result)
    {
        var histogram = state.Find<TimeHistogram>()!;
        var times = fit.Model.Times.TakeWhile(time => time == 0 || histogram.Reaches(time)).ToList();
        if (fit.Model.Times[times.Count..] is [var unreached, ..])
            result = result.Warn(NoiseFaults.HiddenByNoise, "The model predicts no risk at or after time "
                + $"{NumberText.Of(unreached)}, because too few patients were observed for that long. List earlier "
                + "times.");
        if (times.Count == 0)
            return result;

        // The linear predictor of the average patient, less that of one whose columns are 0.
        var centre = fit.Scales.Select((scale, k) =>
            fit.Progress.Point[k + 1] * (fit.Coordinates.Means[k + 1] - scale.Standardise(0))).Sum();
        centre += fit.OffsetScale?.Centre ?? 0;
        var hazards = times.ConvertAll(time => Accumulate(time, centre));
        var rows = times.Zip(hazards, (time, sum) => new BaselineRow(time, Math.Exp(-sum), sum, centre));
        return result.WithScore(result.Score! with { Baseline = new BaselineHazard([.. times], [.. hazards], centre) })
            .Add(BaselineRow.Table.Write(rows))
            .Explain("Risks use one cumulative baseline hazard, which is that of the average hospital.");
    }

    // If the hospitals have their own baselines, each interval takes the mean of the hospitals that reach it.
    private double Accumulate(double time, double centre)
    {
        var family = (NoisyHazards)fit.Family;
        var intervals = family.Ends.Length;
        var weights = DerivativeSum.ReadMean(fit).Times.Weights;
        return Enumerable.Range(0, intervals)
            .Sum(interval => family.ComputeExposure(interval, time) * Average(interval));

        double Average(int interval)
        {
            var cells = Enumerable.Range(0, weights.Length / intervals).Select(k => k * intervals + interval).ToList();
            var shares = cells.ConvertAll(cell => Math.Max(weights[cell], 1e-9));
            var logRates = cells.Select(cell => coefficients.Read(coefficients.GetIntercept(cell)).Value + centre);

            // A cell's weight is its rate times its exposure, so this is the pooled events over the pooled exposure.
            return shares.Sum() / shares.Zip(logRates, (share, log) => share / Math.Exp(log)).Sum();
        }
    }
}
