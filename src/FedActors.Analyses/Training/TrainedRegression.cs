using FedActors.Analyses.Algorithms;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Trainers;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Training;

/// <summary>
/// Runs the fit of the analysis <c>regression</c> on the prepared table of a training, and publishes the coefficients.
/// An exact fit takes all its steps. After gradient steps, only its last step runs, and tells how far the best fit is.
/// See Fits/ExactFit.md.
/// </summary>
public sealed class TrainedRegression : IAnalysis
{
    // The sum at the estimates, and the same again if it finds patients with several rows.
    private const int SumsOfCheck = 2;

    private static readonly Fault EntryTimesMissing = new(AnalysisFaults.EntryTimesMissing,
        "Patients have several rows, but the job names no entry time. So each row counts as at risk from time 0.",
        "job.target.start",
        "If the rows are periods of one follow-up, name the column of their beginning in target.start. If each row "
            + "really begins at time 0, name a column of zeros.");

    private readonly TrainingJob _job;
    private readonly Func<State, TrainingJob> _jobIn;
    private readonly TrainingAlgorithm _training;
    private readonly bool _isExact;
    private readonly FitModel _fitting;

    /// <param name="jobIn">The job with its inputs decided.</param>
    public TrainedRegression(TrainingJob job, Func<State, TrainingJob> jobIn)
    {
        _job = job;
        _jobIn = jobIn;
        _training = job.Training;
        _isExact = job.IsExactFit;
        _fitting = new FitModel(job.Job, "fit", _isExact ? _training.Rounds + 1 : SumsOfCheck, CreateInput);
        Model = _isExact ? job : null;
        Limits = DescribeLimits(job);
    }

    public Disclosure Limits { get; }

    public VectorLengths Longest
    {
        get
        {
            if (!MayAsk)
                return default;
            var widest = _job.Widen().Model;
            var withHessian = CountMostWithHessian(widest);
            var derivatives = Math.Max(Derivatives.Measure(widest.Layout.Length), Derivatives.Measure(withHessian));
            var newton = RowCounts.Length + derivatives;
            var errors = newton + PackedUpper.Length(withHessian) + 2 * widest.Features.Length;
            return VectorLengths.OfReals(errors) with
            {
                InTraining = _isExact ? WideNumbers.Measure(newton) : 0,
                WeightBytes = (long)widest.Layout.Length * widest.Element.Size(),
            };
        }
    }

    public IJobModel? Model { get; }

    private bool MayAsk => Limits.MostRounds > 0;

    public State Start(State before)
    {
        if (!MayAsk)
            return before;
        if (!_isExact)
            return _fitting.Keep(before, AdoptWeights(before));
        var search = Search.Begin(_jobIn(before).Model.Layout.Length);
        return AdoptPoint(_fitting.Keep(before, new Fit(FitStage.Newton) { Search = search }));
    }

    public Step? NextStep(State state)
    {
        if (!MayAsk || _fitting.Ask(state) is not { } question)
            return null;
        var decided = _jobIn(state);
        if (question.Step is NewtonStep)
            return decided.Ask("fit", question) with { Iteration = state.Sums + 1, Model = decided };
        return decided.Ask(state.Sums == 0 ? "check" : "errors", question);
    }

    public State Update(State state, OpenSum sum)
    {
        var isSearching = _fitting.Read(state).Stage == FitStage.Newton;
        state = _fitting.Update(state, sum);
        if (!isSearching)
            return state;
        var fit = _fitting.Read(state);
        if (fit.Counts is { Overlapping: > 0, Recurring: 0 } && LacksEntryTimes(_jobIn(state).Model))
            throw new FaultException(EntryTimesMissing);
        return AdoptPoint(state) with { Loss = fit.Search!.MeanLoss };
    }

    public JobResult Finish(State state, JobResult result)
    {
        var decided = _jobIn(state);
        var method = CreateMethod(decided.Model);
        var fit = MayAsk ? _fitting.Read(state) : AdoptWeights(state);
        var terms = Contrast.List(decided.Model);
        if (_isExact)
            result = result.WithWeights(decided, state.Weights);
        result = result with { Methods = [.. result.Methods, .. DescribeFit(decided, method, fit.Search!)] };
        string[] names = [.. terms.Select(term => term.Name)];
        var report = new FitReport(method, fit, new Estimates(method, fit, terms), names, ListRemedies(fit.Search!));
        return WarnOfRows(report.AddTo(result), decided.Model, fit);
    }

