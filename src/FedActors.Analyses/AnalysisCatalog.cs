using FedActors.Analyses.Checks;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses;

/// <summary>All analyses, by the names that jobs use.</summary>
public static class AnalysisCatalog
{
    /// <inheritdoc cref="AnalysisFactory"/>
    public static IAnalysis Create(JobPlan job)
    {
        // Each analysis without noise begins with the same two parts: CountCohort and CheckHospitals.
        if (job.HasOwnSettings)
            return new Sequence(ListOwnParts(job));
        var groups = new CountGroups(job);
        IAnalysis[] first =
            job.Privacy.Mode == PrivacyMode.Off ? [groups, new CheckHospitals(job, groups.Cohort)] : [groups];
        if (job.Analysis == JobPlan.Train)
            return new Sequence([.. first, .. ListTrainingParts(job, groups.PlanIn)]);
        return new Sequence([.. first, new DescribePatients(job, groups.PlanIn)]);
    }

    /// <exception cref="FaultException">The job names no known analysis.</exception>
    public static void CheckName(JobPlan job)
    {
        string[] names = [JobPlan.Train, JobPlan.Describe, RegressionJob.Name, SurvivalJob.Name, ValidationJob.Name];
        if (!names.Contains(job.Analysis))
            throw new FaultException(new Fault(InputFaults.UnknownName,
                $"'{PeerText.Safe(job.Analysis)}' is not a known analysis.", "job.analysis",
                $"Write one of: {string.Join(", ", names)}."));
    }

    private static IEnumerable<IAnalysis> ListOwnParts(JobPlan job)
    {
        CheckName(job);
        if (job.Privacy.Mode != PrivacyMode.Off)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"Differential privacy is not supported for the analysis {job.Analysis}: no proof covers its sums.",
                "job.privacy.mode", "Set mode = off. With noise, only train and describe can run."));
        if (job.Model.Kind != ModelKind.None && job.Analysis != ValidationJob.Name)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The analysis {job.Analysis} uses no finished model.", "job.model.from", "Set analysis = validate."));
        return job.Analysis switch
        {
            RegressionJob.Name => ListRegressionParts(new RegressionJob(job)),
            SurvivalJob.Name => new SurvivalJob(job).ListParts(),
            _ => new ValidationJob(job).ListParts(),
        };
    }

    private static IEnumerable<IAnalysis> ListRegressionParts(RegressionJob regression) =>
        regression.Settings.LeavesOneHospitalOut
            ? regression.ListParts().Concat(new LeaveOneHospitalOut(regression).ListParts())
            : regression.ListParts();

    private static IEnumerable<IAnalysis> ListTrainingParts(JobPlan job, Func<State, JobPlan> allowedIn)
    {
        var inputs = new PrepareInputs(job, allowedIn);
        yield return inputs;
        // With its inputs and its target, the model of the result can be applied.
        yield return new Publication(new Disclosure(0), (state, result) => result.WithModel(inputs.PlanIn(state)));
        if (job.IsExactFit)
            yield return new CountCoefficients(job.PatientsPerCoefficient, state => inputs.PlanIn(state).Model);
        else
            yield return new TrainingRounds(job, inputs.PlanIn) { Weights = DescribeWeights(job.Model) };
        if (job.TrainsWithoutNoise)
            yield return new Publication(new Disclosure(0), (_, result) => WarnOfRows(result));
        // With local layers, each hospital has other coefficients.
        if (ModelTraits.Of(job.Model.Kind).HasHessian && job.Training.LocalLayers.IsEmpty)
            yield return new TrainedRegression(job, inputs.PlanIn);
        // Exact sums would reveal more than the epsilon of a job with noise says.
        if (job is { Model.Kind: ModelKind.Cox, Privacy.Mode: PrivacyMode.Off })
            yield return new CoxBaseline(inputs.PlanIn);
        yield return job.Privacy.Mode == PrivacyMode.Off
            ? new Sequence(ListExactTests(job, inputs.PlanIn))
            : new EvaluateWithNoise(job, inputs.PlanIn);
    }

    // This warning comes before all others.
    private static JobResult WarnOfRows(JobResult result)
    {
        var warning = new JobResult.Warning(AnalysisFaults.ModelHoldsRows.Code(), $"{Disclosure.RowsWarning} It was "
            + "trained by gradient steps without noise. Give it only to people who may see the patients' data.");
        return result with { Warnings = result.Warnings.Insert(0, warning) };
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
        yield return new TabulatePatients(job, planIn);
        // For a job with neither, EvaluateModel says why nothing was tested.
        if (job.Model.Outcome != OutcomeKind.Nothing || !hasOwnMetrics)
            yield return new EvaluateModel(planIn);
        if (hasOwnMetrics)
            yield return new EvaluateOwnMetrics(planIn);
    }
}
