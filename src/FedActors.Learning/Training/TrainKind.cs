using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.DpAuto;
using FedActors.Learning.DpSgd;
using FedActors.Learning.Evaluation;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>The analysis <c>train</c>: count, check, prepare, train, test.</summary>
public sealed class TrainKind : AnalysisKind<TrainSettings>
{
    public const string Key = JobSettings.DefaultAnalysis;

    public override string Name => Key;

    public override string Summary => "Trains a model that predicts a target and evaluates it on held-out patients.";

    public override int Revision => 5;

    public override bool TrainsWeights => true;

    protected override bool AllowsNoise => true;

    /// <inheritdoc cref="TrainingBinder.Bind"/>
    public static TrainingPlan Bind(JobContext job) => Bind(new TrainKind().ReadSettings(job), job);

    /// <inheritdoc cref="TrainingBinder.Bind"/>
    public static TrainingPlan Bind(TrainSettings settings, JobContext job) => TrainingBinder.Bind(settings, job);

    public override IAnalysis Outline(JobContext job)
    {
        var outline = TrainingBinder.BindWithoutDictionary(ReadSettings(job), job);
        return outline.HasNoise ? new AnalysisSequence(ListPartsWithNoise(outline)) : CreateRounds(outline);
    }

    /// <summary>Chooses the training loop of a plan. No later code needs to ask which one applies.</summary>
    /// <param name="resolvePlan">Completes the plan from earlier steps; null if its features are already fixed.</param>
    internal static TrainingRounds CreateRounds(
        TrainingPlan plan, Func<AnalysisState, TrainingPlan>? resolvePlan = null)
    {
        resolvePlan ??= _ => plan;
        if (plan.HasNoise)
            return new DpSgdRounds(plan, resolvePlan);
        if (plan.Model.IsScript)
            return new ScriptRounds(plan, resolvePlan);
        return new TrainingRounds(plan, resolvePlan);
    }

    protected override object ChooseDefaults(
        object? named, IReadOnlySet<string> givenKeys, TrainSettings before, JobSettings job)
    {
        var algorithm = (TrainingAlgorithm?)named
            ?? TrainingAlgorithm.ChooseDefault(before.Model, job.Privacy, givenKeys.Overlaps(["rounds", "epochs"]));
        if (before.Model.Kind == ModelKind.Torch && !job.Privacy.HasNoise && algorithm is FedAvgSettings settings)
            return settings.WithNetworkDefaults();
        if (before.Model.Network?.Probe is { } probe && algorithm is NewtonSettings)
            return new NewtonSettings { L2 = probe.ChoosePenalty() };
        return algorithm.WithDefaults(job.Privacy.Mode);
    }

    protected override JobContext AddDefaults(TrainSettings settings, JobContext job, Func<string, bool> isGiven) =>
        TrainDefaults.Add(settings, job, isGiven);

    protected override IEnumerable<UnusedSetting> ListIdleSettings(TrainSettings settings, JobContext job) =>
        TrainDefaults.ListIdle(settings, job);

    protected override IAnalysis Create(TrainSettings settings, JobContext job) =>
        new AnalysisSequence(ListParts(Bind(settings, job), settings.PatientsPerCoefficient));

    private static IEnumerable<IAnalysis> ListParts(TrainingPlan plan, int patientsPerCoefficient)
    {
        yield return new PublicationStage(plan.AccessedData, (_, result) => result);
        var subgroups = plan.Subgroups;
        yield return new PublicationStage(
            subgroups.Limits, (_, result) => subgroups.AddLabels(result).WithHeldOutShare(plan.Evaluation.HeldOut));
        // Exact sums would reveal more than the epsilon of a job with differential privacy says.
        yield return plan.HasNoise
            ? new AnalysisSequence(ListPartsWithNoise(plan))
            : new AnalysisSequence(ListExactParts(plan, patientsPerCoefficient));
    }

    private static IEnumerable<IAnalysis> ListPartsWithNoise(TrainingPlan plan)
    {
        yield return new PublicationStage(
            new AnalysisLimits(0), (_, result) => CohortCountStage.AddFilter(plan.Context, result).WithModel(plan));
        yield return new HeldOutCountStage(plan);
        yield return new NoisyCountStage(plan);
        yield return plan.IsDpAuto ? new AnalysisSequence(DpAutoTraining.ListParts(plan)) : CreateRounds(plan);
        yield return new MeanRiskCorrectionStage(plan);
        if (!plan.IsDpAuto && ModelTraits.Of(plan.Model.Kind).HasHessian)
            yield return new TrainedRegression(plan, _ => plan);
        yield return new NoisyEvaluationStage(plan).Compose();
    }

    private static IEnumerable<IAnalysis> ListExactParts(TrainingPlan plan, int patientsPerCoefficient)
    {
        var inputs = new InputPreparationStage(plan);
        yield return inputs.CreateAnalysis();
        // With its inputs and its target, the model of the result can be applied.
        yield return new PublicationStage(
            new AnalysisLimits(0), (state, result) => result.WithModel(inputs.GetCompletedJob(state)));
        if (plan.Model.IsProbe)
            yield return new ProbeFitStage(plan, inputs.GetCompletedJob);
        else if (!plan.IsExactFit)
            yield return CreateRounds(plan, inputs.GetCompletedJob);
        if (plan.TrainsWithoutNoise || plan.Model.IsProbe)
            yield return new PublicationStage(new AnalysisLimits(0),
                (_, result) => AnalysisLimits.WarnOfRows(ClientDrift.ExplainDifferences(result, plan)));
        var tests = ListExactEvaluations(plan, inputs.GetCompletedJob);
        if (ModelTraits.Of(plan.Model.Kind).HasHessian)
        {
            var regression =
                new TrainedRegression(plan, inputs.GetCompletedJob, plan.IsExactFit ? patientsPerCoefficient : null);
            yield return regression;
            if (plan.IsExactFit)
                tests = new AnalysisSequence(regression.ListChecks().Concat(tests)).Parts
                    .Select(test => new PostFitStage(regression, inputs.GetCompletedJob, test));
        }
        yield return new AnalysisSequence(tests);
    }

    private static IEnumerable<IAnalysis> ListExactEvaluations(
        TrainingPlan plan, Func<AnalysisState, TrainingPlan> jobIn)
    {
        yield return new PatientTableStage(plan, jobIn);

        var hasOwnMetrics = !plan.Evaluation.Metrics.IsEmpty;
        // For a job with neither, ModelEvaluationStage says why nothing was tested.
        if (plan.Model.Outcome != OutcomeKind.Nothing || !hasOwnMetrics)
            yield return new ModelEvaluationStage(plan, jobIn).Compose();
        if (hasOwnMetrics)
            yield return new CustomMetricsStage(plan, jobIn);
        yield return new ModelEvaluationStage(plan, jobIn).ComposeSubgroups();
    }
}
