using Akka.Actor;
using FedActors.Analyses.Trainers;
using FedActors.Analyses.Training;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Protocol.Messages;

namespace FedActors.TestKit;

/// <summary>Asks a hospital's training worker as its agent does.</summary>
public static class Training
{
    public static JobTrainer.Result Run(
        ActorSystem system, HospitalSite site, RoundProtocol.RoundOffered offer, GlobalModel model)
    {
        var worker = system.ActorOf(TrainingWorker.Props(site));
        return worker.Ask<JobTrainer.Result>(TaskFor(offer, model), Patience).Result;
    }

    public static JobTrainer.Train TaskFor(RoundProtocol.RoundOffered offer, GlobalModel model)
    {
        var run = AnalysisRun.Open(offer.Job, Plans.OnlyTraining);
        var first = run.PlanRound(run.Start(GlobalModel.None) with { Weights = model }, offer.Cohort);
        return new(offer, first with { Step = new TrainingStep((TrainingJob)run.Model!, offer.Id.Round, model) },
            default);
    }

    public static ITrainer FindTrainer(this HospitalSite site) => ((TrainerData)site.Data).Trainer;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
}
