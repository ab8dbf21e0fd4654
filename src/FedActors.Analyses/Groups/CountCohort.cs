using System.Collections.Immutable;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Groups;

/// <summary>
/// The first part of an analysis with a formula. One sum only counts patients. A small group ends the job, because a
/// formula says exactly what the researcher wants to publish. Nothing may change it silently.
/// </summary>
internal sealed class CountCohort(JobPlan job, Selection selection) : IAnalysis
{
    public Disclosure Limits => new(MostRounds: 1)
    {
        Columns = [.. RowFilter.Parse(job).Columns.Union(selection.Columns)],
        Sums = [CountGroups.Sums],
        HasArithmetic = selection.Needed.Any(value => value.HasArithmetic),
        IsExact = true,
    };

    /// <summary>Further rules about the totals. They throw a <see cref="FaultException"/> to end the job.</summary>
    public Action<CohortCounts> Check { get; init; } = _ => { };

    /// <summary>The totals of all hospitals, after this part.</summary>
    public CohortCounts Read(State state) => new(selection, [.. state.Find<CohortTotals>()!.Numbers]);

    public Step? NextStep(State state)
    {
        if (state.Sums > 0)
            return null;
        var question = TableQuestion.AskForCounts(
            CohortCounts.Measure(selection), patients => CohortCounts.Count(selection, patients));
        return new SumStep("groups", job, question with { Columns = selection.Columns });
    }

    public State Fold(State state, OpenSum sum)
    {
        state = state.With(new CohortTotals(sum.Totals));
        var counts = Read(state);
        var few = $"fewer than {job.MinimumCount}";
        SmallGroupRule.CheckFilter(job, counts.Selected, counts.Excluded);
        if (counts.Used < job.MinimumCount)
            throw SmallGroupRule.Refuse($"The job can use {few} patients. {ListReasons(counts)}".TrimEnd(), "job",
                "Select more patients, or leave out a column with many gaps.");
        if (Array.FindIndex(counts.Wrong, patients => patients > 0) is >= 0 and var broken)
            throw new FaultException(selection.ValueRules[broken].Fault);
        if (counts.FindSmallGroup(job.MinimumCount) is var (grouping, cell))
            throw SmallGroupRule.Refuse($"In '{grouping.Name}', {few} patients have {grouping.Describe(cell)}.",
                $"job.{grouping.Key}", "Select more patients, join the group with another, as in "
                + "I(type %in% c('A', 'B')), or leave the term out.");
        Check(counts);
        return state;
    }

    public JobResult Finish(State state, JobResult result)
    {
        var counts = Read(state);
        var leftOut = selection.RowRules.Zip(counts.LeftOut, (rule, count) => new LeftOutPatients(rule.Reason, count))
            .Prepend(new LeftOutPatients("where", counts.Excluded));
        double? events = selection.Event is null ? null : counts.WithEvent;
        var patients = new SmallCounts(job.MinimumCount).Publish(counts.Used, heldOut: 0, events, leftOut);
        if (counts.Rows > counts.Used)
            patients = patients with { Rows = counts.Rows };
        result = result.Explain(FormattableString.Invariant(
            $"We analysed {counts.Used:#,0} patients of {CountHospitals(state)} hospitals. No patient's record left a ")
            + "hospital: each hospital sent sums over its patients, and only their totals were used.");
        result = CountGroups.AddFilter(job, result with { Patients = patients });
        if (counts.LeftOut.Sum() + counts.WithLostRows > 0)
            result = result.Explain("Rows without a usable value in every variable were left out (complete cases).");
        if (counts.WithLostRows > 0)
            result = result.Warn(FaultNumber.RowsLeftOut, "Some patients have rows that are left out. Their other rows "
                + "count, but an event in a lost row does not. This can bias the result.");
        foreach (var rule in selection.RowRules.Where((rule, k) => rule.Warns && counts.LeftOut[k] > 0))
            result = result.Warn(FaultNumber.RowsLeftOut, $"Some patients are left out, because {rule.Reason}.");
        foreach (var (value, _) in selection.Needed.Zip(counts.Uncomputable).Where(one => one.Second > 0))
            result = result.Warn(FaultNumber.RowsLeftOut, $"'{Shorten(value.Name)}' has no value for some "
                + "patients who have all its columns, as with the logarithm of 0, or a category that a model does not "
                + "know. These rows are left out.");
        return result;
    }

    private static int CountHospitals(State state) => state.Find<FixedHospitals>()!.Names.Length;

    private static string Shorten(string text) => text.Length > 80 ? $"{text[..77]}..." : text;

    private string ListReasons(CohortCounts counts)
    {
        var reasons = selection.RowRules.Where((_, k) => counts.LeftOut[k] > 0).Select(rule => rule.Reason).ToList();
        return reasons.Count == 0 ? "" : $"Others are left out: {string.Join("; ", reasons)}.";
    }

    private sealed record CohortTotals(ImmutableArray<double> Numbers);
}
