using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Cryptography;
using FedActors.Statistics.Evaluation.TimeToEvent;

namespace FedActors.Learning.Rounds;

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

        /// <summary>For a test of a finished training: that job's <see cref="JobResult.ModelSha256"/>. Otherwise null.
        /// </summary>
        public string? EvaluatedModelHash => result.Find<string>("testedModel");

        /// <summary>The model that the job has trained; null if it has none.</summary>
        public ModelMetadata? ModelMetadata => result.Model is { } model ? ModelJson.Read(model).ToMetadata() : null;

        /// <summary>The last time until which a model of survival predicts risks; null for other results.</summary>
        public double? Horizon => BaselineHazard.Read(result.Model?["baseline"])?.Times[^1];

        /// <summary>The hospitals that trained, if others have counted the patients; otherwise null. A hospital can
        /// miss the count, or most steps of the training.</summary>
        public ImmutableArray<string>? FindTrainingHospitals()
        {
            if (result.Find<string[]>("participants") is { } participants)
                return [.. participants];
            var training = result.Steps.FirstOrDefault(step => step.Name == TrainingStep.StepName)?.Hospitals;
            return training is { } trainingHospitals && !trainingHospitals.SequenceEqual(result.Steps[0].Hospitals)
                ? trainingHospitals
                : null;
        }

        public int CountTrainingHospitals() => result.FindTrainingHospitals()?.Length ?? result.CountHospitals();

        /// <summary>Names the hospitals that count as participants, if some have missed most training rounds.</summary>
        public JobResult WithParticipants(ImmutableArray<string> hospitals)
        {
            var count = Math.Min(result.CountHospitals(), hospitals.Length);
            var patients = (result.Patients ?? PatientCounts.Unknown) with { Hospitals = count };
            return result.With("participants", hospitals) with { Patients = patients };
        }

        public JobResult WithTraining(TrainingSummary training) =>
            result.With("training", training);

        public JobResult WithEvaluatedModelHash(Digest model) =>
            result.With("testedModel", $"{model}");

        public JobResult WithKeptRound(int round) => result.With("keptRound", round);

        /// <summary>The result of a job that trains this model.</summary>
        /// <param name="decided">With its inputs decided.</param>
        public JobResult WithModel(TrainingPlan decided) => result with { Model = decided.Describe() };
    }
}
