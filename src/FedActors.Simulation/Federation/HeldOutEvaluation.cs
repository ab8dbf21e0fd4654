using System.Text.Json;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Federation;

/// <summary>Tests the models of a training on held-out patients, which only a simulation may see. The metrics become a
/// figure of the round. So the job's history keeps them, and a resumed run still has them.</summary>
/// <param name="prepare">Gives the patients as inputs of a model.</param>
internal sealed class HeldOutEvaluation(IAnalysis inner, Func<ShortForm, PatientTable> prepare)
    : ForwardingAnalysis(inner)
{
    private const string Key = "heldOut";

    /// <summary>The metrics of the model after this round; null if that model was not tested.</summary>
    public static Metrics? FindMetrics(RoundRecord round) => round.FindFigure(Key) is { } figure
        ? JsonSerializer.Deserialize<Metrics>(figure.Details, MetricsJson.Compact)
        : null;

    public override State Update(State state, OpenSum sum)
    {
        var next = base.Update(state, sum);
        if (NextStep(state) is not { Iteration: > 0, Model: TrainingJob training } step)
            return next;
        var isDue = step.Iteration % training.Evaluation.Every == 0 || step.Iteration == training.LastRound;
        if (!isDue)
            return next;
        var metrics = Evaluate(training.Model, next.Weights);
        return next with { Figures = next.Figures.Add(metrics.ToFigure(training.Metric) with { Key = Key }) };
    }

    private Metrics Evaluate(ModelPlan model, GlobalModel weights)
    {
        try
        {
            var parameters = weights.As(model.Layout).Parameters;
            return Evaluator.Score(ModelCatalog.Create(model).Predict(parameters, prepare(model.Form)));
        }
        catch (FaultException)
        {
            throw new FaultException(
                Divergence.Fault("Training diverged. The next model's predictions are not finite."));
        }
    }
}
