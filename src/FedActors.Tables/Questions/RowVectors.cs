using System.Numerics.Tensors;
using FedActors.Core.Privacy;

namespace FedActors.Tables.Questions;

/// <summary>Adds what one row contributes to a sum with noise. It must read no other row.</summary>
/// <param name="row">From 0.</param>
public delegate void RowWriter(int row, Span<double> vector);

/// <summary>The rows of one hospital in a sum with noise.</summary>
/// <param name="Patients">The patient of each row. A patient's rows are adjacent.</param>
public sealed record RowVectors(int[] Patients, RowWriter Add)
{
    /// <summary>A hospital without rows.</summary>
    public static RowVectors None { get; } = new([], (_, _) => { });

    /// <summary>Each patient counts once, with the mean of her rows.</summary>
    /// <param name="mostRows">A patient with more rows adds nothing.</param>
    public PatientVectors AverageByPatient(int mostRows = int.MaxValue)
    {
        var kept = ListPatients().FindAll(patient => patient.Count <= mostRows);
        return new PatientVectors(kept.Count, (patient, vector) =>
        {
            var (first, count) = kept[patient];
            for (var row = first; row < first + count; row++)
                Add(row, vector);
            if (count > 1)
                TensorPrimitives.Divide(vector, count, vector);
        });
    }

    /// <summary>The rows of each patient.</summary>
    public List<PatientRows> ListPatients()
    {
        var patients = new List<PatientRows>(Patients.Length);
        for (int first = 0, next = 0; first < Patients.Length; first = next)
        {
            while (next < Patients.Length && Patients[next] == Patients[first])
                next++;
            patients.Add(new PatientRows(first, next - first));
        }
        return patients;
    }

    public readonly record struct PatientRows(int First, int Count);
}
