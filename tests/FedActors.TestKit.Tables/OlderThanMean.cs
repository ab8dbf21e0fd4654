using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Settings;
using FedActors.Tables.Questions;

namespace FedActors.TestKit;

/// <summary>The keys of <c>analysis = older-than-mean</c>.</summary>
public sealed record OlderThanMeanSettings
{
    [Setting("A patient counts as older from this many years above the mean age.", Maximum = 100)]
    public double Margin { get; init; }
}

/// <summary>The share of patients who are at least as old as the mean. It needs two sums.</summary>
public sealed class OlderThanMean : AnalysisKind<OlderThanMeanSettings>
{
    public override string Name => "older-than-mean";

    public override string Summary => "The share of patients who are at least as old as the mean.";

    protected override IAnalysis Create(OlderThanMeanSettings settings, JobContext job) => new Sums(settings, job);

    private sealed class Sums(OlderThanMeanSettings settings, JobContext job) : IAnalysis
    {
        public AnalysisLimits Limits { get; } = new(MaxRounds: 2) { Columns = ["age"], IsExact = true };

        public Step? NextStep(AnalysisState state) => state.Sums switch
        {
            0 => new SumStep("mean", job, new AgesFrom(0)),
            1 => new SumStep("count", job, new AgesFrom(state.Find<Everybody>()!.MeanAge + settings.Margin)),
            _ => null,
        };

        public AnalysisState Update(AnalysisState state, DecryptedSum sum)
        {
            var patients = sum.Totals[0];
            if (state.Sums == 0)
                return state.With(new Everybody(patients, MeanAge: sum.Totals[1] / patients));
            return state.With(new Older(patients));
        }

        public JobResult Finish(AnalysisState state, JobResult result)
        {
            var share = state.Find<Older>()!.Patients / state.Find<Everybody>()!.Patients;
            return result.AddTerm(new("older", share, null, null, null, null));
        }
    }

    [StatePart("everybody")]
    private sealed record Everybody(double Patients, double MeanAge);

    [StatePart("older")]
    private sealed record Older(double Patients);

    // The hospital's half: how many patients have at least this age, and the sum of their whole years.
    private sealed record AgesFrom(double Min) : ITableQuestion
    {
        public int Length => 2;

        public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
        {
            var column = patients.Train.Table.Find("age")!;
            var ages = patients.Train.FirstRows.Select(column.Number).Where(age => age >= Min).ToList();
            answer.Span[0] = ages.Count;
            answer.Span[1] = ages.Sum(Math.Floor);
            return ValueTask.CompletedTask;
        }
    }
}
