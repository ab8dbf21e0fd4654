//  What a hospital computes in a round
//      fedavg:  local-steps times, w -= rate * (gradient of the mean loss of the batch + (l2 / N) w). The bias has no
//               penalty. The update is w - w0. LocalStep.cs explains how regressions precondition this step.
//      fedprox: adds mu (w - w0) to the gradient.
//  Source:   McMahan et al., AISTATS 2017 (FedAvg); Li et al., MLSys 2020, section 3 (FedProx).
//  Penalty:  each step adds (l2 / 2N)|w|² to the batch's mean loss. N is the number of training patients at all
//            hospitals. Summed over these N patients, the penalty is (l2/2)|w|², as in training on pooled data.
//  Batches:  each pass over the patients uses a new permutation; the last batch has the remaining patients.

using System.Numerics.Tensors;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedAvg;

/// <summary>The local SGD of FedAvg and FedProx at one hospital, without differential privacy. It is a pure function:
/// the same plan, model, patients and seed give the same bits.</summary>
internal static class TabularClientUpdate
{
    /// <summary>Trains on one hospital's patients.</summary>
    /// <param name="totalPatients">Training patients over all hospitals, <see cref="TrainingPlan.Patients"/>.</param>
    /// <param name="parameters">The round's model; length <see cref="IModel.Layout"/>.</param>
    /// <param name="patients">At least one row.</param>
    /// <param name="batchSeed">Decides the order of the rows. It has no effect if a batch holds all patients.</param>
    /// <param name="update">Length <see cref="IModel.Layout"/>; overwritten.</param>
    /// <param name="scratch">The buffers of this worker.</param>
    /// <param name="onStep">Called before each step; may throw to end the training.</param>
    /// <exception cref="ArgumentException">A length does not fit, or there are no patients.</exception>
    /// <returns>The loss of the incoming model. If the loss, a gradient or a weight is not finite, the training has
    /// failed, and the update is all zeros.</returns>
    public static TrainingResult Run(
        LocalSgdSettings settings,
        long totalPatients,
        IModel model,
        ReadOnlySpan<double> parameters,
        PatientTable patients,
        ulong batchSeed,
        Span<double> update,
        TrainingScratch scratch,
        Action? onStep = null)
    {
        if (update.Length != model.Layout.Length)
            throw new ArgumentException(
                $"The update has {update.Length} coordinates instead of {model.Layout.Length}.", nameof(update));
        var loss = RunSgd(settings, totalPatients, model, parameters, patients, batchSeed, update, scratch, onStep);
        if (double.IsFinite(loss) && TensorPrimitives.IsFiniteAll<double>(update))
            return new TrainingResult(patients.Rows, loss);
        update.Clear();
        return new TrainingResult(patients.Rows, loss, HasFailed: true);
    }

    /// <summary>
    /// Like <see cref="Run"/>, but the update is always finite, because an error would reveal something about the
    /// patients. If the training fails, the update comes from the largest number of local steps that succeeds.
    /// Bisection finds this number: the same steps always give the same bits. If the first step fails, the update is
    /// all zeros.
    /// </summary>
    public static TrainingResult RunToLastFinite(
        LocalSgdSettings settings,
        long totalPatients,
        IModel model,
        ReadOnlySpan<double> parameters,
        PatientTable patients,
        ulong batchSeed,
        Span<double> update,
        TrainingScratch scratch,
        Action? onStep = null)
    {
        var loss = double.PositiveInfinity;
        Exception? cause = null;
        // The largest number of steps known to succeed, and the smallest known to fail.
        var maxGood = 0;
        var minBad = settings.LocalSteps + 1;
        var steps = settings.LocalSteps;
        while (steps > 0)
        {
            try
            {
                var isShortened = steps < settings.LocalSteps;
                var trial = isShortened ? settings with { LocalSteps = steps } : settings;
                var result = Run(trial, totalPatients, model, parameters, patients, batchSeed, update, scratch, onStep);
                if (result.HasFailed)
                {
                    minBad = steps;
                    if (double.IsFinite(result.Loss))
                        loss = result.Loss;
                }
                else if (steps + 1 == minBad)
                {
                    return result with { HasFailed = isShortened, Cause = cause };
                }
                else
                {
                    maxGood = steps;
                }
            }
            // The values of a patient may have caused the failure. A cancelled round needs no update.
            catch (Exception e) when (e is not OperationCanceledException)
            {
                minBad = steps;
                cause = e;
            }
            // Once the bounds meet, this repeats the last good run, because a failed one has overwritten its update.
            steps = (maxGood + minBad) / 2;
        }
        update.Clear();
        return new TrainingResult(patients.Rows, loss, HasFailed: true) { Cause = cause };
    }

    private static double RunSgd(
        LocalSgdSettings settings,
        long totalPatients,
        IModel model,
        ReadOnlySpan<double> parameters,
        PatientTable patients,
        ulong batchSeed,
        Span<double> update,
        TrainingScratch scratch,
        Action? onStep)
    {
        var local = scratch.Parameters(parameters.Length);
        parameters.CopyTo(local);
        var batches = new BatchOrder(patients, settings.MiniBatchSize, batchSeed, scratch.Rows(patients.Rows), onStep);
        var incomingLoss = double.NaN;
        // The output buffer holds gradients until the end. This saves one vector, which matters for large models.
        var gradient = update;
        // LocalStep centres the 0/1 inputs of a logistic regression.
        var isCentred = model is LinearModel { Layout.Outcome: OutcomeKind.Binary };
        var shares = isCentred ? patients.BinaryFeatureProportions.AsSpan() : [];
        var prevalence = isCentred ? patients.OutcomePrevalence : null;
        var biasRateFactor = LocalStep.ComputeBiasRateFactor(settings, parameters, shares, prevalence);
        if (!batches.IsFull)
            incomingLoss = model.Loss(parameters, PatientBatch.All(patients));
        var substeps = CountSubsteps(settings, model, patients);
        if (substeps > 1)
            settings = settings with { LearningRate = settings.LearningRate / substeps };
        for (var step = 0; step < settings.LocalSteps; step++)
        {
            var batch = batches.Next();
            for (var substep = 0; substep < substeps; substep++)
            {
                var loss = model.LossAndGradient(local, batch, gradient);
                if (step == 0 && substep == 0 && batches.IsFull)
                    incomingLoss = loss;
                LocalStep.Take(
                    settings, totalPatients, model.Layout, parameters, local, gradient, shares, biasRateFactor);
            }
        }
        TensorPrimitives.Subtract(local, parameters, update);
        return incomingLoss;
    }

    // A linear regression divides each step into smaller ones if the whole step would diverge.
    private static int CountSubsteps(LocalSgdSettings settings, IModel model, PatientTable patients)
    {
        var isLinearRegression = model is LinearModel { Layout.Outcome: OutcomeKind.Real };
        if (!isLinearRegression || settings.LocalSteps <= 1)
            return 1;
        return LocalStep.CountSubsteps(settings.LearningRate, patients.LargestCurvature);
    }
}
