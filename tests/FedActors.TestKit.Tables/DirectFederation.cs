using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.TestKit;

/// <summary>Runs an analysis of exact sums without actors, so that a test of its arithmetic takes no time.</summary>
public static class DirectFederation
{
    public static Task<(AnalysisState State, JobResult Result)> RunAsync(
        AnalysisRun run, params IReadOnlyList<IJobData> hospitals) => RunAsync(run, hospitals, watch: _ => { });

    /// <param name="watch">Gets each step.</param>
    public static async Task<(AnalysisState State, JobResult Result)> RunAsync(
        AnalysisRun run, IReadOnlyList<IJobData> hospitals, Action<Step> watch)
    {
        var cohort = hospitals.Select((_, number) => new HospitalId($"h{number:000}")).ToImmutableArray();
        var state = run.Start(GlobalModel.None);
        while (run.NextStep(state) is { } step)
        {
            watch(step);
            var question = ((SumStep)step).Question;
            var totals = new long[question.Length];
            foreach (var (hospital, name) in hospitals.Zip(cohort))
                await AddAsync(hospital, question.For(name), totals);
            var sum = new DecodedSum([0], cohort.Length, cohort.Length, Counts: [.. totals]);
            state = run.Update(run.PlanRound(state, cohort), sum);
        }
        return (state, run.Finish(state, rounds: [], members: []));
    }

    private static async Task AddAsync(IJobData hospital, IQuestion question, long[] totals)
    {
        if (hospital.CheckReadiness(question).Fault is { } fault)
            throw new FaultException(fault);
        var answer = new double[question.Length];
        await hospital.AnswerAsync(question, answer, CancellationToken.None);
        // A sum with the flag "too large" has no use for the other words.
        answer.AsSpan().Replace(MultiWordEncoding.Withheld, 0);
        Assert.That(answer.All(number => double.IsInteger(number) && number is >= 0 and <= SumStep.MaxNumber));
        for (var i = 0; i < totals.Length; i++)
            totals[i] += (long)answer[i];
    }
}
