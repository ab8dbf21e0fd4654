using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Describe;

/// <summary>
/// The first part of a job with <c>where</c>: one sum counts the patients on both sides of the filter. If a side has
/// only a few, the job ends before any value of theirs is added. With noise, nothing is counted or refused.
/// </summary>
public sealed class CountSelection(JobPlan job) : IAnalysis
{
    internal const string Sums = "counts of patients in each group";

    public Disclosure Limits { get; } = new(job.Where.Length > 0 && job.Privacy.Mode == PrivacyMode.Off ? 1 : 0)
    {
        Columns = ReachedColumns.List(job),
    };

    public Step? NextStep(State state) =>
        state.Sums < Limits.MostRounds ? new SumStep("select", job, new BothSides()) : null;

    public State Fold(State state, OpenSum sum)
    {
        var (selected, excluded) = (sum.Totals[0], sum.Totals[1]);
        var least = job.MinimumCount;
        if (selected < least)
            throw Refuse($"The filter selects fewer than {least} patients.", "Select a larger group.");
        if (excluded > 0 && excluded < least)
            throw Refuse($"The filter excludes fewer than {least} patients. A job without it would reveal them.",
                "Remove the filter, or exclude a larger group.");
        return state.With(new Selection((long)excluded));
    }

    public JobResult Finish(State state, JobResult result) => job.Where.Length == 0
        ? result
        : result.Explain($"Patients were selected by: {job.Where}.") with { Where = job.Where };

    private static FaultException Refuse(string what, string fix) =>
        new(ExitCode.Refused, new Fault(FaultNumber.SelectionTooSmall, what, "job.where", fix));

    private sealed class BothSides : ITableQuestion
    {
        public int Length => 2;

        public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
        {
            answer.Span[0] = patients.Train.Count + patients.Test.Count;
            answer.Span[1] = patients.Excluded;
            return ValueTask.CompletedTask;
        }
    }
}

/// <summary>The finding of <see cref="CountSelection"/>.</summary>
internal sealed record Selection(long Excluded);
