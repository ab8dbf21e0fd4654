using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>One Newton step is near a refit only if it is short. One sum counts the rows whose prediction it moves far.
/// </summary>
internal sealed class LongStepCountStage(RegressionJob regression) : IAnalysis
{
    // On the logit scale. The error of the step is up to half its square.
    private const double LongStep = 0.5;

    private const double HarmlessShare = 0.05;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
    {
        Sums = ["the count of rows whose prediction depends much on their own hospital"],
    };

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0 || state.Find<EvaluationSums>() is not { Failures: 0 })
            return null;
        var fit = regression.MainFit.Fitting.Read(state);
        var input = regression.MainFit.CreateInput(state);
        var question = TableQuestion.AskForReals(
            2, async (patients, cancellationToken) =>
                Count(input.Method, fit, await input.Read(patients, cancellationToken)));
        return new SumStep("evaluate", regression.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var totals = MultiWordEncoding.Read(sum.Totals.AsSpan())!;
        return state.With(new LongSteps(Share: totals[0] / totals[1]));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<LongSteps>() is not { Share: > HarmlessShare })
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "The model changes considerably when one of the "
            + "hospitals is left out, so the leave-one-hospital-out metrics can be far from those of a refit, in "
            + "either direction.");
    }

    private static double[] Count(FitMethod method, Fit fit, PatientTable rows)
    {
        var with = fit.Search!.Point;
        rows = method.Prepare(rows, fit, with);
        var without = LeaveOneHospitalOut.LeaveOut(method, fit, rows)!;
        var steps = Enumerable.Range(0, rows.Rows)
            .Select(row => rows.ComputeLinearPredictor(row, without) - rows.ComputeLinearPredictor(row, with));
        return [steps.Count(step => Math.Abs(step) > LongStep), rows.Rows];
    }

    [StatePart("long-steps")]
    private sealed record LongSteps(double Share);
}
