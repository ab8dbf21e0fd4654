using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Questions;

//  The stratified log-rank test
//      Each hospital is a stratum. It compares its own patients at each time of an event, and sends only the totals.
//      With hospitals-alike or with weights, the test follows from the steps of the pooled curves instead.
//  Source:   Mantel, Cancer Chemother. Rep. 1966;50:163; R's survdiff.

namespace FedActors.Statistics.Survival;

/// <summary>One sum gives the test for each cause. It holds no time of an event.</summary>
internal sealed class LogRank(SurvivalJob survival, TimeSearch search) : IAnalysis
{
    /// <inheritdoc cref="AnalysisLimits.Sums"/>
    public const string Sums = "observed and expected events in each group";

    public AnalysisLimits Limits { get; } = survival.IsTestStratified ? new(MaxRounds: 1) { Sums = [Sums] } : new(0);

    public MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(survival.Causes * CauseLength);

    private int Groups => survival.Groups;

    // For one cause: observed events, expected events, and the covariance of their differences.
    private int CauseLength => 2 * Groups + PackedSymmetricMatrix.Length(Groups);

    public Step? NextStep(AnalysisState state) => state.Sums >= Limits.MaxRounds
        ? null
        : new SumStep("log-rank", survival.Context, TableQuestion.AskForReals(survival.Causes * CauseLength, Sum));

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new LogRankTotals(MultiWordEncoding.Read(sum.Totals.AsSpan())!));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        result = survival.HasWeights ? AddWeightedTests(state, result) : AddTests(state, result);
        return survival.Causes == 1
            ? result
            : result.Explain("For each cause, it compares the cause-specific hazards. It is not Gray's test.");
    }

    public static string NameTest(SurvivalJob survival, int cause) =>
        survival.Causes > 1 ? $"log-rank: {survival.GetCauseName(cause)}" : "log-rank";

    private JobResult AddWeightedTests(AnalysisState state, JobResult result)
    {
        foreach (var cause in survival.ListCauses(state))
            result = result.Add(WeightedLogRank.Test(NameTest(survival, cause), search.Read(state), cause));
        return result.Explain("Groups were compared by the weighted log-rank test with a robust variance, without "
            + "strata. It uses the exact times, and the whole follow-up.");
    }

    private JobResult AddTests(AnalysisState state, JobResult result)
    {
        var small = result.SmallCounts;
        var patients = survival.CountGroups(state);
        var fewest = survival.IsTestStratified ? 1 : Math.Max(1, survival.Context.MinimumCount);
        var groups = Enumerable.Range(0, Groups).Where(group => patients[group] >= fewest).ToList();
        var all = state.Find<LogRankTotals>()?.Numbers ?? Sum(RiskSet.List(search.Read(state)));
        var rows = new List<LogRankRow>();
        foreach (var cause in survival.ListCauses(state))
        {
            var totals = all[((cause - 1) * CauseLength)..];
            var observed = totals[..Groups];
            var expected = totals[Groups..(2 * Groups)];
            var name = NameTest(survival, cause);
            var test = Significance.TestAllZero(name, [.. observed.Zip(expected, (o, e) => o - e)],
                (i, j) => totals[2 * Groups + PackedSymmetricMatrix.Locate(Groups, i, j)]);
            result = result.Add(test);
            if (test.Df < groups.Count - 1)
                result = result.Warn(AnalysisFaults.EstimateMissing, $"The test '{name}' does not compare all groups. "
                    + "It compares patients within a hospital or stratum, and some groups never occur "
                    + "together in one.");
            rows.AddRange(groups.Select(group => new LogRankRow(
                survival.GetGroupName(group), survival.GetCauseName(cause), small.Round(patients[group]),
                small.Round(observed[group]), PublishExpected(group))));

            // A group that meets no other expects exactly its own events. That is a count, and no estimate.
            double PublishExpected(int group)
            {
                if (totals[2 * Groups + PackedSymmetricMatrix.Locate(Groups, group, group)] == 0)
                    return small.Round(expected[group]);
                return small.Screen(expected[group], patients[group]);
            }
        }
        var strata =
            string.Join(" and ", survival.Formula.Strata.Select(variable => variable.Name).Prepend("hospital"));
        var stratified = survival.IsTestStratified ? $"stratified by {strata}" : "without strata";
        return result.Add(LogRankRow.Table.Write(rows))
            .Explain($"Groups were compared by the log-rank test, {stratified}. It uses the exact times, "
                + "and the whole follow-up.");
    }

    private double[] Sum(JobPatients patients)
    {
        var records = survival.Selection.Apply(patients);
        var strata = survival.ListSteps(records).Zip(Strata.Number(survival.Formula.Strata, records))
            .GroupBy(item => item.Second, item => item.First);
        return Sum(strata.SelectMany(steps => RiskSet.List(steps, Groups)));
    }

    private double[] Sum(IEnumerable<RiskSet> sets)
    {
        var sums = new double[survival.Causes * CauseLength];
        foreach (var set in sets)
        {
            for (var cause = 1; cause <= survival.Causes; cause++)
                AddEvents(set.SumEvents(cause), set.AtRisk, sums.AsSpan((cause - 1) * CauseLength, CauseLength));
        }
        return sums;
    }

    // The events of one time fall into the groups like a draw without replacement.
    private void AddEvents(double[] eventsByGroup, double[] atRisk, Span<double> sums)
    {
        var events = eventsByGroup.Sum();
        if (events == 0)
            return;
        var all = atRisk.Sum();
        var spread = events * (all - events) / Math.Max(1, all - 1);
        for (var i = 0; i < Groups; i++)
        {
            var share = atRisk[i] / all;
            sums[i] += eventsByGroup[i];
            sums[Groups + i] += events * share;
            for (var j = i; j < Groups; j++)
                sums[2 * Groups + PackedSymmetricMatrix.Locate(
                    Groups, i, j)] += spread * share * ((i == j ? 1 : 0) - atRisk[j] / all);
        }
    }

    [StatePart("log-rank-totals")]
    private sealed record LogRankTotals(double[] Numbers);
}
