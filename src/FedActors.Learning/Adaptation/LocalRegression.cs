//  Local adaptation of a regression
//      The local model is a cross-validated ridge regression on the hospital's patients alone. The adapted model is the
//      mean of that model and the federated one after its recalibration and correction (HeadFit.cs). The mean halves
//      the noise of a private model, so that a hospital rarely does worse than alone. Nothing is released.
//  Tuned:    we chose the mean among seven rules on three tasks, and tested it on four more. docs/research/accuracy.md
//            has the figures.

using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Adaptation;

/// <summary>Fits the local and the adapted model of one hospital. All weights have the layout of the built-in
/// regression.</summary>
public sealed class LocalRegression
{
    internal const int MinPatients = 20;

    private readonly ModelPlan _regression;
    private readonly PatientTable _rows;
    private readonly int[] _patients;

    /// <param name="design">The inputs and the target of a built-in regression.</param>
    /// <param name="rows">The hospital's training rows in that design.</param>
    public LocalRegression(ModelDesign design, PatientTable rows)
        : this(ModelPlan.PlanRegression(design), rows, [.. Enumerable.Range(0, rows.Rows).Select(rows.GetUnit)])
    {
    }

    /// <param name="patients">For each row, any number that identifies its patient.</param>
    internal LocalRegression(ModelPlan regression, PatientTable rows, int[] patients)
    {
        _regression = regression;
        _rows = rows;
        _patients = patients;
    }

    /// <summary>The local model. It is fitted on first use.</summary>
    /// <exception cref="FaultException">FA-4074: there is only one patient, or one outcome.</exception>
    public double[] LocalWeights
    {
        get
        {
            RequirePatients(minimum: 2);
            return field ??= new HeadFit(_regression).FitFromScratch(_rows, _patients).Weights;
        }
    }

    /// <summary>Fits the adapted model.</summary>
    /// <exception cref="FaultException">FA-4074: there are too few patients, or they all have one outcome.</exception>
    public double[] Adapt(double[] federated)
    {
        RequirePatients(MinPatients);
        return Average(new HeadFit(_regression).Adapt(_rows, _patients, federated), LocalWeights).Weights;
    }

    /// <summary>Applies the local, the federated or the adapted model to any rows of the same design.</summary>
    public Predictions Predict(double[] weights, PatientTable test) =>
        ModelCatalog.Create(_regression).Predict(weights, test);

    /// <summary>The mean of a corrected federated model and the local one.</summary>
    internal static FittedHead Average(FittedHead corrected, double[] local) =>
        corrected with { Weights = [.. corrected.Weights.Zip(local, (first, second) => (first + second) / 2)] };

    /// <inheritdoc cref="Adapt" path="/exception"/>
    internal void RequirePatients(int minimum)
    {
        if (_patients.Distinct().Count() < minimum)
            throw CreateFault($"Fewer than {minimum} patients have the outcome and all inputs that the model needs.");
        var hasOneOutcome = _rows.Outcomes.Kind == OutcomeKind.Survival
            ? _rows.Positives == 0
            : !_rows.Labels.ContainsAnyExcept(_rows.Labels[0]);
        if (hasOneOutcome)
            throw CreateFault("All patients have the same outcome.");
    }

    private static FaultException CreateFault(string what) => new(new Fault(AdaptationFaults.TooFewToAdapt, what,
        LocalPatients.Where, $"Provide at least {MinPatients} patients whose outcomes differ."));
}
