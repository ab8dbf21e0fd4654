using Akka.Actor;
using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation;

/// <summary>Evaluates a model on held-out patients, which only a simulation may see. Parent: the run. Children:
/// none.</summary>
public sealed class ModelEvaluator : ReceiveActor
{
    public ModelEvaluator(PatientTable patients)
    {
        Receive<JobProtocol.EvaluateModel>(message =>
        {
            var model = ModelCatalog.Create(message.Plan.Model);
            Metrics? metrics = null;
            try
            {
                metrics = ModelEvaluation.Of(model.Predict(message.Parameters.AsSpan(), patients));
            }
            catch (FaultException)
            {
                // The model has diverged. The coordinator reports the round.
            }
            Sender.Tell(new JobProtocol.ModelEvaluated(message.Id, metrics));
        });
    }

    public static Props Props(PatientTable patients) =>
        Akka.Actor.Props.Create<ModelEvaluator>(patients).WithDispatcher("fedactors.training-dispatcher");
}
