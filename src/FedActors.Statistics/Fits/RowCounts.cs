using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>Tells whether the rows of a fit are independent. Each number counts patients.</summary>
/// <param name="Overlapping">Patients with several rows. Periods that follow each other do not count.</param>
/// <param name="Recurring">Patients with several events in a survival model.</param>
public sealed record RowCounts(double Patients, double Overlapping, double Recurring)
{
    /// <summary>The length of <see cref="ToNumbers"/>.</summary>
    public const int Length = 3;

    /// <summary>Whether the standard errors must be cluster-robust.</summary>
    public bool IsClustered => Overlapping + Recurring > 0;

    public static RowCounts Count(PatientTable patients)
    {
        var outcomes = patients.Outcomes;
        var overlapping = 0;
        var recurring = 0;
        for (var unit = 0; unit < patients.Units; unit++)
        {
            var (first, count) = patients.GetRowRange(unit);
            if (count == 1)
                continue;
            if (outcomes.Kind == OutcomeKind.Survival && outcomes.Labels.Slice(first, count).Count(1.0) > 1)
                recurring++;
            if (outcomes.Entries.IsEmpty || HasOverlap(first, count))
                overlapping++;
        }
        return new RowCounts(patients.Units, overlapping, recurring);

        bool HasOverlap(int first, int count)
        {
            var rows = Enumerable.Range(first, count).OrderBy(row => outcomes.Times[row]).ToList();
            return rows.Zip(rows.Skip(1)).Any(pair => outcomes.Entries[pair.Second] < outcomes.Times[pair.First]);
        }
    }

    public static RowCounts Read(ReadOnlySpan<double> numbers) => new(numbers[0], numbers[1], numbers[2]);

    public double[] ToNumbers() => [Patients, Overlapping, Recurring];
}
