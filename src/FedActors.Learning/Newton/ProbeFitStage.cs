using System.Runtime.CompilerServices;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Statistics.Fits;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Newton;

/// <summary>Fits the last layer of a <see cref="LinearProbe"/> exactly, as if all rows were in one place. It is the fit
/// of a built-in regression, without the standard errors and tests that nobody needs for features.</summary>
/// <param name="getJob">The job with its inputs decided.</param>
internal sealed class ProbeFitStage(TrainingPlan plan, Func<AnalysisState, TrainingPlan> getJob) : IAnalysis
{
    // Each hospital tabulates its rows once, although the fit can take hundreds of rounds.
    private readonly ConditionalWeakTable<PatientRecords, PatientTable> _tables = [];

    public AnalysisLimits Limits => field ??= plan.DescribeLimits(Method.MaxSums) with
    {
        Sums = [FitQuestion.Sums],
        IsExact = true,
    };

    public MaxVectorLengths MaxVectorLengths => new()
    {
        AboutFit = MultiWordEncoding.GetLongLength(Method.PlanStep(new Fit(FitStage.Moments))!.Length),
        InTraining = MultiWordEncoding.GetLength(Method.Likelihood.GetSearchVectorLength()),
        WeightBytes = plan.Bytes,
    };

    public IJobModel Model => plan;

    // The layout and the unscaled target do not depend on the sums that decide the terms.
    private RegressionWeights Weights =>
        field ??= new(plan.Model.AsTableModel().Layout, plan.Model.AsTableModel().Design.Target);

    // The fit standardises the features itself. It needs no tripwire, because the job's access level is trusted.
    private FitMethod Method => field ??= new(Weights.Likelihood)
    {
        L2 = plan.Algorithm.Penalty,
        MaxIterations = plan.Algorithm.Rounds,
        ChecksForManipulation = false,
    };

    private ModelFitStage Fitting => field ??= new(plan.Context, "fit", Method.MaxSums, state =>
        new FitInput(Method, (patients, _) => new(Tabulate(getJob(state), patients))));

    public Step? NextStep(AnalysisState state)
    {
        var fit = Fitting.Read(state);
        if (fit.Stage == FitStage.Moments)
            return getJob(state).CreateSumStep("moments", Fitting.CreateQuestion(state)!) with { IsAboutFit = true };
        if (fit.Stage != FitStage.Search)
            return null;
        var step = getJob(state).CreateSumStep("fit", Fitting.CreateQuestion(state)!);
        return step with { Iteration = fit.Search!.Sums + 1, Model = getJob(state) };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var isSearching = Fitting.Read(state).Stage == FitStage.Search;
        state = Fitting.Update(state, sum);
        if (!isSearching)
            return state;
        var fit = Fitting.Read(state);
        var weights = Weights.ToWeights(Unscale(fit.Search!.Point, fit.Moments!), isPenalised: Method.L2 > 0);
        var unit = getJob(state).Model.Unit;
        return state with
        {
            Weights = GlobalModel.Of(weights, element: plan.Model.Element),
            Loss = fit.Search.MeanLoss / (unit * unit),
        };
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var search = Fitting.Read(state).Search!;
        var minimiser = Method.Objective.IsWide ? "L-BFGS" : "Newton's method";
        result = result.WithWeights(getJob(state), state.Weights).Explain(
            $"The layer was fitted by {minimiser} from {search.Sums} exact sums over all hospitals, with a ridge "
            + Invariant($"penalty of {Method.L2} on the standardised features. Every row has the same weight."));
        return search.Status switch
        {
            FitStatus.Unfinished => result.Warn(RegressionFaults.NotConverged,
                $"The fit did not converge in {search.Sums} rounds. Raise training.rounds or training.l2."),
            FitStatus.Separated => result.Warn(RegressionFaults.Separation,
                "The features predict some patients perfectly, so the model is overconfident. Raise training.l2."),
            _ => result,
        };
    }

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        TrainingDiagnostics.AddTo(result, getJob(state), rounds);

    // Each output has its intercept, and then one coefficient for each standardised column.
    private static double[] Unscale(double[] point, ColumnMoments moments)
    {
        double[] unscaled = [.. point];
        for (var index = 0; index < unscaled.Length; index++)
        {
            var column = index % moments.Scales.Length;
            if (column == 0)
                continue;
            unscaled[index] /= moments.Scales[column];
            unscaled[index - column] -= unscaled[index] * moments.Centres[column];
        }
        return unscaled;
    }

    private PatientTable Tabulate(TrainingPlan decided, JobPatients patients)
    {
        var design = decided.Model.AsTableModel().Design;
        return _tables.GetValue(patients.Train, records =>
            Weights.Tabulate(design.Tabulate(records.KeepUsable(design, onlyLearnable: true), "the hospital's query")));
    }
}
