using FedActors.Analyses.Describe;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Training;
using FedActors.Analyses.Validation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Analyses;

/// <summary>All analyses, by the names that jobs use.</summary>
public static class AnalysisCatalog
{
    /// <inheritdoc cref="AnalysisFactory"/>
    public static IAnalysis Create(JobPlan job)
    {
        // No analysis can skip the count of its groups.
        var groups = new CountGroups(job);
        return new Sequence(groups, CreateNamed(job, groups.PlanIn));
    }

    private static Sequence CreateNamed(JobPlan job, Func<State, JobPlan> allowedIn) => job.Analysis switch
    {
        JobPlan.Train => new Sequence(ListTrainingParts(job, allowedIn)),
        DescribePatients.Name => new Sequence(new DescribePatients(job, allowedIn)),
        _ => throw new FaultException(new Fault(FaultNumber.UnknownName,
            $"'{PeerText.Safe(job.Analysis)}' is not a known analysis.", "job.analysis", "Write train or describe.")),
    };

    private static IEnumerable<IAnalysis> ListTrainingParts(JobPlan job, Func<State, JobPlan> allowedIn)
    {
        var inputs = new PrepareInputs(job, allowedIn);
        yield return inputs;
        yield return new DescribeModel(inputs.PlanIn);
        if (job.IsExactFit)
            yield return new ExactFit(job, inputs.PlanIn);
        else
            yield return new TrainingRounds(job, inputs.PlanIn) { Weights = DescribeWeights(job.Model) };
        // With local layers, each hospital has other coefficients.
        if (ModelTraits.Of(job.Model.Kind).HasHessian && job.Training.LocalLayers.IsEmpty)
            yield return new EstimateTerms(job, inputs.PlanIn);
        // Exact sums would reveal more than the epsilon of a job with noise says.
        if (job is { Model.Kind: ModelKind.Cox, Privacy.Mode: PrivacyMode.Off })
            yield return new CoxBaseline(inputs.PlanIn);
        yield return job.Privacy.Mode == PrivacyMode.Off
            ? new Sequence(ListExactTests(job, inputs.PlanIn))
            : new EvaluateWithNoise(job, inputs.PlanIn);
    }

    // Sums decide which inputs an open model has. Each of its columns may get an input that marks missing values.
    private static string DescribeWeights(ModelPlan model)
    {
        if (model.IsDecided)
            return FormattableString.Invariant($"the model's {model.Layout.Length:#,0} weights");
        var (inputs, target) = Preparation.Of(model);
        var widest = new Preparation([.. inputs.Select(input => input with { MarksMissing = true })], target);
        var most = UpdateLimits.WeightsOf(widest.In(model));
        return FormattableString.Invariant($"the model's weights (at most {most:#,0})");
    }

    private static IEnumerable<IAnalysis> ListExactTests(JobPlan job, Func<State, JobPlan> planIn)
    {
        var hasOwnMetrics = !job.Evaluation.Metrics.IsEmpty;
        yield return new CountPatients(job, planIn);
        // For a job with neither, EvaluateModel says why nothing was tested.
        if (job.Model.Outcome != OutcomeKind.Nothing || !hasOwnMetrics)
            yield return new EvaluateModel(planIn);
        if (hasOwnMetrics)
            yield return new EvaluateOwnMetrics(planIn);
    }
}
