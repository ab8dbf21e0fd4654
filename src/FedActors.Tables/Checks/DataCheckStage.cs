using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Checks;

/// <summary>
/// The hospitals look at their data for the researcher. One sum adds the moments of each column. Each hospital then
/// compares itself with the others, and adds 0 or 1 for each finding to a second sum. Every job on a table without
/// noise has this part, after its <see cref="CohortCountStage"/>. It warns, and changes no number. See Checks.md.
/// </summary>
public sealed class DataCheckStage(JobContext job, CohortCountStage cohort) : IAnalysis
{
    private readonly Lock _planning = new();
    private DataComparison? _plan;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 2)
    {
        Sums =
        [
            "the moments of each column, and its correlation with the outcome",
            "whether a column differs from that of the other hospitals",
        ],
    };

    public MaxVectorLengths MaxVectorLengths => DataComparison.GetMaxVectorLengths(cohort.Selection);

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Limits.MaxRounds || !HasEnoughData(state))
            return null;
        var comparison = Plan(state);
        if (state.Sums == 0)
            return new SumStep("moments", job, TableQuestion.AskForReals(comparison.MomentsLength, comparison.Sum));
        if (state.Find<PooledMoments>() is not { } moments)
            return null;
        var question =
            TableQuestion.AskForCounts(comparison.FlagsLength, own => comparison.ComputeFlags(own, moments.Numbers));
        return new SumStep("compare", job, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (state.Sums == 0)
            return MultiWordEncoding.Read(sum.Totals.AsSpan()) is { } totals
                ? state.With(new PooledMoments(totals))
                : state;
        state = state.With(new RaisedFlags([.. sum.Totals]));
        return state with { Parts = state.Parts.Without<PooledMoments>() };
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var selection = cohort.Selection;
        if (!selection.WatchedFiles.IsEmpty && selection.Images.IsEmpty)
            result = result.Explain($"The files in {TruncatedList.Quote(selection.WatchedFiles)} were not checked, "
                + "because the hospitals check only the images that they decode for a network.");
        if (state.Find<RaisedFlags>() is { } flags)
            return Plan(state).Report(result, flags.Hospitals);
        if (HasEnoughData(state))
            return result.Warn(CheckFaults.ColumnDoubtful, "Some numbers are so large that the hospitals could not "
                + "compare their data. Declare the range of each column in the dictionary.");
        return result.Explain("The hospitals did not compare their data, which requires columns with at least "
            + $"{CheckedColumn.MinPatients} patients.");
    }

    // The search for shared images needs no minimum of patients.
    private bool HasEnoughData(AnalysisState state)
    {
        if (!cohort.Selection.Images.IsEmpty)
            return true;
        return !cohort.Selection.Watched.IsEmpty && cohort.Read(state).Used >= CheckedColumn.MinPatients;
    }

    // Both sums use the same comparison, because it keeps a hospital's moments.
    private DataComparison Plan(AnalysisState state)
    {
        var totals = cohort.Read(state);
        lock (_planning)
        {
            if (_plan is null || !_plan.Totals.HasSameCounts(totals))
                _plan = new DataComparison(cohort.Selection, totals, job.MinimumCount);
            return _plan;
        }
    }

    [StatePart("pooled-moments")]
    private sealed record PooledMoments(double[] Numbers);

    [StatePart("raised-flags")]
    private sealed record RaisedFlags(double[] Hospitals);
}
