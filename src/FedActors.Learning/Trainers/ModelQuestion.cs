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
internal sealed record ModelQuestion(TrainingPlan Plan, int Length, Func<IPatientQuery> CreateQuery)
    : PrivateQuestion(DeclareColumns(Plan), Length, CreateQuery)
{
    private static readonly ConditionalWeakTable<TrainingPlan, QueryColumns> ColumnsCache = [];

    /// <summary>The final built-in model, if the question evaluates it.</summary>
    public GlobalModel? EvaluatedModel { get; init; }

    /// <summary>Null unless the query reads the outputs of a network.</summary>
    public NetworkCall? Call { get; init; }

    /// <summary>Creates the query that evaluates these weights.</summary>
    public static ModelQuestion CreateEvaluation(TrainingPlan plan, GlobalModel weights, EvaluationRequest test)
    {
        var question = CreateForPredictions(plan, weights, test.Length, test.CreateQuery);
        return question.Call is null ? question with { EvaluatedModel = weights } : question;
    }

    /// <summary>Asks a query that reads the predictions of these weights.</summary>
    public static ModelQuestion CreateForPredictions(
        TrainingPlan plan, GlobalModel weights, int length, Func<IRowPredictor, IPatientQuery> createQuery)
    {
        if (!plan.Model.IsNetwork)
            return new ModelQuestion(plan, length, () =>
                createQuery(new RowModel(plan.Model, plan.ReadWeights(weights))));
        var outputs =
            plan.Model.Network?.Mask is { } mask ? PrivateOutputs.CountScores(mask) : plan.Model.Layout.Outputs;
        return new ModelQuestion(plan, length, () => PredictionQuery.Create(createQuery, outputs))
        {
            Call = new NetworkCall(NetworkPass.Prediction, () => plan.ReadNetworkWeights(weights)),
        };
    }

    /// <summary>Asks for each patient's <see cref="GradientAndLoss"/> in a network.</summary>
    /// <param name="clip">The clipping norm of a gradient.</param>
    /// <param name="unit">The norm to which a gradient at the clipping norm is scaled in the sum.</param>
    public static ModelQuestion CreateNetworkStep(TrainingPlan plan, Func<float[]> weights, double clip, double unit)
    {
        var query = new GradientAndLoss(clip, unit, GradientAndLoss.ChooseMaxLoss(plan.Model));
        return new ModelQuestion(plan, plan.StepLength, () => query) { Call = new(NetworkPass.Gradient, weights) };
    }

    /// <summary>The scaled terms, the target and the subgroups.</summary>
    public static QueryColumns DeclareColumns(TrainingPlan plan) => ColumnsCache.GetValue(plan, _ =>
    {
        var model = plan.Model;
        var design = model.Design;
        var operations = model.Layout.Length + (long)QueryColumns.OperationsOfFunction * model.Hidden.Sum();
        return new QueryColumns(plan.Context)
        {
            Rules = [.. design.Matrix.Learnable.RowRules],
            MaxRows = plan.OnlyEvaluates ? plan.Privacy.RowsPerPatient : int.MaxValue,
            Design = design.Matrix.Design,
            Features = design.Features,
            Outcome = design.Target.ReadOutcome(),
            Values = plan.Subgroups.BindLevelIndices(),
            // The runner has its own limit for a network.
            ModelOperations = model.IsNetwork ? 0 : operations,
        };
    });

    public override async ValueTask<Readiness> PrepareAsync(IJobData data)
    {
        var readiness = await data.Trainer.PrepareAsync(Plan, default);
        return readiness.Fault is null ? data.CheckReadiness(this) : readiness;
    }
}

/// <summary>Makes the sums of a training with differential privacy.</summary>
internal static class PrivateSteps
{
    extension(TrainingPlan plan)
    {
        /// <summary>A question about the model's rows, with the imputation values that earlier sums have
        /// estimated. The rows of a linear probe are the inputs of its last layer.</summary>
        public ModelQuestion CreateQuestion(AnalysisState state, int length, Func<IPatientQuery> query) =>
            new(EstimatedFeatures.Complete(plan, state).AsTableModel(), length, query);

        /// <summary>A question about the raw inputs that a row may lack, instead of its features.</summary>
        public ModelQuestion CreateQuestionAboutInputs(int length, Func<IPatientQuery> query)
        {
            var question = new ModelQuestion(plan, length, query);
            var filled = plan.Model.Design.Matrix.InputsThatMayBeMissing.Select(input => input.Value);
            var columns = question.Columns with { Design = null, Features = [], Values = [.. filled] };
            return question with { Columns = columns };
        }

        /// <summary>A sum in which each patient's vector is clipped to the length 1.</summary>
        /// <param name="parts">Its share of the job's budget.</param>
        /// <param name="sets">Null for the patients who train.</param>
        public SumStep Ask(AnalysisState state, string name, int parts, IQuestion question, PatientSets? sets = null) =>
            plan.Ask(state, name, plan.Budget!.PlanNoise(parts, question.Length), question, sets);

        /// <summary>The same sum with this noise.</summary>
        public SumStep Ask(
            AnalysisState state, string name, StepNoise noise, IQuestion question, PatientSets? sets = null) =>
            new(name, plan.Context, question, noise)
            {
                Model = EstimatedFeatures.Complete(plan, state),
                Sets = sets ?? HeldOutEvaluationDecision.ChooseTraining(plan, state),
            };
    }
}
