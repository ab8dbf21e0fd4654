using System.Text;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>A check has found that differences between hospitals would pass for an effect of these terms.</summary>
[StatePart("confounding")]
internal sealed record Confounding(string[] Terms);

/// <summary>Runs a job that has not said how it treats hospitals. As soon as one of its parts finds
/// <see cref="Confounding"/>, the job begins again within hospitals. So every figure of the result belongs to one
/// model. See Hospitals.md.</summary>
/// <param name="pooled">The job as it was asked. Like the other one, it needs no start.</param>
/// <param name="within">It reads the same columns, and publishes no more.</param>
internal sealed class HospitalReplanning(IAnalysis pooled, IAnalysis within) : IAnalysis
{
    /// <summary>Adds what only the pooled job can give. It gets that job's last state.</summary>
    public Func<AnalysisState, JobResult, JobResult> AddPooled { get; init; } = (_, result) => result;

    public AnalysisLimits Limits { get; } = pooled.Limits with
    {
        MaxRounds = pooled.Limits.MaxRounds + within.Limits.MaxRounds,
        Sums = [.. pooled.Limits.Sums.Union(within.Limits.Sums)],
    };

    public MaxVectorLengths MaxVectorLengths => pooled.MaxVectorLengths.Join(within.MaxVectorLengths);

    public IEnumerable<Fault> FindFaults(int hospitals) => pooled.FindFaults(hospitals);

    public Step? NextStep(AnalysisState state) => state.Find<PooledRun>() is { } run
        ? within.NextStep(state with { Sums = state.Sums - run.Sums })
        : pooled.NextStep(state);

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (state.Find<PooledRun>() is { } run)
            return within.Update(state with { Sums = state.Sums - run.Sums }, sum);
        var next = pooled.Update(state, sum);
        if (next.Find<Confounding>() is null)
            return next;
        var findings = Encoding.UTF8.GetString(next.Parts.Bytes.AsSpan());
        return (next with { Parts = StateParts.None })
            .With(state.Find<FixedHospitals>()!)
            .With(new PooledRun(state.Sums + 1, findings));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<PooledRun>() is not { } run)
            return pooled.Finish(state, result);
        var before = state with { Parts = StateParts.Parse(Encoding.UTF8.GetBytes(run.Findings)) };
        var terms = before.Find<Confounding>()!.Terms;
        var names = TruncatedList.Quote(terms);
        result = within.Finish(state, result.MarkWithinHospitals())
            .Explain($"Patients were compared only within their hospital, because the hospitals differ in {names}, and "
                + "pooling them would have distorted the estimates. The job decided this from the data.")
            .Warn(RegressionFaults.HospitalConfounds, $"The hospitals differ in {names}, and pooling them would "
                + "distort the estimates. This result therefore compares patients only within their hospital. If "
                + "patients of different hospitals are comparable, write hospitals-alike = true.", terms);
        return AddPooled(before, result);
    }

    /// <param name="Findings">As <see cref="StateParts.Bytes"/> has them.</param>
    [StatePart("pooled-run")]
    private sealed record PooledRun(int Sums, string Findings);
}
