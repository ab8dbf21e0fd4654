//  A fit to one table of patients
//      A regression gets the same exact fit as in a federation. Any other model takes as many full-batch
//      steps as a hospital in the whole federated job (rounds × local-steps), with the job's learning rate and initial
//      weights. There is no randomness: the same patients and plan give the same bits.

using System.Numerics.Tensors;
using FedActors.Learning.Algorithms;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Training;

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
        if (model is not MultilayerPerceptron)
            return job.IsDpAuto
                ? MinimiseStandardised(model, patients)
                : Minimise(model, patients, job.Training.Penalty);
        double[] parameters = [.. model.Layout.Start(job.Job.Terms.Seed)];
        var update = new double[model.Layout.Length];
        var whole = new FedAvg
        {
            LocalSteps = checked(job.Steps.Rounds * job.Steps.LocalSteps),
            LearningRate = job.Steps.LearningRate,
            L2 = job.Steps.L2,
        };
        var outcome =
            LocalTraining.Run(whole, patients.Rows, model, parameters, patients, batchSeed: 0, update,
                new TrainingScratch());
        if (outcome.HasFailed)
            throw new FaultException(
                Divergence.Fault("The training of a model for the comparison diverged: its weights are not finite."));
        TensorPrimitives.Add(parameters, update, parameters);
        return parameters;
    }

    /// <summary>The weights of a regression's exact fit. Those of aliased inputs are 0.</summary>
    /// <exception cref="FaultException">FA-4060 or FA-4033: the fit finds no minimum.</exception>
    public static double[] Minimise(IModel model, PatientTable patients, double l2)
    {
        var weights = new RegressionWeights(model.Layout, new TargetPlan());
        var likelihood = weights.Likelihood;
        var method = new FitMethod(likelihood)
        {
            L2 = l2,
            Scaled = ColumnScales.Keep(likelihood.Columns),
            MostInSearch = 10 * Newton.UsualRounds,
        };
        var search = method.Run(weights.Tabulate(patients), until: FitStage.Errors).Search!;
        if (search.Status == FitStatus.Converged)
            return weights.ToWeights(search.Point, isPenalised: l2 > 0);
        var (number, what) = search.Status == FitStatus.Separated
            ? (RegressionFaults.Separation, "The inputs separate the outcomes, so no finite fit exists.")
            : (RegressionFaults.NotConverged, $"The fit has not converged in {search.Sums} steps.");
        throw new FaultException(new Fault(number, what, "job.training.l2", "Raise job.training.l2."));
    }

    // dp-auto has no penalty to share. So the fit gets standardised inputs, and a prior that gives a score the
    // deviation 2.
    private static double[] MinimiseStandardised(IModel model, PatientTable patients)
    {
        var features = patients.Features;
        var centres = new double[features];
        var squares = new double[features];
        for (var row = 0; row < patients.Rows; row++)
        {
            TensorPrimitives.MultiplyAdd(patients.Row(row), 1.0 / patients.Rows, centres, centres);
            TensorPrimitives.MultiplyAdd(patients.Row(row), patients.Row(row), squares, squares);
        }
        double[] scales = [.. centres.Zip(squares, (mean, sum) => ChooseScale(sum / patients.Rows - mean * mean))];
        // A constant input must become exactly 0. The fit would refuse the rounding error of its mean as too small.
        foreach (var feature in Enumerable.Range(0, features).Where(IsConstant))
            centres[feature] = patients.Row(0)[feature];

        var parameters =
            Minimise(model, patients.Rescale(centres, scales, weights: null, offsets: null), features / 4.0);
        var outputs = model.Layout.Outputs;
        for (var output = 0; output < outputs; output++)
        {
            var own = parameters.AsSpan(output * features, features);
            TensorPrimitives.Divide(own, scales, own);
            parameters[outputs * features + output] -= TensorPrimitives.Dot<double>(own, centres);
        }
        return parameters;

        bool IsConstant(int feature) =>
            Enumerable.Range(0, patients.Rows).All(row => patients.Row(row)[feature] == patients.Row(0)[feature]);

        static double ChooseScale(double variance) => variance > 1e-12 ? Math.Sqrt(variance) : 1;
    }

    // If all patients have the same label, there is no finite fit, because the bias has no penalty. The model then only
    // predicts the frequency of the labels, (k + 1/2)/(n + classes/2), as Krichevsky and Trofimov (1981) estimate it.
    private static double[]? OneClass(IModel model, PatientTable patients)
    {
        // Without an event, the partial likelihood is flat.
        if (model is CoxRegression && patients.Positives == 0)
            return new double[model.Layout.Length];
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
