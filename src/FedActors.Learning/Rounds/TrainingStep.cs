using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>One round of federated learning: each hospital trains the global model on its own patients, and contributes
/// its model update to a secure sum. <see cref="LocalUpdate"/> computes that update.</summary>
internal sealed record TrainingStep : Step
{
    /// <param name="job">The job, with its features fixed.</param>
    /// <param name="round">The round of training, from 1.</param>
    /// <param name="weights">The global model, as stored in the job's state.</param>
    public TrainingStep(TrainingPlan job, int round, GlobalModel weights) : base("train")
    {
        Job = job;
        Weights = weights.As(job.Model.Layout);
        Iteration = round;
        PlannedIterations = job.Rounds;
        Model = job;
        Noise = job.Noise;
        Patients = job.PersonCount;
        WeightCap = job.SecureAggregation.WeightCap;
        FullWeight = job.Patients;
    }

    public TrainingPlan Job { get; }

    /// <summary>The model that the round starts from, with the state of its optimiser.</summary>
    public GlobalModel Weights { get; }

    public override int Length => Noise?.Dimension ?? Job.Model.Layout.Length;

    public override FixedPointEncoding ChooseCode(int hospitals) => TrainingEncoding.Choose(Job, hospitals);

    public override Fault? FindFault()
    {
        // The L2 penalty is divided by this number.
        if (Job.Patients == 0 && !Job.Model.IsScript)
            return new Fault(JobFaults.JobNotForFederation, "The job has no number of patients.", "job.patients",
                "Give job.patients, or let each hospital's policy give nominal-patients.");
        if (!Weights.IsBounded)
            return new Fault(TrainingFaults.ModelOutOfBounds,
                Invariant(
                    $"The offered model has weights beyond {ModelBound.Weight:0}, or weights that are not finite."), "",
                "Check the weights that the job starts from.");
        return null;
    }

    public override ValueTask<Readiness> PrepareAsync(IJobData data)
    {
        if (Job.HasNoise)
            return CreateGradientQuestion(point: default).PrepareAsync(data);
        return ((ITrainingData)data).Trainer.PrepareAsync(Job, default);
    }

    /// <summary>For DP-SGD: the query for each patient's gradient at these weights.</summary>
    public IQuestion CreateGradientQuestion(ReadOnlyMemory<double> point)
    {
        if (Job.Model.IsNetwork)
            return ModelQuestion.CreateNetworkStep(Job, ToSingles, Job.Privacy.Clip, unit: Job.Privacy.Clip);
        // A derived clipping norm fits one row. Clipping the sum of a patient's rows to it would bias the predicted
        // risks downwards, so her rows are averaged.
        return new ModelQuestion(Job, Weights.Length,
            () => new GradientQuery(new RowModel(Job.Model, point.Span), AveragesRows: Job.Privacy.DerivesClip));

        float[] ToSingles()
        {
            var weights = new float[point.Length];
            TensorPrimitives.ConvertTruncating<double, float>(point.Span, weights);
            return weights;
        }
    }

    public override ValueTask<StepOutcome> AnswerAsync(
        StepInput input, Memory<byte> encoded, CancellationToken cancellationToken) =>
        new LocalUpdate(this, input).MakeUpdateAsync(encoded, cancellationToken);

    public override ImmutableArray<string> NameTensorsBeyond(DecodedSum sum) =>
        Job.Model.Layout.ListTensorNames(sum.TensorsBeyond);
}
