using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.Regression;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Adaptation;

/// <summary>Fits a finished model to the patients of one hospital, and tests by nested cross-validation whether that
/// helps. Each fold repeats the whole fit, with its scales and its choice of penalties.</summary>
public sealed class ModelAdapter
{
    private const int MinPatientsPerOutcome = 10;

    // In nats. A more local model is recommended only if it makes the outcomes e² ≈ 7 times as likely, because a
    // smaller gain is often chance.
    private const double MinGain = 2;

    // In nats: the loss of a probability of 1 in 1,000. One mistyped value must not decide the recommendation.
    private const double MaxLoss = 7;

    private readonly TrainedModel _model;
    private readonly LocalPatients _patients;
    private readonly ModelHead _head;
    private readonly PatientTable _features;
    private readonly ModelPlan _localPlan;
    private readonly PatientTable _localInputs;

    private ModelAdapter(TrainedModel model, LocalPatients patients)
    {
        _model = model;
        _patients = patients;
        _head = new ModelHead(model);
        _localInputs = patients.Tabulate(model.Design);
        _features = _head.Tabulate(_localInputs);
        _localPlan = ModelPlan.PlanRegression(model.Design);
    }

    private Outcomes Truth => _features.Outcomes;

    private double Prevalence => (double)_features.Positives / _features.Rows;

