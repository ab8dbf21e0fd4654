using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Regression;

/// <summary>Follows the fit of a job that has not chosen its errors, and cannot have robust ones. It ends the job if
/// the data show that model-based errors are too small.</summary>
internal sealed class ModelErrorsCheck(RegressionJob job) : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: 0);

    public AnalysisState Start(AnalysisState before)
    {
        var estimates = job.MainFit.Estimate(before);
        if (!estimates.IsConverged)
            return before;
        if (estimates.Fit.Counts!.IsClustered)
            throw Refuse("Some patients have several rows, so the standard errors would be too small.");
        // Only a random intercept can estimate a term that varies within no hospital, so its warning must suffice.
        if (estimates.Method.IsMixed && estimates.Fit.Moments!.OfHospitals.Length > 0)
            return before;
        var spec = job.Plan.Model.Spec;
        var finished = new FinishedFit(job.MainFit.CreateDesign(before), estimates, before, job.HasWeights);
        if (spec.PrefersRobustErrors && spec.ListConcerns(finished).FirstOrDefault() is { } concern)
            throw Refuse(concern);
        return before;
    }

    public Step? NextStep(AnalysisState state) => null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state;

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private FaultException Refuse(string finding)
    {
        var change = job.Settings switch
        {
            { Firth: true } => "Remove firth",
            { Test: TestMethod.Lrt } => "Remove test",
            _ when job.Plan.Model.Formula.HasRandomIntercept => "Write strata(hospital) in place of (1 | hospital)",
            _ => "Write hospital as a term in place of strata(hospital)",
        };
        return SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "errors", finding,
            $"{change}, so that the errors can be robust. To accept model-based errors, write errors = model.");
    }
}
