//  The enforcement point of differential privacy
//      For each patient: compute her vector, catch its failure, clip it, and add it. So one patient moves the sum by at
//      most the clip (its L2 sensitivity). NoisyGrid takes no other sum, and no other code reads or changes this one.
//  Dropped:  a selected patient without a usable vector adds the clip to one further number, and nothing else.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1.
//  Proof:    ClippedSum.md

namespace FedActors.Core.Privacy;

/// <summary>A sum of clipped vectors that has no noise yet.</summary>
public sealed class ClippedSum
{
    private readonly double[] _values;

    internal ClippedSum(double[] values, double bound)
    {
        _values = values;
        Bound = bound;
    }

    /// <summary>One patient moves the sum by at most this Euclidean length.</summary>
    public double Bound { get; }

    /// <summary>The first failure of a patient's vector; null if there was none. Only the hospital's own log may get
    /// its type and its place.</summary>
    public Exception? FirstFailure { get; private set; }

    internal ReadOnlySpan<double> Values => _values;

    /// <summary>Adds the vectors of some patients. One that fails, or is not finite, is dropped.</summary>
    /// <param name="drawn">Numbers of patients, strictly ascending; may be empty.</param>
    /// <param name="length">The numbers in a vector. The sum has one more, for the dropped patients.</param>
    /// <param name="clip">Above 0 and finite, in the units of the vectors.</param>
    /// <exception cref="ArgumentException">A patient would count twice.</exception>
    /// <exception cref="IncidentException">A failure concerns more than one patient.</exception>
    public static async ValueTask<ClippedSum> AddAsync(
        IPatientVectors patients, ReadOnlyMemory<int> drawn, int length, double clip, CancellationToken stop)
    {
        RequireAscending(drawn.Span);
        patients.Expect(drawn);
        var sum = new ClippedSum(new double[length + 1], clip);
        var vector = new double[length];
        for (var i = 0; i < drawn.Length; i++)
        {
            stop.ThrowIfCancellationRequested();
            var patient = drawn.Span[i];
            Array.Clear(vector);
            try
            {
                await patients.WriteAsync(patient, vector, stop);
            }
            catch (Exception e) when (IsHerOwn(e))
            {
                sum.FirstFailure ??= e;
                Array.Fill(vector, double.NaN);
            }
            sum.Add(vector, patients.GetStatus(patient));
        }
        stop.ThrowIfCancellationRequested();
        return sum;
    }

    // An unused vector gets the weight 0, so that it takes as long as a used one.
    private void Add(Span<double> vector, PatientStatus status)
    {
        var isUsed = status == PatientStatus.Used;
        var isFinite = NormClipping.AddClipped(vector, Bound, _values.AsSpan(..^1), isUsed);
        if (isUsed && !isFinite)
        {
            FirstFailure ??= new NotFiniteNumberException();
            status = PatientStatus.Dropped;
        }
        _values[^1] += status == PatientStatus.Dropped ? Bound : 0;
    }

    // Other patients can have used up the memory.
    private static bool IsHerOwn(Exception failure) => failure is not (IncidentException or OutOfMemoryException);

    private static void RequireAscending(ReadOnlySpan<int> drawn)
    {
        for (var i = 1; i < drawn.Length; i++)
        {
            if (drawn[i] <= drawn[i - 1])
                throw new ArgumentException("The patients of a sum must be strictly ascending.", nameof(drawn));
        }
    }
}
