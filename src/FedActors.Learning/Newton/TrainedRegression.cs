using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.FormulaFits.Hospitals;
using FedActors.Statistics.Regression;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Newton;

/// <summary>Runs the fit and report of the analysis <c>regression</c> for a training job, and converts the coefficients
/// into weights. An exact fit runs every step. After gradient descent, only the final step runs, and measures the
/// distance to the optimum. See Fits/ExactFit.md.</summary>
internal sealed class TrainedRegression : IAnalysis
{
    // The sum at the estimates, and the same again if it finds patients with several rows.
    private const int SumsOfCheck = 2;

    private const string EntryTimesAdvice = "If the rows are periods of one follow-up, set target.start to the column "
        + "with their start times. If each row really begins at time 0, specify a column of zeros.";

    private readonly TrainingPlan _job;
    private readonly Func<AnalysisState, TrainingPlan> _getJob;
    private readonly ModelFitStage _fitting;

    /// <param name="getJob">The job with its inputs decided.</param>
    /// <param name="patientsPerCoefficient">For the <see cref="EventsPerVariableRule"/>; null if it does not
    /// apply.</param>
    public TrainedRegression(
        TrainingPlan plan, Func<AnalysisState, TrainingPlan> getJob, int? patientsPerCoefficient = null)
    {
        _job = plan;
        _getJob = getJob;
        var maxSums = SumsOfCheck;
        if (plan.Algorithm.IsExact)
            maxSums =
                (PlanMethod(plan.WithWidestDesign().Model) with { MaxIterations = plan.Algorithm.Rounds }).MaxSums;

        // Gradient steps have given their advice already.
        _fitting = new ModelFitStage(
            plan.Context, "fit", maxSums, state => GetFormula(state).CreateInput(IsExact && state.Sums == 0));
        Limits = DescribeLimits() with { PatientsPerCoefficient = patientsPerCoefficient };
    }

    public AnalysisLimits Limits { get; }

    public MaxVectorLengths MaxVectorLengths
    {
        get
        {
            if (!CanRequestSums)
                return default;
            var widest = _job.WithWidestDesign().Model;
            var methods = ListLongestMethods(widest).ToList();
            var search = methods.Max(method => method.Likelihood.GetSearchVectorLength());
            return new MaxVectorLengths
            {
                AboutFit = MultiWordEncoding.GetLongLength(methods.Max(method => method.GetMaxVectorLength())),
                InTraining = IsExact ? MultiWordEncoding.GetLength(search) : 0,
                WeightBytes = (long)widest.Layout.Length * widest.Element.Size(),
            };
        }
    }

    public IJobModel? Model => IsExact ? _job : null;

    private bool IsExact => _job.Algorithm.IsExact;
    private bool CanRequestSums => Limits.MaxRounds > 0;

    public AnalysisState Start(AnalysisState before)
    {
        if (!CanRequestSums)
            return before;
        if (!IsExact)
            return _fitting.WithFit(before, CreateFitFromWeights(before));
        if (Limits.PatientsPerCoefficient is { } min)
        {
            var patients = before.Find<PreparedInputs>()!.Patients;
            EventsPerVariableRule.Check(GetFormula(before).Method.Parameters, patients, min, "job.inputs");
        }
        return WithWeights(before, new double[_getJob(before).Model.Layout.Length]);
    }

