using System.Numerics.Tensors;
using FedActors.Core.Privacy;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>Divides the gradient of a model among the patients of a table.</summary>
internal static class ModelGradients
{
    /// <summary>As <see cref="IPerPatientModel.BindGradients"/>, for the sum of a patient's losses.</summary>
    public static PatientWriter BindSummedGradients(
        this IPerPatientModel model, ReadOnlyMemory<double> parameters, PatientTable patients)
    {
        var writeMean = model.BindGradients(parameters, patients);
        return (patient, gradient) =>
        {
            writeMean(patient, gradient);
            var rows = patients.RowsOf(patient).Count;
            if (rows > 1)
                TensorPrimitives.Multiply(gradient, rows, gradient);
        };
    }
}
