using FedActors.Analyses.Faults;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Trainers;
using FedActors.Core.Noise;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Evaluation;

/// <summary>
/// The end of a training with noise. If the job gives a share of its budget, one noisy histogram yields the counts of
/// patients, the ROC curve and the calibration. Else the result has no figure about patients.
/// </summary>
public sealed class EvaluateWithNoise(TrainingJob job) : IAnalysis
{
    // A count means something if it is this many times as large as its noise.
    private const double Clear = 4;

    private static readonly int Bins = NoisyTestQuestion.Bins;

    public Disclosure Limits => field ??= DescribeLimits();

    // Every patient adds 1 to the histogram.
    private JobContext Counting => job.Job.With(job.Privacy with { Clip = 1, SamplingRate = 1 });

    private StepNoise Noise =>
        field ??= StepNoise.ForSum(Counting, NoisyTestQuestion.Cells, job.Privacy.EvaluationShare);

    public Step? NextStep(State state) => state.Sums < Limits.MostRounds ? PlanStep(state) : null;

    public State Fold(State state, OpenSum sum) => state.With(new NoisyRisks([.. sum.Totals], sum.Decoded.Parties));

    public JobResult Finish(State state, JobResult result)
    {
        if (!job.Evaluation.Metrics.IsEmpty)
            result = result.Warn(AnalysisFaults.NotEvaluated,
                "The job has noise, so the metrics of the hospitals' program stay at each hospital.");
        if (state.Find<NoisyRisks>() is not { } found)
            return result.Explain("The training got the whole privacy budget. So the hospitals neither counted their "
                + "patients nor tested the model. The key privacy.evaluation-share pays for both.");
        var noise = Noise.ComputeDeviation(found.Hospitals);
        var used = found.Cells[..(2 * Bins)];
        var heldOut = found.Cells[(2 * Bins)..];
        result = result with
        {
            Patients = new PatientCounts(double.NaN, Count(used), Count(heldOut), Count(used[Bins..]), [])
            {
                Noise = Math.Ceiling(noise * Math.Sqrt(used.Length)),
            },
        };
        result = result.Explain($"Counts and metrics come from one histogram with noise, in {Bins} ranges of risk. "
            + "Patients in one range count as tied, which lowers the AUROC a little. Intervals include the noise.");
        if (HasBothOutcomes(heldOut))
            return Publish(heldOut, noise, result).WithEvaluation(new(HeldOut: true, Count(heldOut)));
        if (!HasBothOutcomes(used))
            return result.Warn(AnalysisFaults.NotEvaluated, "The noise is too large for a test of the final model. "
                + "Raise privacy.evaluation-share, or include more patients.");
        result = result.Warn(AnalysisFaults.MetricsTooGood,
            $"Too few patients are held out for this noise. {EvaluateModel.TestedOnTraining}");
        return Publish(used, noise, result).WithEvaluation(new(HeldOut: false, Count(used)));

        bool HasBothOutcomes(double[] cells) => Count(cells[..Bins]) > 0 && Count(cells[Bins..]) > 0;

        double Count(double[] cells)
        {
            var count = Math.Round(cells.Sum());
            return count < Math.Max(job.Job.MinimumCount, Clear * noise * Math.Sqrt(cells.Length)) ? double.NaN : count;
        }
    }

    private Disclosure DescribeLimits()
    {
        if (job.Privacy.EvaluationShare == 0)
            return new Disclosure(MostRounds: 0);
        return new Disclosure(MostRounds: 1)
        {
            Sums = ["counts of test patients by outcome and by range of prediction, with noise"],
            Noise = [Noise],
        };
    }

    private SumStep PlanStep(State state) =>
        new("evaluate", Counting, new NoisyTestQuestion(job, state.Weights), Noise.Share) { Noise = Noise };

    // Negative counts stay in all sums, so that the noise has the mean 0.
    private static JobResult Publish(double[] cells, double noise, JobResult result)
    {
        var ranks = new Ranks(cells);
        var patients = cells.Sum();
        double variance = 0, predicted = 0;
        foreach (var (cell, count) in cells.Index())
        {
            var influence = ranks.GetInfluence(cell % Bins, isPositive: cell >= Bins);
            variance += (Math.Max(0, count) + noise * noise) * influence * influence;
            predicted += count * GetMiddle(cell % Bins);
        }
        var (low, high) = Interval.Around(ranks.Auroc, Math.Sqrt(variance));
        var metrics = new TestedMetrics
        {
            N = (long)Math.Round(patients),
            Auroc = ToShare(ranks.Auroc),
            AurocInterval = new Interval(ToShare(low), ToShare(high)),
            PredictedRisk = ToShare(predicted / patients),
            ObservedRisk = ranks.Positives / patients,
        };
        result = EvaluateModel.WarnOfBias(result, metrics, patients, EstimateBlur(cells, noise));
        return EvaluateModel.WarnOfReversedRanks(result.WithMetrics(metrics))
            .Add(ModelTest.NameRoc(TraceRoc(cells, ranks)))
            .Add(ModelTest.NameCalibration(TraceCalibration(cells, noise, result.MinimumCount)));
    }

    // A risk counts as the middle of its range. The noise of a cell counts with the cell's error of prediction.
    private static double EstimateBlur(double[] cells, double noise)
    {
        double rounding = 0, squares = 0;
        foreach (var (cell, count) in cells.Index())
        {
            var (outcome, bin) = Math.DivRem(cell, Bins);
            var error = GetMiddle(bin) - outcome;
            rounding += count * (GetMiddle(bin) - NoisyTestQuestion.Edges[bin]);
            squares += error * error;
        }
        return Math.Max(rounding, Clear * noise * Math.Sqrt(squares)) / cells.Sum();
    }

    private static IEnumerable<double[]> TraceRoc(double[] cells, Ranks ranks)
    {
        double alarms = 0, found = 0;
        for (var bin = Bins; bin >= 0; bin--)
        {
            alarms = Math.Clamp(cells[bin..Bins].Sum() / ranks.Negatives, alarms, 1);
            found = Math.Clamp(cells[(Bins + bin)..].Sum() / ranks.Positives, found, 1);
            yield return [alarms, found];
        }
    }

    private static IEnumerable<double[]> TraceCalibration(double[] cells, double noise, int minimum)
    {
        for (var bin = 0; bin < Bins; bin++)
        {
            var patients = cells[bin] + cells[Bins + bin];
            if (patients < Math.Max(minimum, 2 * Clear * noise))
                continue;
            var share = ToShare(cells[Bins + bin] / patients);
            var error = Math.Sqrt(patients * share * (1 - share) + noise * noise) / patients;
            var (low, high) = Interval.Around(share, error);
            yield return [GetMiddle(bin), share, ToShare(low), ToShare(high)];
        }
    }

    private static double GetMiddle(int bin) => (NoisyTestQuestion.Edges[bin] + NoisyTestQuestion.Edges[bin + 1]) / 2;

    private static double ToShare(double value) => Math.Clamp(value, 0, 1);

    [Finding("noisy-risks")]
    private sealed record NoisyRisks(double[] Cells, int Hospitals);
}
