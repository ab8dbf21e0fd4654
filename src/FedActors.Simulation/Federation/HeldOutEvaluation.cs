using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Training;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Federation;

/// <summary>Tests the models of a training on held-out patients, which only a simulation may see. The metrics become a
/// figure of the round. So the job's history keeps them, and a resumed run still has them.</summary>
/// <param name="prepare">Gives the patients as inputs of a model.</param>
internal sealed class HeldOutEvaluation(IAnalysis inner, Func<ModelDesign, PatientTable> prepare)
    : ForwardingAnalysis(inner)
{
    private const string Key = "heldOut";

    /// <summary>The metrics of the model after this round; null if that model was not tested.</summary>
    public static Metrics? FindMetrics(RoundRecord round) => round.FindFigure(Key) is { } figure
        ? JsonSerializer.Deserialize<Metrics>(figure.Details, MetricsJson.Compact)
        : null;

    public override AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var next = base.Update(state, sum);
        if (NextStep(state) is not { Iteration: > 0 } step || TrainableModel.Find(step.Model) is not { } model)
            return next;
        if (!model.IsEvaluatedAfter(step.Iteration))
            return next;
        var figure = model.EvaluateRound(step.Iteration, next.Weights, prepare(model.Metadata.Design));
        return next with { Figures = next.Figures.Add(figure with { Key = Key }) };
    }
}
