using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Profiles;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// Each patient's contribution to a profile: a 1 for the count, and for each column a 1 in the bin of their value.
/// A patient with several rows contributes the mean. The vector is scaled to a norm of at most 1, and its layout
/// follows from the dictionary alone.
/// </summary>
internal sealed class ProfileQuery : IPatientVectors
{
    private readonly ImmutableArray<ProfileHistogram> _histograms;
    private readonly ImmutableArray<Column?> _columns;
    private readonly ILookup<int, int> _rowsOfPatient;

    public ProfileQuery(DataDictionary dictionary, PatientRecords records)
    {
        // A pattern can stand for thousands of columns, whose noise would hide all the others.
        _histograms = [.. dictionary.Entries.Where(column => !column.IsPattern).Select(HistogramBins.Choose)];
        _columns = [.. _histograms.Select(histogram => records.Table.Find(histogram.Name))];
        _rowsOfPatient = records.Rows.Index().ToLookup(row => records.Patients[row.Index], row => row.Item);
        Patients = records.Count;
    }

    public int Patients { get; }

    /// <summary>The count, and then each column's bins, followed by its missing values.</summary>
    public int Length => 1 + _histograms.Sum(histogram => histogram.Bins.Length + 1);

    // The norm of a patient's vector before it is scaled.
    private double Norm => Math.Sqrt(1 + _histograms.Length);

    public ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken cancellationToken)
    {
        var rows = _rowsOfPatient[patient].ToList();
        vector.Span[0] = 1 / Norm;
        var offset = 1;
        foreach (var (histogram, column) in _histograms.Zip(_columns))
        {
            foreach (var row in rows)
                vector.Span[offset + FindBin(histogram, column, row)] += 1 / Norm / rows.Count;
            offset += histogram.Bins.Length + 1;
        }
        return ValueTask.CompletedTask;
    }

    /// <summary>Fills a profile with the counts of a noisy sum.</summary>
    /// <param name="deviation">The standard deviation of the noise in each number of the sum.</param>
    public DatasetProfile Read(DatasetProfile empty, double[] noisySum, double deviation)
    {
        var counts = Array.ConvertAll(noisySum, sum => (long)Math.Round(sum * Norm));
        var columns = new List<ProfileHistogram>();
        var offset = 1;
        foreach (var histogram in _histograms)
        {
            var end = offset + histogram.Bins.Length;
            columns.Add(histogram with { Counts = [.. counts[offset..end]], Missing = counts[end] });
            offset = end + 1;
        }

        // Each column adds up to the number of patients too, with the noise of all its bins.
        var weight = 1 + columns.Sum(column => 1.0 / (column.Bins.Length + 1));
        var total = counts[0] + columns.Sum(one => (one.Counts.Sum() + one.Missing) / (one.Bins.Length + 1.0));
        var margin = DatasetProfile.DeviationsPerMargin * deviation * Norm;
        return empty with
        {
            Patients = (long)Math.Round(total / weight),
            PatientsMargin = Math.Ceiling(margin / Math.Sqrt(weight)),
            CountMargin = Math.Ceiling(margin),
            Columns = [.. columns],
        };
    }

    private static int FindBin(ProfileHistogram histogram, Column? column, int row)
    {
        if (column is null || column.IsMissing(row))
            return histogram.Bins.Length;
        if (histogram.Bins.Length == 1)
            return 0;
        if (!histogram.Edges.IsEmpty)
            return histogram.Edges.Count(edge => edge <= column.Number(row));
        var bin = column.IsText ? histogram.Bins.IndexOf(column.Text(row)!) : (int)column.Number(row);
        return bin >= 0 && bin < histogram.Bins.Length ? bin : histogram.Bins.Length;
    }
}
