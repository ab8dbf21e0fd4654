using FedActors.Analyses.Tables;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;

namespace FedActors.Analyses.Validation;

/// <summary>A hospital applies the final model, and answers one of the two sums of a <see cref="ModelTest"/>.</summary>
/// <param name="UsesHeldOut">Whether only held-out patients count. Else no hospital has any.</param>
/// <param name="Histogram">The first sum; null while it is asked for.</param>
internal sealed record TestQuestion(
    JobPlan Plan, GlobalModel Weights, ModelTest Test, bool UsesHeldOut, double[]? Histogram) : ITableQuestion
{
    public const int PatientsAt = 0, FailuresAt = 1, OtherOutcomesAt = 2, TallyAt = 3;

    public int Length => TallyAt + CreateTally().Length;

    public Tally CreateTally() => Histogram is null ? Tally.Create(Test.HistogramLength, 0) : Test.CreateTally();

    public async ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        if ((UsesHeldOut ? patients.Test : patients.Train).Usable(Preparation.Of(Plan.Model)).Count == 0)
            return;
        if (await FinalPredictions.GetAsync(patients, Plan, Weights, stop) is not { } rows)
        {
            answer.Span[FailuresAt] = 1;
            return;
        }
        var tally = CreateTally();
        if (Histogram is null)
            Test.CountScores(rows, tally.Counts);
        else
            Test.Measure(rows, Histogram, tally);
        answer.Span[PatientsAt] = rows.PatientsOf(rows.Truth.Rows);
        answer.Span[OtherOutcomesAt] = rows.Match == OutcomeMatch.OtherValues ? 1 : 0;
        tally.Write(answer.Span[TallyAt..]);
    }
}