    /// <summary>The same model and table always give the same result.</summary>
    /// <param name="model">A built-in model, or a linear probe.</param>
    /// <param name="table">As <see cref="TrainedModel.NormalizeValues"/> gives it, with the target, and with the
    /// features of a probe.</param>
    /// <param name="isParticipant">Whether these patients helped to train the model. A comparison would then favour
    /// that model, so there is none.</param>
    /// <exception cref="FaultException">FA-4074: there are too few patients. Or the target is missing or wrong.
    /// </exception>
    public static AdaptedModel Adapt(TrainedModel model, Table table, bool isParticipant)
    {
        if (model.Design.Target.HasLogLink)
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom, "A count model cannot be adapted.",
                model.Job, "Specify a training job, or a gaussian, binomial, multinomial or Cox regression."));
        if (model.Model.IsNetwork)
            return AdaptProbe(model, table, isParticipant);
        return new ModelAdapter(model, new LocalPatients(model.Design, table)).Run(isParticipant);
    }

    // Adapts the last layer as a regression, and puts both results back behind the frozen layers.
    private static AdaptedModel AdaptProbe(TrainedModel probe, Table table, bool isParticipant)
    {
        var regression = probe with { Model = (probe.Model with { IsProbe = true }).AsTableModel() };
        var fitted = Adapt(regression, table, isParticipant);
        var graph = PatientDataMark.AddToGraph(probe.Graph.Span);
        var plan = probe.Model with { Network = probe.Model.Network! with { Sha256 = $"{Digest.Of(graph)}" } };
        return fitted with { Adapted = ToNetwork(fitted.Adapted), Own = ToNetwork(fitted.Own) };

        TrainedModel ToNetwork(TrainedModel layer)
        {
            var weights = GlobalModel.Of(layer.Weights.Parameters, element: plan.Element);
            var sha256 = $"{ModelHash.Compute(plan, weights.Hash)}";
            return layer with { Model = plan, Graph = graph, Weights = weights, Sha256 = sha256 };
        }
    }

    private AdaptedModel Run(bool isParticipant)
    {
        new LocalRegression(_localPlan, _localInputs, _patients.PatientOfRow)
            .RequirePatients(LocalRegression.MinPatients);
        var folds = isParticipant ? [] : Folds.Split(Truth, _patients.PatientOfRow);
        int[][] trainingSets = [.. folds.Select(fold => fold.Train), [.. Enumerable.Range(0, Truth.Rows)]];
        var fits = trainingSets.AsParallel().AsOrdered().Select(Fit).ToArray();

        var final = fits[^1];
        var adaptedModel = CreateModel("adapted", _model.Model, _head.Replace(final.Adapted.Weights));
        var localModel = CreateModel("own", _localPlan, final.Local);
        var summary = new AdaptationSummary(
            _model.Job, _model.Sha256, _patients.Count, isParticipant, IsAveraged: !_head.IsLayer,
            final.Adapted.CorrectionWeight, [.. ListNotes(isParticipant)]);
        if (!isParticipant)
            summary = Compare(summary, folds, fits);
        var warning = $"{AdaptationSummary.HoldsPatients} {_model.Warning}".TrimEnd();
        return new AdaptedModel(adaptedModel with { Warning = warning }, localModel, summary);
    }

    // A perceptron's head reads other features than the local model, so their weights have no mean.
    private FittedModels Fit(int[] rows)
    {
        var patients = Array.ConvertAll(rows, row => _patients.PatientOfRow[row]);
        var local = new HeadFit(_localPlan).FitFromScratch(_localInputs.Select(rows), patients).Weights;
        var corrected = new HeadFit(_head.Plan).Adapt(_features.Select(rows), patients, _head.Weights);
        return new FittedModels(_head.IsLayer ? corrected : LocalRegression.Average(corrected, local), local);
    }

    private AdaptationSummary Compare(AdaptationSummary summary, Fold[] folds, FittedModels[] fits)
    {
        var federated = CrossValidate(folds, _head.Plan, _features, _ => _head.Weights);
        var adapted = CrossValidate(folds, _head.Plan, _features, fold => fits[fold].Adapted.Weights);
        var local = CrossValidate(folds, _localPlan, _localInputs, fold => fits[fold].Local);
        return summary with
        {
            Folds = folds.Length,
            Federated = Evaluate(federated, _model.Threshold ?? ChooseThreshold()),
            Own = Evaluate(local, ChooseThreshold()),
            Adapted = Evaluate(adapted, ChooseThreshold()),
            Recommended =
                Recommend(federated.NegativeLogLikelihood, adapted.NegativeLogLikelihood, local.NegativeLogLikelihood),
        };
    }

    private CrossValidation CrossValidate(
        Fold[] folds, ModelPlan plan, PatientTable rows, Func<int, double[]> getWeights)
    {
        var regression = ModelCatalog.Create(plan);
        var headFit = new HeadFit(plan);
        var outputs = plan.Layout.Outputs;
        var outOfFold = new double[rows.Rows * outputs];
        var losses = new double[folds.Length];
        foreach (var (position, fold) in folds.Index())
        {
            var weights = getWeights(position);
            losses[position] = headFit.ComputeLoss(rows.Select(fold.Test), weights);
            var foldPredictions = regression.Predict(weights, rows).Values.ToArray();
            // A relative hazard has no intercept. The folds need a common zero before their patients are compared.
            var meanLogHazard = Truth.Kind == OutcomeKind.Survival ? foldPredictions.Average() : 0;
            foreach (var index in fold.Test.SelectMany(row => Enumerable.Range(row * outputs, outputs)))
                outOfFold[index] = foldPredictions[index] - meanLogHazard;
        }
        var loss = Truth.Kind is OutcomeKind.Binary or OutcomeKind.Class ? SumClippedLosses(outOfFold) : losses.Sum();
        return new CrossValidation(outOfFold, headFit.ToNegativeLogLikelihood(loss, _patients.PatientOfRow));
    }

    private double SumClippedLosses(double[] probabilities)
    {
        var predictions = new Predictions(probabilities, Truth);
        return Enumerable.Range(0, Truth.Rows).Sum(row => Math.Min(MaxLoss, predictions.ComputeRowLoss(row)));
    }

    private EvaluatedMetrics Evaluate(CrossValidation model, double threshold)
    {
        var predictions = new Predictions(model.OutOfFoldPredictions, Truth) { Patients = _patients.PatientOfRow };
        var metrics = Evaluator.Estimate(predictions, threshold);
        if (Truth.Kind != OutcomeKind.Binary)
            return metrics;
        return metrics with { PredictedRisk = model.OutOfFoldPredictions.Average(), ObservedRisk = Prevalence };
    }

    private static RecommendedModel Recommend(double federated, double adapted, double local)
    {
        var lossThreshold = double.MinNumber(federated, double.MinNumber(adapted, local)) + MinGain;
        if (federated <= lossThreshold)
            return RecommendedModel.Federated;
        return adapted <= lossThreshold ? RecommendedModel.Adapted : RecommendedModel.Own;
    }

    // Uses the hospital's prevalence if the federated threshold was the federation's prevalence. Keeps any other
    // threshold.
    private double ChooseThreshold()
    {
        if (_model.Threshold is { } chosen && chosen != _model.Design.Target.Share)
            return chosen;
        return Metric.ChooseThreshold(Prevalence);
    }

    private TrainedModel CreateModel(string name, ModelPlan plan, double[] parameters)
    {
        var weights = GlobalModel.Of(parameters, element: plan.Element);
        plan = plan with { Baseline = EstimateBaseline(plan, parameters) };
        return _model with
        {
            Job = $"{_model.Job}-{name}-without-noise",
            Model = plan,
            Weights = weights,
            Sha256 = $"{ModelHash.Compute(plan, weights.Hash)}",
            Threshold = Truth.Kind == OutcomeKind.Binary ? ChooseThreshold() : null,
            Warning = AdaptationSummary.HoldsPatients,
            ContainsPatientData = true,
        };
    }

    // The model stays at the hospital, so its baseline hides no small count.
    private BaselineHazard? EstimateBaseline(ModelPlan plan, double[] weights)
    {
        if (_model.Baseline is not { } baselineHazard)
            return null;
        var times = baselineHazard.Times;
        var rows = _patients.Tabulate(plan.Design);
        double[] linearPredictors =
            [.. Enumerable.Range(0, rows.Rows).Select(row => rows.ComputeLinearPredictor(row, weights))];
        var centre = linearPredictors.Average();
        return BaselineSums.Compute(rows,
            Array.ConvertAll(linearPredictors, linearPredictor => linearPredictor - centre), times, isBreslow: false)
            .Estimate(times, centre, new SmallCounts(1));
    }

    private IEnumerable<string> ListNotes(bool isParticipant)
    {
        foreach (var note in _patients.Notes)
            yield return note;
        foreach (var (label, name) in NameOutcomes())
        {
            var rows = Enumerable.Range(0, Truth.Rows).Where(row => Truth.Labels[row] == label);
            var count = rows.Select(row => _patients.PatientOfRow[row]).Distinct().Count();
            if (count < MinPatientsPerOutcome)
                yield return $"Patients with {name}: only {count}. The fitted risks are therefore uncertain, and any "
                    + "comparison is largely chance. Add patients.";
        }
        if (isParticipant)
            yield break;
        if (_model.Baseline is not null)
            yield return "The comparison assesses how the models rank patients, not their absolute risks. The adapted "
                + "model and the hospital's own model use this hospital's baseline hazard, at the times within its "
                + "follow-up period.";
        yield return "If the federated model was trained on these patients, its figures and those of the adapted model "
            + "are optimistic. In that case, adapt it as a participant.";
    }

    private IEnumerable<(int Label, string Name)> NameOutcomes()
    {
        var target = _model.Design.Target;
        return Truth.Kind switch
        {
            OutcomeKind.Binary => [(1, $"'{target.Name}'"), (0, $"no '{target.Name}'")],
            OutcomeKind.Class => target.Classes.Select((name, label) => (label, $"'{name}'")),
            OutcomeKind.Survival => [(1, "an event")],
            _ => [],
        };
    }

    private sealed record FittedModels(FittedHead Adapted, double[] Local);

    /// <param name="OutOfFoldPredictions">The out-of-fold prediction of each row.</param>
    /// <param name="NegativeLogLikelihood">See <see cref="HeadFit.ToNegativeLogLikelihood"/>.</param>
    private sealed record CrossValidation(double[] OutOfFoldPredictions, double NegativeLogLikelihood);
}
