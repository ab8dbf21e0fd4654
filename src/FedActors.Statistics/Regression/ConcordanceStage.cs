using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>One sum gives the C-index of a Cox regression on its own patients, as R's <c>concordance</c> does: within
/// strata, and with the weights of the rows.</summary>
/// <param name="fitIn">Gives null if the fit has no estimates.</param>
internal sealed class ConcordanceStage(JobContext job, CohortCountStage cohort, Func<AnalysisState, CoxFit?> fitIn)
    : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: 1) { Sums = ["counts of concordant pairs of patients"] };

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || fitIn(state) is not { } fit)
            return null;
        var question = TableQuestion.AskForReals(RatioSums.Length, async (patients, cancellationToken) =>
        {
            var (rows, scores) = await fit.ScoreAsync(patients, cancellationToken);
            return CountPairs(rows, scores);
        });
        return new SumStep("concordance", job, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        MultiWordEncoding.Read(sum.Totals.AsSpan()) is { } totals ? state.With(new PairSums(totals)) : state;

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<PairSums>() is not { } sums)
            return result;
        var pairs = RatioSums.Read(new SumVector([], sums.Totals), 0);
        if (!(pairs.Denominator > 0))
            return result;
        var counts = cohort.Read(state);
        return result.WithMetrics(Concordance.ReadMetrics(result.RoundTotal(counts.Rows), pairs, counts.WithEvent))
            .Explain("Harrell's C-index compares patients in the same stratum. It is an apparent value, because these "
                + "patients were also used to fit the model.");
    }

    private static double[] CountPairs(PatientTable rows, double[] scores)
    {
        var right = new double[rows.Rows];
        var pairs = new double[rows.Rows];
        foreach (var stratum in Enumerable.Range(0, rows.Rows).GroupBy(row => rows.Outcomes.Strata[row]))
        {
            int[] members = [.. stratum];
            var concordance = new Concordance(Array.ConvertAll(members, row => scores[row]),
                rows.Outcomes.Select(members), Array.ConvertAll(members, rows.GetWeight));
            foreach (var (index, row) in members.Index())
            {
                right[row] = concordance.ConcordantPairs[index];
                pairs[row] = concordance.Pairs[index];
            }
        }
        var vector = SumVector.Create(0, RatioSums.Length);
        var predictions = new Predictions(scores, rows.Outcomes) { Patients = rows.UnitOfRow };
        RatioSums.Add(vector, 0, predictions, row => right[row], row => pairs[row]);
        return vector.Reals;
    }

    [StatePart("concordant-pairs")]
    private sealed record PairSums(double[] Totals);
}
