using System.Runtime.CompilerServices;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Tables.Designs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Trainers;

/// <summary>What a network must compute for a private query.</summary>
internal sealed record NetworkCall(NetworkPass Pass, Func<float[]> ReadWeights);

/// <summary>A differentially private query over the rows of a model.</summary>
internal sealed record ModelQuestion(TrainingPlan Job, int Length, Func<IPatientQuery> CreateQuery)
    : PrivateQuestion(DeclareColumns(Job), Length, CreateQuery)
{
    private static readonly ConditionalWeakTable<TrainingPlan, QueryColumns> ColumnsCache = [];

    /// <summary>The final built-in model, if the question evaluates it.</summary>
    public GlobalModel? EvaluatedModel { get; init; }

    /// <summary>Null unless the query reads the outputs of a network.</summary>
    public NetworkCall? Call { get; init; }

    /// <summary>Creates the query that evaluates these weights.</summary>
    public static ModelQuestion CreateEvaluation(TrainingPlan job, GlobalModel weights, NoisyTest test)
    {
        var question = CreateForPredictions(job, weights, test.Length, test.CreateQuery);
        return question.Call is null ? question with { EvaluatedModel = weights } : question;
    }

    /// <summary>Asks a query that reads the predictions of these weights.</summary>
    public static ModelQuestion CreateForPredictions(
        TrainingPlan job, GlobalModel weights, int length, Func<IRowPredictor, IPatientQuery> createQuery)
    {
        if (!job.Model.IsNetwork)
            return new ModelQuestion(job, length, () => createQuery(new RowModel(job.Model, job.ReadWeights(weights))));
        var outputs = job.Model.Network?.Mask is { } mask ? PrivateOutputs.CountScores(mask) : job.Model.Layout.Outputs;
        return new ModelQuestion(job, length, () => PredictionQuery.Create(createQuery, outputs))
        {
            Call = new NetworkCall(NetworkPass.Prediction, () => job.ReadNetworkWeights(weights)),
        };
    }

    /// <summary>Asks for each patient's <see cref="GradientAndLoss"/> in a network.</summary>
    /// <param name="clip">The clipping norm of a gradient.</param>
    /// <param name="unit">The norm to which a gradient at the clipping norm is scaled in the sum.</param>
    public static ModelQuestion CreateNetworkStep(TrainingPlan job, Func<float[]> weights, double clip, double unit)
    {
        var query = new GradientAndLoss(clip, unit, GradientAndLoss.ChooseMaxLoss(job.Model));
        return new ModelQuestion(job, job.StepLength, () => query) { Call = new(NetworkPass.Gradient, weights) };
    }

    /// <summary>The scaled terms, the target and the subgroups.</summary>
    public static QueryColumns DeclareColumns(TrainingPlan job) => ColumnsCache.GetValue(job, _ =>
    {
        var model = job.Model;
        var design = model.Design;
        var operations = model.Layout.Length + (long)QueryColumns.OperationsOfFunction * model.Hidden.Sum();
        return new QueryColumns(job.Job)
        {
            Rules = [.. design.Matrix.Learnable.RowRules],
            MaxRows = job.OnlyEvaluates ? job.Privacy.RowsPerPatient : int.MaxValue,
            Design = design.Matrix.Design,
            Features = design.Features,
            Outcome = design.Target.ReadOutcome(),
            Values = job.Subgroups.BindPlaces(),
            // The runner has its own limit for a network.
            ModelOperations = model.IsNetwork ? 0 : operations,
        };
    });

    public override async ValueTask<Readiness> PrepareAsync(IJobData data)
    {
        var readiness = await data.Trainer.PrepareAsync(Job, default);
        return readiness.Fault is null ? data.Check(this) : readiness;
    }
}

/// <summary>Makes the sums of a training with differential privacy.</summary>
internal static class PrivateSteps
{
    extension(TrainingPlan job)
    {
        /// <summary>A question about the model's rows, with the imputation values that earlier sums have
        /// estimated. The rows of a linear probe are the inputs of its last layer.</summary>
        public ModelQuestion CreateQuestion(AnalysisState state, int length, Func<IPatientQuery> query) =>
            new(EstimatedFeatures.Complete(job, state).AsTableModel(), length, query);

        /// <summary>A question about the raw inputs that the model imputes, instead of its features.</summary>
        public ModelQuestion CreateQuestionAboutInputs(int length, Func<IPatientQuery> query)
        {
            var question = new ModelQuestion(job, length, query);
            var filled = job.Model.Design.Matrix.ImputedVariables.Select(input => input.Value);
            var columns = question.Columns with { Design = null, Features = [], Values = [.. filled] };
            return question with { Columns = columns };
        }

        /// <summary>A sum in which each patient's vector is clipped to the length 1.</summary>
        /// <param name="parts">Its share of the job's budget.</param>
        /// <param name="sets">Null for the patients who train.</param>
        public SumStep Ask(AnalysisState state, string name, int parts, IQuestion question, PatientSets? sets = null) =>
            job.Ask(state, name, job.Budget!.PlanNoise(parts, question.Length), question, sets);

        /// <summary>The same sum with this noise.</summary>
        public SumStep Ask(
            AnalysisState state, string name, StepNoise noise, IQuestion question, PatientSets? sets = null) =>
            new(name, job.Job, question, noise)
            {
                Model = EstimatedFeatures.Complete(job, state),
                Sets = sets ?? HeldOutTestDecision.ChooseTraining(job, state),
            };
    }
}
