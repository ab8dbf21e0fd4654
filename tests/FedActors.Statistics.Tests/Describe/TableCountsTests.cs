using CsCheck;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Describe;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using MathNet.Numerics.Distributions;

namespace FedActors.Statistics.Tests.Describe;

/// <summary>The sum of the hospitals' answers is what one large table would answer.</summary>
public class TableCountsTests
{

    private static readonly TargetPlan Ill = new() { Column = "ill", Kind = OutcomeKind.Binary };

    // Nearly all values of a skewed column lie in one of many equal ranges.
    [Test]
    public void Quantiles_of_a_skewed_column_are_close_and_never_below_its_smallest_value()
    {
        double[] values = [.. Enumerable.Range(1, 4000).Select(i => Math.Exp(2 * Normal.InvCDF(0, 1, i / 4001.0)))];
        var column = Describe(values).Columns.Single();
        Assert.That(column.Quantiles.Zip((double[])[.05, .25, .5, .75, .95]),
            Has.All.Matches<(double Value, double Share)>(one =>
            Math.Abs(Math.Log(one.Value) - 2 * Normal.InvCDF(0, 1, one.Share)) < 0.05));
    }

    [Test]
    public void The_median_of_a_skewed_negative_column_is_close()
    {
        double[] values = [.. Enumerable.Range(1, 4000).Select(i => -Math.Exp(2 * Normal.InvCDF(0, 1, i / 4001.0)))];
        Assert.That(Describe(values).Columns.Single().Quantiles[2], Is.EqualTo(-1).Within(0.05));
    }

    [Test]
    public void Quantiles_of_a_score_from_0_to_100_are_exact_although_its_deviation_is_large()
    {
        double[] values = [.. Enumerable.Range(0, 1000).Select(i => i < 100 ? 5.0 : i < 400 ? 35 : 100)];
        Assert.That(Describe(values).Columns.Single().Quantiles, Is.EqualTo(new double[] { 5, 35, 100, 100, 100 }));
    }

    [Test]
    public void A_target_with_several_words_gives_a_cross_table()
    {
        string[] arms = [.. Enumerable.Range(0, 92).Select(i => i >= 90 ? "other" : $"{"CAB"[i % 3]}")];
        var described =
            Describe(new TargetPlan { Column = "arm", Classes = ["A", "B", "C", "other"] }, MadeUpColumns.RecordsOf(92,
            MadeUpColumns.Words("x", arms.Select((arm, i) => arm == "A" || i % 2 == 0 ? "f" : "m")),
            MadeUpColumns.Words("arm", arms)));
        Assert.That(
            described.Groups, Is.EqualTo((TargetGroup[])[new("A", 30), new("B", 30), new("C", 30), new("other", 2)]));
        Assert.That(described.Columns.Single().Words.Select(word => word.ByTarget),
            Is.EqualTo((long[][])[[30, 15, 15, 1], [0, 15, 15, 1]]));
    }

    [Test]
    public void Each_count_is_of_patients_also_if_they_have_several_records() =>
        Gen.Select(Gen.Int[0, 60], Gen.Int[0, 2].Select(k => k == 0 ? null : $"word {k}"), Gen.Bool)
            .Array[150, 300].Sample(visits =>
        {
            visits = [.. visits.OrderBy(visit => visit.Item1)];
            var described = Describe(Ill, Visits([.. visits.Select(visit => visit.Item1)],
                MadeUpColumns.Words("x", visits.Select(visit => visit.Item2)),
                new Column("ill", [.. visits.Select(visit => visit.Item3 ? 1.0 : 0)])));
            long Patients(Func<string?, bool, bool> fits) =>
                visits.Where(visit => fits(visit.Item2, visit.Item3)).DistinctBy(visit => visit.Item1).Count();
            var column = described.Columns.Single();
            Assert.That(described.Positives, Is.EqualTo(Patients((_, isIll) => isIll)));
            Assert.That(column.Missing, Is.EqualTo(Patients((_, _) => true) - Patients((x, _) => x is not null)));
            Assert.That(column.KnownByTarget[0], Is.EqualTo(Patients((x, isIll) => x is not null && !isIll)));
            Assert.That(column.Words, Has.Length.EqualTo(2));
            foreach (var word in column.Words)
                Assert.That((word.Patients, word.ByTarget[1]),
                    Is.EqualTo((Patients((x, _) => x == word.Word), Patients((x, isIll) => x == word.Word && isIll))));
        }, iter: 20);

    [TestCase(1, TestName = "A yes in 30 records of one patient is hidden")]
    [TestCase(77, TestName = "A number in 30 records of one patient is hidden")]
    public void The_values_of_one_patient_with_many_records_are_hidden(double value)
    {
        int[] patients = [.. Enumerable.Range(0, 130).Select(i => Math.Max(0, i - 29))];
        var others = value == 1 ? 0 : double.NaN;
        var column = Publish(
            Describe(Ill, Visits(patients, new Column("x", [.. patients.Select(one => one == 0 ? value : others)]),
            new Column("ill", [.. patients.Select(one => one % 2.0)])))).Columns.Single();
        Assert.That((double[])[column.Mean, column.MediansByTarget[0], .. column.Quantiles], Is.All.NaN);
    }

    [TestCase(2)]
    [TestCase(200)]
    public void A_patient_with_most_of_the_records_counts_once(int records)
    {
        // The first patient is one of 30 who are not ill.
        int[] patients = [.. Enumerable.Range(1 - records, records + 59).Select(i => Math.Max(0, i))];
        var column = Publish(Describe(Ill, Visits(patients, new Column("x", [.. patients.Select(one => 5.0 + one)]),
            new Column("ill", [.. patients.Select(one => one % 2.0)])))).Columns.Single();
        Assert.That(column.Mean, Is.EqualTo(34.5).Within(1e-9));
        Assert.That(column.MediansByTarget, Is.EqualTo([34.0, 35]).Within(1));
    }

    /// <param name="patients">The patient of each row, ascending.</param>
    private static PatientRecords Visits(int[] patients, params Column[] columns)
    {
        var records = MadeUpColumns.RecordsOf(patients.Length, columns);
        return PatientRecords.Of(records.Table, records.Rows, patients);
    }

    private static PatientStatistics Describe(double[] values, Func<int, double>? ill = null) =>
        Describe(Ill, MadeUpColumns.RecordsOf(values.Length, new Column("x", values),
            new Column("ill", [.. Enumerable.Range(0, values.Length).Select(ill ?? (i => i % 2))])));

    private static PatientStatistics Describe(TargetPlan target, PatientRecords records)
    {
        var words = records.Table.Find("x")!.DistinctValues;
        var input = new DeclaredColumn("x", words.IsEmpty ? ColumnType.Number : ColumnType.Category) { Values = words };
        var table = new TableCounts([input], target.AsInput());
        var quantiles = new TableQuantiles(table, table.Read(table.Count(records)));
        var histograms = quantiles.ReadHistograms([.. quantiles.CountHistograms(records)]);
        return quantiles.Describe(histograms.ConvertAll(one => new RefinedColumn(one, [null, null], All: null)));
    }

    private static PatientStatistics Publish(PatientStatistics statistics) => PublishedStatistics.Read(
        PublishedStatistics.Add(statistics, [], new("job", "describe", []) { MinimumCount = 10 }));
}
