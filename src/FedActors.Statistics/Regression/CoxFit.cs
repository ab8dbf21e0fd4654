using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>A fitted Cox model and its data. A regression or a training job has fitted it.</summary>
/// <param name="Coefficients">One for each column of the input's rows.</param>
/// <param name="Centre">A typical linear predictor.</param>
public sealed record CoxFit(FitInput Input, Fit Fit, double[] Coefficients, double Centre)
{
    /// <summary>The uncentred linear predictor at the centres of the columns. 0 if the rows are not centred.
    /// </summary>
    public double CentreOfRows { get; init; }

    /// <summary>Runs at a hospital: its rows, and their linear predictors minus the centre.</summary>
    /// <inheritdoc cref="FitMethod.Prepare" path="/exception"/>
    public async ValueTask<(PatientTable Rows, double[] Scores)> ScoreAsync(
        JobPatients patients, CancellationToken cancellationToken)
    {
        var rows = await Input.Read(patients, cancellationToken);
        // Sums have chosen the coefficients, so the tripwire judges them first.
        _ = Input.Method.Prepare(rows, Fit, Fit.Search!.Point);
        return (rows,
            [.. Enumerable.Range(0, rows.Rows).Select(row => rows.ComputeLinearPredictor(row, Coefficients) - Centre)]);
    }
}