    public Step? NextStep(AnalysisState state)
    {
        if (!CanRequestSums || _fitting.CreateQuestion(state) is not { } question)
            return null;
        var completedJob = _getJob(state);
        var fit = _fitting.Read(state);
        return fit.Stage switch
        {
            FitStage.Moments => completedJob.CreateSumStep("moments", question) with { IsAboutFit = true },
            FitStage.Search => completedJob.CreateSumStep("fit", question) with
            {
                Iteration = fit.Search!.Sums + 1,
                Model = completedJob,
            },
            _ => completedJob.CreateSumStep(state.Sums == 0 ? "check" : "errors", question) with { IsAboutFit = true },
        };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var isSearching = _fitting.Read(state).Stage == FitStage.Search;
        state = _fitting.Update(state, sum);
        if (!isSearching)
            return state;
        var fit = _fitting.Read(state);
        var formula = GetFormula(state);

        // The risks of such a model would be wrong, and a warning does not travel with its weights.
        if (fit.Counts is { Overlapping: > 0, Recurring: 0 } && formula.Model.Survival is { Start: null })
            throw new FaultException(new Fault(AnalysisFaults.EntryTimesMissing,
                "Patients have several rows, but the job specifies no entry time, so each row counts as at risk from "
                    + "time 0.",
                "job.target.start", EntryTimesAdvice));
        var weights = formula.Weights.ToWeights(fit.Search!.Point, isPenalised: formula.Method.L2 > 0);
        return WithWeights(state, weights) with { Loss = formula.Weights.ScaleLoss(fit.Search.MeanLoss) };
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var completedJob = _getJob(state);
        var formula = GetFormula(state);
        var fit = CanRequestSums ? _fitting.Read(state) : CreateFitFromWeights(state);
        if (IsExact)
            result = result.WithWeights(completedJob, state.Weights);
        result = result with { Methods = [.. result.Methods, .. DescribeFit(completedJob, formula, fit.Search!)] };

        var finished = new FinishedFit(formula.Design, new Estimates(formula.Method, fit), state, HasWeights: false);
        var report = new FormulaReport(formula.Model, finished, ListRemedies(fit.Search!))
        {
            HasSeveralRows = fit.Counts is { Overlapping: > 0 },
            RareGroups = state.Find<PreparedInputs>()?.RareGroup is { } name
                ? [new RareGroup([name], Classes: [], HasAllEvents: false)]
                : state.Find<PreparedInputs>()?.RareGroups ?? [],
        };
        result = report.AddTerms(result);
        if (!IsExact && finished.Estimates.HasStandardErrors && formula.Model.Survival is null)
            result = result.Explain("Training by gradient steps does not check whether the hospital is a confounder.");
        if (IsExact && fit.Final is not null)
            result = report.AddTests(result, testsTerms: true);
        return report.HideUnfounded(result);
    }

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        IsExact ? TrainingDiagnostics.AddTo(result, _getJob(state), rounds) : result;

    /// <summary>The regression of a job without differential privacy, and then the job's tests.</summary>
    public static IEnumerable<IAnalysis> ListStages(
        TrainingPlan plan, Func<AnalysisState, TrainingPlan> getJob, int patientsPerCoefficient,
        IEnumerable<IAnalysis> tests)
    {
        if (!plan.Algorithm.IsExact)
            return [new TrainedRegression(plan, getJob), .. tests];
        var regression = new TrainedRegression(plan, getJob, patientsPerCoefficient);
        var later = new AnalysisSequence(regression.ListChecks().Concat(tests)).Parts;
        return [regression, .. later.Select(test => new PostFitStage(regression, getJob, test))];
    }

    /// <summary>The checks of a regression that follow an exact fit, and a Cox model's baseline.</summary>
    internal IEnumerable<IAnalysis> ListChecks()
    {
        const string Advice = "fit the model with analysis = regression, and add strata(hospital) to its formula";
        yield return new InterceptCheckStage(_job.Context, ReadFit, () => Advice);
        if (_job.Times.IsEmpty)
            yield break;
        var baseline = new BaselineHazardStage(_job.Context, _job.Times, ReadCoxFit);
        yield return baseline;
        yield return new PublicationStage(new AnalysisLimits(0), (state, result) =>
        {
            var completedJob = _getJob(state);
            var finished = completedJob with { Model = completedJob.Model with { Baseline = baseline.Read(state) } };
            return result.WithModel(finished).WithWeights(finished, state.Weights);
        });

        CheckedFit ReadFit(AnalysisState state)
        {
            var formula = GetFormula(state);
            var coefficients = formula.Model.ListCoefficients(formula.Design);
            return new CheckedFit(_fitting.ReadInput(state)!, _fitting.Read(state), coefficients)
            {
                IsExposure = term => term.Name == formula.Model.Formula.Exposure,
            };
        }
    }

    /// <summary>Runs at a hospital, before a later sum applies the weights of the fit.</summary>
    /// <exception cref="ManipulatedFitException">The patients contradict the weights.</exception>
    internal void CheckForManipulation(AnalysisState state, JobPatients patients)
    {
        var formula = GetFormula(state);
        var fit = _fitting.Read(state);
        _ = formula.Method.Prepare(formula.Tabulate(patients), fit, fit.Search!.Point);
    }

