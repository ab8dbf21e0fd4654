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

    public override string Summary => "Trains a model that predicts a target, and tests it on held-out patients.";

    public override int Revision => 4;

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
        if (before.Model.Kind == ModelKind.Torch && !job.Privacy.HasNoise && algorithm is FedAvgSettings plan)
            return plan.WithNetworkDefaults();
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

    private static IEnumerable<IAnalysis> ListParts(TrainingPlan job, int patientsPerCoefficient)
    {
        yield return new PublicationStage(job.Reached, (_, result) => result);
        var subgroups = job.Subgroups;
        yield return new PublicationStage(
            subgroups.Limits, (_, result) => subgroups.AddLabels(result).WithHeldOutShare(job.Evaluation.HeldOut));
        // Exact sums would reveal more than the epsilon of a job with differential privacy says.
        yield return job.HasNoise
            ? new AnalysisSequence(ListPartsWithNoise(job))
            : new AnalysisSequence(ListExactParts(job, patientsPerCoefficient));
    }

    private static IEnumerable<IAnalysis> ListPartsWithNoise(TrainingPlan job)
    {
        yield return new PublicationStage(
            new AnalysisLimits(0), (_, result) => CohortCountStage.AddFilter(job.Job, result).WithModel(job));
        yield return new HeldOutCountStage(job);
        yield return new NoisyCountStage(job);
        yield return job.IsDpAuto ? new AnalysisSequence(DpAutoTraining.ListParts(job)) : CreateRounds(job);
        yield return new MeanRiskCorrectionStage(job);
        if (!job.IsDpAuto && ModelTraits.Of(job.Model.Kind).HasHessian)
            yield return new TrainedRegression(job, _ => job);
        yield return new NoisyEvaluationStage(job).Compose();
    }

    private static IEnumerable<IAnalysis> ListExactParts(TrainingPlan job, int patientsPerCoefficient)
    {
        var inputs = new InputPreparationStage(job);
        yield return inputs.CreateAnalysis();
        // With its inputs and its target, the model of the result can be applied.
        yield return new PublicationStage(
            new AnalysisLimits(0), (state, result) => result.WithModel(inputs.GetCompletedJob(state)));
        if (job.Model.IsProbe)
            yield return new ProbeFitStage(job, inputs.GetCompletedJob);
        else if (!job.IsExactFit)
            yield return CreateRounds(job, inputs.GetCompletedJob);
        if (job.TrainsWithoutNoise || job.Model.IsProbe)
            yield return new PublicationStage(new AnalysisLimits(0),
                (_, result) => AnalysisLimits.WarnOfRows(ClientDrift.ExplainDifferences(result, job)));
        var tests = ListExactEvaluations(job, inputs.GetCompletedJob);
        if (ModelTraits.Of(job.Model.Kind).HasHessian)
        {
            var regression =
                new TrainedRegression(job, inputs.GetCompletedJob, job.IsExactFit ? patientsPerCoefficient : null);
            yield return regression;
            if (job.IsExactFit)
                tests = new AnalysisSequence(regression.ListChecks().Concat(tests)).Parts
                    .Select(test => new PostFitStage(regression, inputs.GetCompletedJob, test));
        }
        yield return new AnalysisSequence(tests);
    }

    private static IEnumerable<IAnalysis> ListExactEvaluations(
        TrainingPlan job, Func<AnalysisState, TrainingPlan> jobIn)
    {
        yield return new PatientTableStage(job, jobIn);

        var hasOwnMetrics = !job.Evaluation.Metrics.IsEmpty;
        // For a job with neither, ModelEvaluationStage says why nothing was tested.
        if (job.Model.Outcome != OutcomeKind.Nothing || !hasOwnMetrics)
            yield return new ModelEvaluationStage(job, jobIn).Compose();
        if (hasOwnMetrics)
            yield return new CustomMetricsStage(job, jobIn);
        yield return new ModelEvaluationStage(job, jobIn).ComposeSubgroups();
    }
}
