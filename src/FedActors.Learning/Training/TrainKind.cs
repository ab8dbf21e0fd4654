using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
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
        if (outline.HasNoise)
            return new AnalysisSequence(ListPartsWithNoise(outline));
        return new TrainingRounds(outline, _ => outline);
    }

    protected override object ChooseDefaults(
        object? named, IReadOnlySet<string> givenKeys, TrainSettings before, JobSettings job)
    {
        var algorithm = (TrainingAlgorithm?)named
            ?? TrainingAlgorithm.ChooseDefault(before.Model, job.Privacy, givenKeys.Overlaps(["rounds", "epochs"]));
        return algorithm.WithDefaults(before.Model, job.Privacy);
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
        yield return plan.Algorithm.CreateTraining(plan, _ => plan);
        yield return new NoisyEvaluationStage(plan).Compose();
    }

    private static IEnumerable<IAnalysis> ListExactParts(TrainingPlan plan, int patientsPerCoefficient)
    {
        var inputs = new InputPreparationStage(plan, plan.Algorithm.IsExact ? patientsPerCoefficient : null);
        yield return inputs.CreateAnalysis();
        // With its inputs and its target, the model of the result can be applied.
        yield return new PublicationStage(
            new AnalysisLimits(0), (state, result) => result.WithModel(inputs.GetCompletedJob(state)));
        yield return plan.Algorithm.CreateTraining(plan, inputs.GetCompletedJob);
        if (plan.TrainsWithoutNoise || plan.Model.IsProbe)
            yield return new PublicationStage(new AnalysisLimits(0),
                (_, result) => AnalysisLimits.WarnOfRows(ClientDrift.ExplainDifferences(result, plan)));
        var tests = ListExactEvaluations(plan, inputs.GetCompletedJob);
        if (ModelTraits.Of(plan.Model.Kind).HasHessian)
            tests = TrainedRegression.ListStages(plan, inputs.GetCompletedJob, patientsPerCoefficient, tests);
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
