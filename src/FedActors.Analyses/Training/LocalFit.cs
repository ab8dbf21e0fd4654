//  A fit to one table of patients
//      A regression gets the same exact fit as in a federation. Any other model takes as many full-batch
//      steps as a hospital in the whole federated job (rounds × local-steps), with the job's learning rate and initial
//      weights. There is no randomness: the same patients and plan give the same bits.

using FedActors.Analyses.Fits;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Training;

/// <summary>Fits a job's model to pooled data or to one hospital alone.</summary>
public static class LocalFit
{
    /// <summary>The parameters.</summary>
    /// <exception cref="FaultException">FA-4060, FA-4033 or FA-4004: the fit finds no minimum, or the steps
    /// diverge.</exception>
    public static double[] Run(IModel model, PatientTable patients, TrainingJob job)
    {
        if (OneClass(model, patients) is { } constant)
            return constant;
        if (model is SecondOrderModel secondOrder)
            return Minimise(secondOrder, patients, job.Training.L2);
        double[] parameters = [.. model.Layout.Start(job.Job.Terms.Seed)];
        var update = new double[model.Layout.Length];
        var whole = job.Training with
        {
            Algorithm = Algorithm.FedAvg,
            LocalSteps = checked(job.Training.Rounds * job.Training.LocalSteps),
            BatchSize = null,
        };
        var outcome =
            LocalTraining.Run(whole, patients.Rows, model, parameters, patients, batchSeed: 0, update,
                new TrainingScratch());
        if (outcome.HasFailed)
            throw new FaultException(
                Divergence.Fault("The training of a model for the comparison diverged: its weights are not finite."));
        System.Numerics.Tensors.TensorPrimitives.Add(parameters, update, parameters);
        return parameters;
    }

    /// <summary>The parameters of the exact fit. Those of aliased inputs are 0.</summary>
    /// <exception cref="FaultException">FA-4060 or FA-4033: the fit finds no minimum.</exception>
    public static double[] Minimise(SecondOrderModel model, PatientTable patients, double l2)
    {
        var minimiser = new Minimiser(new Objective(model.Layout, l2), mostSums: 10 * TrainingPlan.RoundsOfExactFit);
        var search = Search.Begin(model.Layout.Length);
        while (search.Status == FitStatus.Running)
        {
            var sums = Derivatives.Compute(model, search.Propose(), patients);
            search = minimiser.Advance(search, Array.TrueForAll(sums.ToNumbers(), double.IsFinite) ? sums : null);
        }
        if (search.Status == FitStatus.Converged)
            return search.Point;
        var (number, what) = search.Status == FitStatus.Separated
            ? (RegressionFaults.Separation, "The inputs separate the outcomes, so no finite fit exists.")
            : (RegressionFaults.NotConverged, $"The fit has not converged in {search.Sums} steps.");
        throw new FaultException(new Fault(number, what, "job.training.l2", "Raise job.training.l2."));
    }

    // If all patients have the same label, there is no finite fit, because the bias has no penalty. The model then only
    // predicts the frequency of the labels, (k + 1/2)/(n + classes/2), as Krichevsky and Trofimov (1981) estimate it.
    private static double[]? OneClass(IModel model, PatientTable patients)
    {
        if (patients.Outcomes.Kind is not (OutcomeKind.Binary or OutcomeKind.Class)
            || patients.Labels.IndexOfAnyExcept(patients.Labels[0]) >= 0
            || model is not (LogisticRegression or SoftmaxRegression))
            return null;
        var constant = new double[model.Layout.Length];
        var biases = model.Layout.Tensors.Single(view => !view.IsRegularized);
        if (biases.Length == 1)
            constant[biases.Offset] = Math.Log((patients.Positives + 0.5) / (patients.Rows - patients.Positives + 0.5));
        else
            for (var k = 0; k < biases.Length; k++)
                constant[biases.Offset + k] = Math.Log(patients.Labels.Count((double)k) + 0.5);
        return constant;
    }
}
