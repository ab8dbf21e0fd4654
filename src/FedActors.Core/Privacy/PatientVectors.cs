using System.Numerics.Tensors;

namespace FedActors.Core.Privacy;

/// <summary>Writes what one patient adds to a sum. It must depend on no other patient.</summary>
/// <param name="patient">From 0.</param>
/// <param name="vector">All zeros, and as long as the sum.</param>
public delegate void PatientWriter(int patient, Span<double> vector);

/// <summary>One vector for each patient. This class clips them, so the writer's arithmetic needs no proof.</summary>
/// <param name="count">The number of patients.</param>
/// <param name="write">Called once for each patient in a sum.</param>
public sealed class PatientVectors(int count, PatientWriter write) : IClipsPatients
{
    /// <inheritdoc/>
    public int Patients => count;

    /// <summary>Shortens a patient's vector in place, and adds it to the sum. A vector that is not finite adds nothing.
    /// </summary>
    public static void AddClipped(Span<double> vector, double clip, Span<double> sum)
    {
        NormClipping.Clip(vector, clip);
        TensorPrimitives.Add(sum, vector, sum);
    }

    /// <inheritdoc/>
    public ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop)
    {
        var vector = new double[sum.Length];
        sum.Span.Clear();
        foreach (var patient in patients.Span)
        {
            stop.ThrowIfCancellationRequested();
            Array.Clear(vector);
            write(patient, vector);
            AddClipped(vector, clip, sum.Span);
        }
        return ValueTask.CompletedTask;
    }
}
