using FedActors.Core.Numerics;

namespace FedActors.Tables.Checks;

/// <summary>The sums that give the mean and the deviation of some numbers.</summary>
/// <param name="Patients">The patients whose rows these are. They decide how sure the mean is.</param>
internal sealed record PowerSums(double Patients, double Rows, double Sum, double Squares)
{
    public const int Length = 4;

    // A smaller deviation, as a share of the mean, is lost in the rounding of the squares.
    private const double Rounding = 1e-6;

    public double Mean => Sum / Math.Max(1, Rows);

    public double Deviation =>
        Math.Max(Math.Sqrt(Math.Max(0, Squares / Math.Max(1, Rows) - Mean * Mean)), Rounding * Math.Abs(Mean));

    /// <param name="values">One for each row of the sample. NaN does not count.</param>
    public static PowerSums Add(PatientSample sample, double[] values) =>
        Add(KnownValues.Of(values)) with { Patients = sample.CountPatients(values) };

    /// <summary>Gives each patient the same weight, however many rows they have.</summary>
    /// <param name="values">One for each row of the sample. NaN does not count.</param>
    public static PowerSums AddByPatient(PatientSample sample, double[] values)
    {
        var patients = sample.Records.Patients.Zip(values).Where(row => !double.IsNaN(row.Second))
            .ToLookup(row => row.First, row => row.Second);
        var sum = patients.Sum(rows => rows.Average());
        var squares = patients.Sum(rows => rows.Average(x => x * x));
        return new PowerSums(patients.Count, patients.Count, sum, squares);
    }

    /// <param name="values">One for each patient.</param>
    public static PowerSums Add(double[] values)
    {
        var (sum, squares) = KnownValues.AddPowers(values);
        return new PowerSums(values.Length, values.Length, sum, squares);
    }

    public static PowerSums Read(ReadOnlySpan<double> numbers) => new(numbers[0], numbers[1], numbers[2], numbers[3]);

    public double[] ToNumbers() => [Patients, Rows, Sum, Squares];
}