    // A stand-in method with the same vector lengths as the real method, which is known only after the first sums.
    private static FitMethod PlanMethod(ModelPlan model) =>
        new(new RegressionWeights(model.Layout, model.Design.Target).Likelihood) { HasAutomaticErrors = true };

    // Lists the methods that determine the longest vector. A wide fit sends no Hessian, but would if enough inputs were
    // dropped. Reserving that space would make each round of a very wide fit hundreds of times as long, so a very wide
    // fit fails instead if it loses most of its inputs.
    private static IEnumerable<FitMethod> ListLongestMethods(ModelPlan widest)
    {
        const int Max = Derivatives.MaxForHessian;
        var method = PlanMethod(widest);
        yield return method;
        if (method.Parameters <= Max || method.Parameters > 4 * Max)
            yield break;
        var narrow = method.Likelihood with { Columns = Max };
        if (narrow is MultinomialLikelihood classes)
            narrow = classes with { Classes = [0, 1] };
        yield return method with { Likelihood = narrow };
    }

    private CoxFit ReadCoxFit(AnalysisState state)
    {
        var completedJob = _getJob(state);
        var weights = completedJob.ReadWeights(state.Weights);
        return new CoxFit(_fitting.ReadInput(state)!, _fitting.Read(state), weights, Centre: 0)
        {
            CentreOfRows = completedJob.Model.Design.PredictAtCentres(weights),
        };
    }

    private TrainedFormula GetFormula(AnalysisState state) => TrainedFormula.GetOrCreate(_getJob(state));

    private AnalysisLimits DescribeLimits()
    {
        // Epsilon does not cover exact sums.
        if (_job.HasNoise)
            return new AnalysisLimits(MaxRounds: 0);
        var fit = _fitting.Limits;
        if (!IsExact)
            return fit with { IsExact = false };
        return _job.DescribeLimits(fit.MaxRounds) with { Sums = fit.Sums, IsExact = true };
    }

    private Fit CreateFitFromWeights(AnalysisState state)
    {
        var formula = GetFormula(state);
        var point = formula.Weights.ToFitParameters([.. state.Weights.As(_getJob(state).Model.Layout).Parameters]);
        var (centres, scales) = formula.Method.Scaled!;
        return new Fit(FitStage.Errors)
        {
            Moments = new ColumnMoments(centres, scales, MeanWeight: 1, NullMean: double.NaN),
            Search = MinimiserState.Begin(point) with { Status = FitStatus.Given },
        };
    }

    private AnalysisState WithWeights(AnalysisState state, double[] weights) =>
        state with { Weights = GlobalModel.Of(weights, element: _getJob(state).Model.Element) };

    private FitRemedies ListRemedies(MinimiserState search) => new(
        Separation: "Leave the input out, merge rare values, or set training.l2 above 0.",
        Unfinished: search.Sums >= _job.Algorithm.Rounds
            ? "Raise training.rounds."
            : "Look for separation and for extreme values of the inputs, or raise training.l2.",
        EntryTimes: EntryTimesAdvice,
        PenaltyKey: "training.l2");

    private IEnumerable<string> DescribeFit(
        TrainingPlan completedJob, TrainedFormula formula, MinimiserState minimiserState)
    {
        var minimiser = formula.Method.Objective.IsWide ? "L-BFGS" : "Newton's method";
        if (IsExact)
            yield return $"The model was fitted by {minimiser} with step halving, "
                + $"from {minimiserState.Sums} exact sums over "
                + "all hospitals. Every row has the same weight.";
        else
            yield return $"The model was trained with {_job.Algorithm.Name}.";
        if (completedJob.Privacy is { DerivesClip: true, HasNoise: true })
            yield return "A patient with several rows has the same weight as a patient with one row.";
        foreach (var sentence in formula.Model.Spec.Describe(formula.Design))
            yield return sentence;
        if (completedJob.Evaluation.HeldOut > 0)
            yield return "Held-out patients were excluded from the fit. To fit all patients, set "
                + "evaluation.held-out = 0.";
    }
}
