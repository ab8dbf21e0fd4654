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
//  Source:   Mantel, Cancer Chemother. Rep. 1966;50:163; R's survdiff.

namespace FedActors.Statistics.Survival;

/// <summary>One sum gives the test for each cause. It holds no time of an event.</summary>
internal sealed class LogRank(SurvivalJob survival) : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: 1) { Sums = ["observed and expected events in each group"] };

    public MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(survival.Causes * CauseLength);

    private int Groups => survival.Groups;

    // For one cause: observed events, expected events, and the covariance of their differences.
    private int CauseLength => 2 * Groups + PackedSymmetricMatrix.Length(Groups);

    public Step? NextStep(AnalysisState state) => state.Sums > 0
        ? null
        : new SumStep("log-rank", survival.Context, TableQuestion.AskForReals(survival.Causes * CauseLength, Sum));

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new LogRankTotals(MultiWordEncoding.Read(sum.Totals.AsSpan())!));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var small = result.SmallCounts;
        var patients = survival.CountGroups(state);
        var groups = Enumerable.Range(0, Groups).Where(group => patients[group] > 0).ToList();
        var rows = new List<LogRankRow>();
        foreach (var cause in survival.ListCauses(state))
        {
            var totals = state.Find<LogRankTotals>()!.Numbers[((cause - 1) * CauseLength)..];
            var observed = totals[..Groups];
            var expected = totals[Groups..(2 * Groups)];
            var name = survival.Causes > 1 ? $"log-rank: {survival.GetCauseName(cause)}" : "log-rank";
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
        result = result.Add(LogRankRow.Table.Write(rows))
            .Explain($"Groups were compared by the log-rank test, stratified by {strata}. It uses the exact times, "
                + "and the whole follow-up.");
        return survival.Causes == 1
            ? result
            : result.Explain("For each cause, it compares the cause-specific hazards. It is not Gray's test.");
    }

    private double[] Sum(JobPatients patients)
    {
        var records = survival.Selection.Apply(patients);
        var times = survival.Outcome.Time.Evaluate(records);
        var causes = survival.Outcome.Event.Evaluate(records);
        var groups = survival.FindGroups(records);
        var strata = Strata.Number(survival.Formula.Strata, records);
        var sums = new double[survival.Causes * CauseLength];
        foreach (var stratum in Enumerable.Range(0, times.Length).GroupBy(i => strata[i]))
        {
            var atRisk = new double[Groups];
            foreach (var tie in stratum.GroupBy(i => times[i]).OrderByDescending(tie => tie.Key))
            {
                foreach (var i in tie)
                    atRisk[groups[i]]++;
                foreach (var events in tie.Where(i => causes[i] > 0).GroupBy(i => (int)causes[i], i => groups[i]))
                    AddEvents([.. events], atRisk, sums.AsSpan((events.Key - 1) * CauseLength, CauseLength));
            }
        }
        return sums;
    }

    // The events of one time fall into the groups like a draw without replacement.
    private void AddEvents(int[] groupsOfEvents, double[] atRisk, Span<double> sums)
    {
        var all = atRisk.Sum();
        var events = groupsOfEvents.Length;
        var spread = events * (all - events) / Math.Max(1, all - 1);
        foreach (var group in groupsOfEvents)
            sums[group]++;
        for (var i = 0; i < Groups; i++)
        {
            var share = atRisk[i] / all;
            sums[Groups + i] += events * share;
            for (var j = i; j < Groups; j++)
                sums[2 * Groups + PackedSymmetricMatrix.Locate(
                    Groups, i, j)] += spread * share * ((i == j ? 1 : 0) - atRisk[j] / all);
        }
    }

    [StatePart("log-rank-totals")]
    private sealed record LogRankTotals(double[] Numbers);
}
