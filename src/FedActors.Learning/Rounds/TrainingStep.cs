using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>One round of federated learning: each hospital trains the global model on its own patients, and contributes
/// its model update to a secure sum. A subclass computes that update, with or without differential privacy.</summary>
internal abstract record TrainingStep : Step
{
    public const string StepName = "train";

    /// <param name="plan">The plan, with its features fixed.</param>
    /// <param name="round">The training round, from 1.</param>
    /// <param name="weights">The global model, as stored in the job's state.</param>
    protected TrainingStep(TrainingPlan plan, int round, GlobalModel weights) : base(StepName)
    {
        Plan = plan;
        Weights = weights.As(plan.Model.Layout);
        Iteration = round;
        PlannedIterations = plan.Rounds;
        Model = plan;
        Noise = plan.Noise;
        Patients = plan.PersonCount;
        WeightCap = plan.WeightCap;
        FullWeight = plan.Patients;
    }

    public TrainingPlan Plan { get; }

    /// <summary>The model that the round starts from, with the state of its optimiser.</summary>
    public GlobalModel Weights { get; }

    /// <inheritdoc cref="ScriptHistory.TypicalWeight"/>
    public int? TypicalWeight { get; init; }

    public override int Length => Noise?.Dimension ?? Layout.Length;

    protected ModelLayout Layout => Plan.Model.Layout;

    public override FixedPointEncoding ChooseEncoding(int hospitals) =>
        TrainingEncoding.Choose(Plan, hospitals, TypicalWeight);

    public override Fault? FindFault()
    {
        // The L2 penalty is divided by this number.
        if (Plan.Patients == 0 && !Plan.Model.IsScript)
            return new Fault(JobFaults.JobNotForFederation, "The job has no patient count.", "job.patients",
                "Set job.patients, or set nominal-patients in each hospital's policy.");
        if (!Weights.IsBounded)
            return new Fault(TrainingFaults.ModelOutOfBounds,
                Invariant(
                    $"The offered model has weights beyond {ModelBound.Weight:0}, or weights that are not finite."), "",
                "Check the weights that the job starts from.");
        return null;
    }

    public override ImmutableArray<string> ListOutOfRangeTensors(DecodedSum sum) =>
        Layout.ListTensorNames(sum.OutOfRangeTensors);
}
