using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Settings;
using FedActors.Statistics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Node.Tests;

/// <summary>The keys of <c>analysis = mean-of-x</c>.</summary>
public sealed record MeanOfXSettings
{
    [Setting("The method that throws an exception.")]
    public string Breaks { get; init; } = "nothing";
}

/// <summary>A user's <see cref="SumAnalysis{TSettings}"/> of two rounds, whose code fails on request.</summary>
public sealed class MeanOfX : SumAnalysis<MeanOfXSettings>
{
    /// <summary>The message of each exception. It stands for a value that must not leave.</summary>
    public const string Secret = "a secret value";

    public override string Name => "mean-of-x";

    public override string Summary => "Finds the mean of x.";

    /// <summary>The text of a job file.</summary>
    public static string WriteJob(string name, string keys) =>
        $"job {{ name = {name}, analysis = mean-of-x, dataset = ward, {keys}\n{SmallFederation.Dictionary} }}";

    protected override SumPlan Plan(MeanOfXSettings settings)
    {
        BreakIn("plan", settings);
        return new SumPlan(["x"], Length: 2) { Rounds = 2, MaxNorm = Math.Sqrt(2) };
    }

    protected override IPatientQuery CreateQuery(MeanOfXSettings settings, ImmutableArray<double> state)
    {
        BreakIn(state.IsEmpty ? "first-query" : "second-query", settings);
        return new Query();
    }

    protected override ImmutableArray<double> Update(
        MeanOfXSettings settings, ImmutableArray<double> state, ImmutableArray<double> totals)
    {
        BreakIn("update", settings);
        return totals;
    }

    protected override JobResult Finish(MeanOfXSettings settings, ImmutableArray<double> state, JobResult result)
    {
        BreakIn("finish", settings);
        return result.Add(new ResultTable("mean", ["column", "mean"], [new(["x"], [10 * state[0] / state[1]])]));
    }

    private static void BreakIn(string method, MeanOfXSettings settings)
    {
        if (settings.Breaks == method)
            throw new InvalidOperationException(Secret);
    }

    private sealed record Query : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                vector[0] += row.Weight * row.Values[0] / 10;
                vector[1] += row.Weight;
            }
        }
    }
}
