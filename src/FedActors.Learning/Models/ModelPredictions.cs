using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>Computes a model's predictions for all patients of a table.</summary>
public static class ModelPredictions
{
    /// <exception cref="ArgumentException">The parameters or the table's features do not fit the model.</exception>
    public static Predictions Predict(this IModel model, ReadOnlySpan<double> parameters, PatientTable patients)
    {
        var answers = new double[patients.Rows * model.Layout.Outputs];
        model.Predict(parameters, patients, answers);
        return patients.ToPredictions(answers);
    }

    /// <summary>These answers with the table's true outcomes.</summary>
    public static Predictions ToPredictions(this PatientTable patients, ReadOnlyMemory<double> answers) =>
        new(answers, patients.Outcomes) { Patients = patients.UnitOfRow };
}
