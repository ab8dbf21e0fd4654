//  Per-patient clipping: the enforcement point of differential privacy
//      For each patient: compute their vector, catch any failure, clip the vector, and add it. So the clipping norm is
//      the L2 sensitivity of the sum. QuantizationGrid accepts no other sum, and no other code reads or changes this
//      one.
//  Cost:     a gradient is read twice where it lies, once for its norm and once to add it.
//  Dropped:  the last coordinate counts selected patients without a usable vector. Each adds the clipping norm to
//            that coordinate, and nothing to the others.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1.
//  Proof:    ClippedSum.md

namespace FedActors.Core.Privacy.Clipping;

/// <summary>
/// A sum of per-patient vectors, such as gradients, each clipped to the same L2 norm. It is the input to the Gaussian
/// mechanism, and is not yet differentially private.
/// </summary>
public sealed class ClippedSum
{
    private readonly double[] _values;

    internal ClippedSum(double[] values, double bound)
    {
        _values = values;
        Bound = bound;
    }

    /// <summary>The L2 sensitivity: one patient changes the sum by at most this norm.</summary>
    public double Bound { get; }

    /// <summary>The first failure of a patient's vector; null if there was none. Only the hospital's own log may
    /// record its type and where it was thrown.</summary>
    public Exception? FirstFailure { get; private set; }

    internal ReadOnlySpan<double> Values => _values;

    /// <summary>Clips and adds the vectors of the sampled patients. Drops a vector that fails or is not finite.
    /// </summary>
    /// <param name="drawn">The indices of the sampled patients, strictly ascending; may be empty.</param>
    /// <param name="length">The dimension of a vector. The sum has one more, for the dropped patients.</param>
    /// <param name="clip">The clipping norm: above 0 and finite, in the units of the vectors.</param>
    /// <exception cref="ArgumentException">A patient would count twice.</exception>
    /// <exception cref="IncidentException">A failure concerns more than one patient.</exception>
    public static async ValueTask<ClippedSum> AddAsync(
        IPatientVectors patients, ReadOnlyMemory<int> drawn, int length, double clip,
        CancellationToken cancellationToken)
    {
        RequireAscending(drawn.Span);
        patients.Prefetch(drawn);
        var sum = new ClippedSum(new double[length + 1], clip);
        var lentLength = patients.BorrowedLength;
        // One more number holds the norm of the lent coordinates.
        var buffer = new double[length - lentLength + 1];
        var vector = buffer.AsMemory(..^1);
        for (var i = 0; i < drawn.Length; i++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var patient = drawn.Span[i];
            Array.Clear(buffer);
            var borrowed = default(BorrowedCoordinates);
            try
            {
                await patients.WriteAsync(patient, vector, cancellationToken);
                borrowed = patients.Borrowed;
                ArgumentOutOfRangeException.ThrowIfNotEqual(borrowed.Values.Length, lentLength);
            }
            catch (Exception e) when (ConcernsOnePatient(e))
            {
                sum.FirstFailure ??= e;
                borrowed = new BorrowedCoordinates(new float[lentLength], double.NaN);
            }
            sum.Add(borrowed, buffer, patients.GetStatus(patient));
        }
        cancellationToken.ThrowIfCancellationRequested();
        return sum;
    }

    // A vector that is unused or not finite adds zeros, so that timing does not reveal whether a patient was used.
    private void Add(BorrowedCoordinates borrowed, Span<double> others, PatientStatus status)
    {
        var isUsed = status == PatientStatus.Used;
        var isFinite = NormClipping.AddClipped(borrowed, others, Bound, _values.AsSpan(..^1), isUsed);
        if (isUsed && !isFinite)
        {
            FirstFailure ??= new NotFiniteNumberException();
            status = PatientStatus.Dropped;
        }
        _values[^1] += status == PatientStatus.Dropped ? Bound : 0;
    }

    // Running out of memory can depend on other patients.
    private static bool ConcernsOnePatient(Exception failure) =>
        failure is not (IncidentException or OutOfMemoryException);

    private static void RequireAscending(ReadOnlySpan<int> drawn)
    {
        for (var i = 1; i < drawn.Length; i++)
        {
            if (drawn[i] <= drawn[i - 1])
                throw new ArgumentException("The patients of a sum must be strictly ascending.", nameof(drawn));
        }
    }
}