    public JobResult Review(State state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        _isExact ? TrainingReview.AddTo(result, _jobIn(state), rounds) : result;

    // A wide fit has no Hessian. But it gets one if sums remove enough inputs. Room for that would make each round of
    // a very wide fit hundreds of times as long. So such a fit ends if it loses most of its inputs.
    private int CountMostWithHessian(ModelPlan widest)
    {
        if (_job.Model.Layout.Length > 2 * Derivatives.MostForHessian)
            return 0;
        return Math.Min(widest.Layout.Length, Derivatives.MostForHessian);
    }

    /// <summary>Runs at a hospital, before a later sum applies the weights of the fit.</summary>
    /// <exception cref="SteeredFitException">The patients contradict the weights.</exception>
    internal void Judge(State state, JobPatients patients)
    {
        var model = _jobIn(state).Model;
        var fit = _fitting.Read(state);
        _ = CreateMethod(model).Prepare(FindTrainer(patients).PrepareTable(model), fit, fit.Search!.Point);
    }

    private Disclosure DescribeLimits(TrainingJob job)
    {
        // Epsilon does not cover exact sums.
        if (job.HasNoise)
            return new Disclosure(MostRounds: 0);
        var fit = _fitting.Limits;
        if (!_isExact)
            return fit with { IsExact = false };
        return job.Disclose(fit.MostRounds) with { Sums = fit.Sums, IsExact = true };
    }

    private static bool LacksEntryTimes(ModelPlan model) =>
        model.Kind == ModelKind.Cox && model.Form.Target.Start is null;

    private Fit AdoptWeights(State state)
    {
        double[] weights = [.. state.Weights.As(_jobIn(state).Model.Layout).Parameters];
        var search = Search.Begin(weights.Length) with { Point = weights, Status = FitStatus.Given };
        return new Fit(FitStage.Errors) { Search = search };
    }

    private State AdoptPoint(State state) => state with
    {
        Weights = GlobalModel.Of(_fitting.Read(state).Search!.Point, element: _jobIn(state).Model.Element),
    };

    private FitMethod CreateMethod(ModelPlan model)
    {
        Family? family = model.Kind switch
        {
            ModelKind.LinearRegression => new Family.Gaussian(),
            ModelKind.LogisticRegression => new Family.Binomial(),
            _ => null,
        };
        return new FitMethod(family, model.Layout.Length)
        {
            Model = (SecondOrderModel)ModelCatalog.Create(model),
            L2 = _training.Penalty,
            MostInSearch = _training.Rounds,
            Errors = StandardErrors.Automatic,
            // Honest gradient steps can diverge, and they have revealed more than any point could.
            IsJudged = _isExact,
        };
    }

    private FitInput CreateInput(State state)
    {
        var model = _jobIn(state).Model;
        // Gradient steps have given their advice already.
        var givesAdvice = _isExact && state.Sums == 0;
        return new FitInput(CreateMethod(model), (patients, _) => new(FindTrainer(patients).PrepareTable(model)))
        {
            Check = patients => FindTrainer(patients).CheckTable(model, givesAdvice),
        };
    }

    // The trainer keeps the prepared table from one round to the next.
    private static TabularTrainer FindTrainer(JobPatients patients) =>
        patients.Trainer as TabularTrainer ?? new TabularTrainer(patients.Train, patients.Test);

    private FitRemedies ListRemedies(Search search) => new(
        Separation: "Leave the input out, join rare values, or set training.l2 above 0.",
        Unfinished: search.Sums >= _training.Rounds
            ? "Raise training.rounds."
            : "Look for separation and for extreme values of the inputs, or raise training.l2.");

    private IEnumerable<string> DescribeFit(TrainingJob decided, FitMethod method, Search search)
    {
        if (_isExact)
            yield return $"The model was fitted by {(method.Objective.IsWide ? "L-BFGS" : "Newton's method")} with "
                + $"step halving, from {search.Sums} exact sums over all hospitals. Every row has the same weight.";
        else
            yield return $"The model was trained with {_training.Name}.";
        if (decided.Privacy is { DerivesClip: true, Mode: PrivacyMode.PatientLocal or PrivacyMode.PatientDistributed })
            yield return "A patient with several rows has the same weight as a patient with one row.";
        if (method.IsCox)
            yield return "The Cox model is stratified by hospital, and uses Efron's method for tied times.";
        if (decided.Model.Form.Target.Start is { } start)
            yield return $"A row is at risk only after its entry time '{start}'.";
        if (decided.Model.Outcome == OutcomeKind.Class)
            yield return $"Each class is compared with '{decided.Model.Classes[0]}'.";
        if (_training.Penalty > 0)
            yield return $"A ridge penalty (l2 = {NumberText.Of(_training.Penalty)}) pulls the coefficients towards 0. "
                + "So there are no p-values, and intervals are approximate. To turn the penalty off, "
                + "set training.l2 = 0.";
        if (decided.Evaluation.HeldOut > 0)
            yield return "Held-out patients are not in the fit. To fit all patients, set evaluation.held-out = 0.";
    }

    private static JobResult WarnOfRows(JobResult result, ModelPlan model, Fit fit)
    {
        if (fit.Final is not { } final)
            return result;
        var rare = final.SmallerSides.Index().Where(side => side.Item is > 0 and < FitReport.EnoughPatients);
        if (rare.Select(side => model.Features[side.Index]).ToArray() is [_, ..] names)
            result = result.Warn(AnalysisFaults.FewClusters,
                $"Fewer than {FitReport.EnoughPatients} patients have these inputs, or lack them: "
                + $"{FitReport.Quote(names)}. Patients have several rows, so the intervals and p-values of these "
                + "inputs can be far too small. Leave the inputs out.");
        if (fit.Counts!.Overlapping > 0 && LacksEntryTimes(model))
            result = result.Warn(EntryTimesMissing.Number, $"{EntryTimesMissing.What} {EntryTimesMissing.Fix}");
        return result;
    }
}
