//  The AUROC over patients, with differential privacy
//      The sums that find the quantiles of the risks also count the patients with several rows: those with one outcome,
//      and those with both. If only the first kind stands out from the noise, one sum finds the quantiles of the
//      patients' mean risks, and half of the remaining sums add a RankTable of these.
//  Sensitivity:  a patient's weights add up to at most 1. They add that weight to one cell, or one row's vector to the
//            table. In the first sums, the squares of their two shares add up to 1.

using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>The used rows of one patient, whose outcome is yes or no.</summary>
internal record struct PatientMean(int Rows, int Events, double Weight, double WeightedRisk)
{
    public readonly double Risk => WeightedRisk / Math.Max(Weight, double.Epsilon);

    public readonly bool IsMixed => Events > 0 && Events < Rows;

    public static PatientMean Read(PatientRows patient, IRowPredictor predictor)
    {
        var mean = new PatientMean();
        foreach (var row in patient)
            mean.Add(row, predictor.Predict(row, patient.Scratch)[0]);
        return mean;
    }

    public void Add(PatientRow row, double risk)
    {
        var isUsed = Math.Sign(row.Weight);
        Rows += isUsed;
        Events += isUsed * (int)row.Outcome;
        Weight += row.Weight;
        WeightedRisk += row.Weight * risk;
    }
}

/// <summary>The further sums of a <see cref="PrivateEvaluation"/> whose patients have one outcome for several rows.
/// </summary>
internal sealed class NoisyPatientAuroc(NoisyOutcome outcome, EvaluationProgress progress)
{
    /// <summary>The patients whose several rows have one outcome, and those whose rows have both.</summary>
    public const int CountsLength = 2;

    private const string OfRows =
        "The other metrics use the prediction of each row, and give all patients the same weight.";

    // In standard deviations of the noise.
    private const double Present = 5, Absent = 3.5;

    // The share of a patient's vector that counts them, and the share that remains for the quantiles.
    private static readonly double Half = Math.Sqrt(0.5);

    /// <summary>Whether the counts so far show that outcomes belong to patients.</summary>
    public bool IsNeeded => progress.SeveralRows is ([var alike, var mixed], var noise)
        && alike > Present * noise && mixed < Absent * noise;

    // The last sums count these patients more precisely than the first ones.
    private bool HasMixedOutcomes => progress.PatientRanks is var (totals, noise)
        ? totals[^1] > Absent * noise
        : progress.SeveralRows is ([_, var mixed], var countNoise) && mixed > Present * countNoise;

    // It gets about half of the evaluation's budget.
    private RankTable Table =>
        field ??= RankTable.ForRisks(progress.PatientScale!, Half * outcome.Patients.Min() / outcome.Noise);

    /// <summary>Makes room in a patient's vector of quantiles, and counts them at its end if they have several rows.
    /// </summary>
    public static void Count(PatientMean patient, Span<double> vector)
    {
        var hasSeveralRows = patient.Rows > 1;
        foreach (ref var cell in vector)
            cell *= hasSeveralRows ? Half : 1;
        vector[patient.IsMixed ? ^1 : ^2] = hasSeveralRows ? Half * patient.Weight : 0;
    }

    public EvaluationRequest RequestQuantiles() =>
        new(RankScale.Cells, predictor => new MeanQuantileQuery(predictor, outcome.Scales[0]));

    public RankScale CorrectScale(NoisyTotals sum) =>
        outcome.Scales[0].Correct(RankScale.ReadShares(sum.Values, sum.Noise));

    public EvaluationRequest RequestRanks() => new(Table.Length + 1, predictor => new MeanRankQuery(predictor, Table));

    /// <summary>Null without these sums, if the noise hides it, or if they have found patients with both outcomes.
    /// </summary>
    public NoisyConcordance? Estimate()
    {
        if (progress.PatientRanks is not var (totals, noise) || HasMixedOutcomes)
            return null;
        var auroc = new NoisyConcordance(Table, totals, noise);
        return NoisyRiskEvaluation.HasEnoughPairs(auroc) ? auroc : null;
    }

    /// <summary>Adds the figure to the metrics, or says why mixed outcomes leave none.</summary>
    public JobResult Publish(JobResult result)
    {
        if (HasMixedOutcomes)
            return result.Explain($"{PatientAurocStage.MixedOutcomes} {OfRows}");
        if (result.Metrics is not { } metrics || Estimate() is not { } auroc)
            return result;
        return result.WithMetrics(metrics with { PatientAuroc = auroc.Value, PatientAurocInterval = auroc.Interval })
            .Explain("As far as the noisy counts can tell, all rows of each evaluated patient have the same outcome. "
                + "So the patient AUROC ranks the patients by their mean prediction, and its interval accounts for the "
                + $"noise. {OfRows}");
    }

    private sealed record MeanQuantileQuery(IRowPredictor Predictor, RankScale Scale) : IPatientQuery
    {
        public int ScratchLength => Predictor.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            var mean = PatientMean.Read(patient, Predictor);
            vector[Scale.FindCell(mean.Risk)] = mean.Weight;
        }
    }

    // A patient with both outcomes counts only in the last number.
    private sealed record MeanRankQuery(IRowPredictor Predictor, RankTable Table) : IPatientQuery
    {
        public int ScratchLength => Predictor.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            var mean = PatientMean.Read(patient, Predictor);
            Table.Add([mean.Risk], Math.Sign(mean.Events), mean.IsMixed ? 0 : mean.Weight, vector);
            vector[^1] = mean.IsMixed ? mean.Weight : 0;
        }
    }
}
