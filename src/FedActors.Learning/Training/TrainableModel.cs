using System.Collections.Immutable;
using FedActors.Core.Noise;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Training;

/// <summary>The model of a job that trains, for somebody who has all patients in one place. A simulation uses it to
/// prepare their inputs, and to evaluate the model on held-out patients.</summary>
public sealed class TrainableModel(TrainingPlan plan)
{
    private const double DefaultThreshold = 0.5;

    public TrainingPlan Plan => plan;

    /// <summary>The model as a hospital's trainer gets it.</summary>
    public ITableModel Weights => plan;

    public ModelMetadata Metadata { get; } = plan.Metadata;

    public TrainingSchedule Schedule => new(plan.Algorithm.Name, plan.Rounds, plan.Algorithm.OpenEnd);

    /// <inheritdoc cref="TrainingPlan.Patients"/>
    public long Patients => plan.Patients;

    /// <inheritdoc cref="TrainingPlan.Noise"/>
    public StepNoise? Noise => plan.Noise;

    /// <summary>The most patients that a hospital's update counts for; null if the algorithm has no such cap.</summary>
    public int? WeightCap => plan.Algorithm.AveragesUpdates ? plan.WeightCap : null;

    /// <summary>Whether patients who do not train can change the weights: they choose the round, or a script may
    /// use them.</summary>
    public bool NeedsOtherPatients => plan.Model.IsScript || plan.Evaluation.Selects;

    /// <summary>The last round of training, or the second one if the training may stop early.</summary>
    public int LateRound => plan.Evaluation.Patience > 0 ? Math.Min(2, plan.Rounds) : plan.Rounds;

    /// <summary>The times at which a Cox model predicts risks.</summary>
    public ImmutableArray<double> Times => plan.Times;

    /// <summary>The specificity at which a report gives the sensitivity.</summary>
    public double Specificity => plan.Evaluation.Specificity;

    /// <inheritdoc cref="TrainingPlan.Subgroups"/>
    public EvaluationSubgroups Subgroups => plan.Subgroups;

    /// <summary>Null unless the job trains these weights.</summary>
    public static TrainableModel? Find(IJobModel? model) =>
        model is TrainingPlan { OnlyEvaluates: false } plan ? new TrainableModel(plan) : null;

    /// <summary>The job without the settings that decide only where it ends, and how it is evaluated.</summary>
    public static JobContext WithoutStoppingSettings(JobContext job)
    {
        var settings = new TrainKind().ReadSettings(job);
        settings = settings with
        {
            Training = settings.Training with { Rounds = 0 },
            Times = [],
            Evaluation = settings.Evaluation with { Threshold = null, Specificity = 0 },
        };
        return job with { Settings = job.Settings.WithOwn(settings) };
    }

    /// <summary>The model with the inputs that the job's first sums will decide. The job has no noise.</summary>
    /// <param name="run">Adds the sums of an analysis, and returns its last state.</param>
    public TrainableModel DecideInputs(Func<IAnalysis, AnalysisState> run)
    {
        var inputs = new InputPreparationStage(plan);
        var state = run(new AnalysisSequence(inputs.CreateAnalysis(checksData: false)));
        return new TrainableModel(inputs.GetCompletedJob(state));
    }

    /// <summary>The same model with the inputs and the target that its finished job has decided.</summary>
    public TrainableModel WithDesign(ModelDesign decided) => new(plan.With(decided));

    /// <summary>The same model with its number of <see cref="Patients"/>.</summary>
    public TrainableModel WithPatients(long patients) => new(plan with { Patients = patients });

    /// <summary>The model with the features that <c>dp-auto</c> has found during its run. Null if those change no
    /// row of this table, or if the algorithm finds none. A linear probe becomes the regression on its features.
    /// </summary>
    public TrainableModel? WithEstimatedImputation(ModelDesign estimatedDesign, Table table)
    {
        if (plan.Model.IsProbe)
            return new TrainableModel(plan.With(estimatedDesign).AsTableModel());
        if (!plan.Algorithm.EstimatesInputs)
            return null;
        if (plan.Model.Network is { } network)
            return network.Terms.IsEmpty ? null : new TrainableModel(plan.With(estimatedDesign));
        var rows = Enumerable.Range(0, table.Rows);
        var imputesAny =
            estimatedDesign.Matrix.ImputedVariables.Any(
                input => rows.Select(input.Value.Bind(table)).Any(double.IsNaN));
        var scales = estimatedDesign.Features.Select(feature => feature.Scale);
        var isRescaled = !scales.SequenceEqual(plan.Model.Design.Features.Select(feature => feature.Scale));
        return imputesAny || isRescaled ? new TrainableModel(plan.With(estimatedDesign)) : null;
    }

    /// <summary>The probability from which a case counts as positive. NaN if each model has its own, the mean of
    /// its predictions.</summary>
    public double ChooseThreshold(FederatedData data)
    {
        if (plan.Evaluation.Threshold is { } configured)
            return configured;
        if (Metadata.Outcome != OutcomeKind.Binary)
            return DefaultThreshold;
        if (plan.Model.ThresholdFollowsRisks(configured: null))
            return double.NaN;

        // A job with differential privacy may not reveal the prevalence among its training patients.
        List<PatientTable> tables = plan.HasNoise
            ? [data.Test]
            : [.. data.Hospitals.Select(hospital => hospital.Train)];
        var prevalence = tables.Sum(table => (double)table.Positives) / tables.Sum(table => (double)table.Rows);
        return Metric.ChooseThreshold(prevalence);
    }

    /// <summary>Applies a built-in model, or the last layer of a linear probe to its features.</summary>
    public Predictions Predict(ReadOnlySpan<double> parameters, PatientTable patients) =>
        ModelCatalog.Create(plan.Model.AsTableModel()).Predict(parameters, patients);

    /// <summary>Whether the job evaluates the model that this round of training gives.</summary>
    public bool IsEvaluatedAfter(int round) => round % plan.Evaluation.Every == 0 || round == plan.Rounds;

    /// <summary>Evaluates the weights of a state, for the record of their round.</summary>
    /// <exception cref="FaultException">The predictions are not finite.</exception>
    public RoundFigure EvaluateRound(int round, GlobalModel weights, PatientTable patients)
    {
        try
        {
            var predictions = Predict(weights.As(Metadata.Layout).Parameters, patients);
            return Evaluator.Score(predictions).ToFigure(plan.Metric, round);
        }
        catch (FaultException)
        {
            throw new FaultException(
                DivergenceAdvice.CreateFault("Training diverged. The next model's predictions are not finite."));
        }
    }

    /// <summary>The metrics, tables and curves that the hospitals would publish for these predictions.</summary>
    public JobResult Evaluate(Predictions rows, double threshold) => plan.Evaluate(rows, threshold);

    /// <summary>The first sign that the training did not go well, with what to check; null if there is none.</summary>
    public Fault? FindWarning(IReadOnlyList<RoundRecord> rounds) =>
        ConvergenceCheck.ListWarnings(plan, rounds).FirstOrDefault();
}

/// <summary>How long a training takes.</summary>
/// <param name="Algorithm">The name in the job file.</param>
/// <param name="OpenEnd">Its length in words, if <paramref name="LastRound"/> is only a limit; otherwise null.</param>
public sealed record TrainingSchedule(string Algorithm, int LastRound, string? OpenEnd);
