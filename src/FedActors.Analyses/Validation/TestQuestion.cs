using System.Runtime.CompilerServices;
using FedActors.Analyses.Tables;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Analyses.Validation;

/// <summary>A hospital applies the final model, and answers one of the two sums of a <see cref="ModelTest"/>.</summary>
/// <param name="UsesHeldOut">Whether only held-out patients count. Else no hospital has any.</param>
/// <param name="Histogram">The first sum; null while it is asked for.</param>
internal sealed record TestQuestion(
    JobPlan Plan, GlobalModel Weights, ModelTest Test, bool UsesHeldOut, double[]? Histogram) : ITableQuestion
{
    public const int PatientsAt = 0, FailuresAt = 1, TallyAt = 2;

    // A program may need a long time for its predictions. Both sums use the same ones.
    private static readonly ConditionalWeakTable<JobPatients, Predicted> Known = [];

    public int Length => TallyAt + CreateTally().Length;

    public Tally CreateTally() => Histogram is null ? Tally.Create(Test.HistogramLength, 0) : Test.CreateTally();

    public async ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        if ((UsesHeldOut ? patients.Test : patients.Train).Usable(Preparation.Of(Plan.Model)).Count == 0)
            return;
        if (!Known.TryGetValue(patients, out var known) || known.Plan != PlanHash.Of(Plan)
            || known.Weights != Weights.Hash)
        {
            known = new Predicted(PlanHash.Of(Plan), Weights.Hash, await PredictAsync(patients.Trainer, stop));
            Known.AddOrUpdate(patients, known);
        }
        if (known.Rows is not { } rows)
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
        tally.Write(answer.Span[TallyAt..]);
    }

    // Null if the model has diverged or its program fails. The job then ends with a warning, and keeps its model.
    private async ValueTask<Predictions?> PredictAsync(ITrainer trainer, CancellationToken stop)
    {
        try
        {
            if ((await trainer.PrepareAsync(Plan, stop)).Fault is not null)
                return null;
            var rows = await trainer.PredictAsync(Weights.As(Plan.Model.Layout).ParameterBytes(), stop);
            return Array.TrueForAll(rows.Answers.ToArray(), double.IsFinite) ? rows : null;
        }
        catch (FaultException)
        {
            return null;
        }
    }

    private sealed record Predicted(Digest Plan, Digest Weights, Predictions? Rows);
}
