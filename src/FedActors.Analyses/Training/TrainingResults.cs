using FedActors.Analyses.Trainers;
using FedActors.Core.Results;

namespace FedActors.Analyses.Training;

/// <summary>The keys of <c>result.json</c> that only a training has.</summary>
public static class TrainingResults
{
    extension(JobResult result)
    {
        /// <summary>Null if no round has improved a model.</summary>
        public TrainingSummary? Training => result.Find<TrainingSummary>("training");

        /// <summary>The round of training with the best model, if the job keeps that one; 0 is the initial model.
        /// </summary>
        public int? KeptRound => result.Find<int?>("keptRound");

        public JobResult WithTraining(TrainingSummary training) => result.With("training", training);

        public JobResult WithKeptRound(int round) => result.With("keptRound", round);

        /// <summary>The result of a job that trains this model.</summary>
        /// <param name="decided">With its inputs decided.</param>
        public JobResult WithModel(TrainingJob decided) => result with { Model = decided.Describe() };
    }
}
