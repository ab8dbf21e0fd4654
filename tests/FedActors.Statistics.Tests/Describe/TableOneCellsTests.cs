using System.Collections.Immutable;
using CsCheck;
using FedActors.Core.Results;
using FedActors.Statistics.Describe;

namespace FedActors.Statistics.Tests.Describe;

/// <summary>What the gate leaves of a Table 1, with a minimum count of 10.</summary>
public sealed class TableOneCellsTests
{
    [TestCase(new long[] { 50, 30, 4 }, new long[] { 50, -1, -1 })]
    [TestCase(new long[] { 50, 30, 8, 7 }, new long[] { 50, 30, -1, -1 })]
    public void A_hidden_count_does_not_follow_from_the_others(long[] counts, long[] shown)
    {
        var words = ReadColumn(Publish(Tabulate([[0, .. counts]]))).Words;

        Assert.That(words.Select(word => word.Patients), Is.EqualTo(shown));
    }

    // Most of the 100 patients have several words.
    [TestCase(new long[] { 60, 55, 4 }, new long[] { 60, 55, -1 })]
    [TestCase(new long[] { 97, 55, 20 }, new long[] { -1, 55, 20 })]
    public void The_total_tells_no_small_count_if_patients_have_several_words(long[] counts, long[] shown)
    {
        var column = Tabulate([[0, .. counts]]).Columns[0] with { Known = 100, KnownByTarget = [] };

        var words = ReadColumn(Publish(new PatientStatistics(3, 100, 200, [], [column]))).Words;

        Assert.That(words.Select(word => word.Patients), Is.EqualTo(shown));
    }

    [Test]
    public void A_few_missing_values_hide_the_shares_of_yes_and_no_but_not_its_counts()
    {
        var column = new ColumnDescription("x", "", 198, 2, 70 / 198.0, 0.5, [], [30 / 98.0, 0.4], [])
        {
            IsBinary = true,
            KnownByTarget = [98, 100],
        };

        var result = Publish(new PatientStatistics(3, 200, 200, [new("a", 100), new("b", 100)], [column]));

        Assert.That(ReadRow(result, "patients"), Is.EqualTo([70, 30, 40]));
        Assert.That(ReadRow(result, "share"), Is.EqualTo([double.NaN, double.NaN, 0.4]));
        Assert.That(ReadRow(result, "missing"), Is.EqualTo([double.NaN, double.NaN, 0]));
        var shown = ReadColumn(result);
        Assert.That((double[])[shown.Mean, shown.Deviation, shown.MediansByTarget[0]], Is.All.NaN);
        Assert.That((shown.Known, shown.Missing), Is.EqualTo((-1, -1)));
        Assert.That(result.Tests!.Value.Select(test => test.P), Is.Not.Empty.And.All.NaN);
    }

    // A reader subtracts the cells that she sees from the total of a row or of a column.
    [Test]
    public void No_row_or_column_tells_a_small_count_and_the_description_shows_what_the_table_shows() =>
        GenerateCells().Sample(cells =>
        {
            var result = Publish(Tabulate(cells));

            var rows = PatientsRow.Table.Read(result).Where(row => row.Statistic != "share")
                .Select(row => row.Figures.ToArray()).ToList();
            var columns = rows[0].Select((_, line) => rows.Select(row => row[line]).ToArray());
            foreach (var line in rows.Concat(columns))
                Assert.That(line.Append(line[0] - line[1..].Where(double.IsFinite).Sum()), Has.None.InRange(1, 9));
            Assert.That(rows[0], Has.None.NaN);
            var described = ReadColumn(result).Words.Select(word => word.ByTarget.Prepend(word.Patients));
            Assert.That(described, Is.EqualTo(rows[1..^1].Select(row => row.Select(one => one >= 0 ? one : -1))));
        }, iter: 200);

    [Test]
    public void With_a_minimum_count_of_1_nothing_is_hidden() =>
        GenerateCells().Sample(cells => Publish(Tabulate(cells), minimum: 1).Hidden is null, iter: 20);

    // Rule 1 leaves no small group.
    private static Gen<long[][]> GenerateCells() => Gen.Int[3, 5]
        .SelectMany(words => Gen.OneOf(Gen.Long[0, 12], Gen.Long[10, 90], Gen.Long[10, 90]).Array[words].Array[2, 5])
        .Where(groups => groups.All(group => group.Sum() >= 10));

    // For each group: its missing values, and then its patients with each word. One group divides nobody.
    private static PatientStatistics Tabulate(long[][] cells)
    {
        var patients = cells.Sum(group => group.Sum());
        var missing = cells.Sum(group => group[0]);
        var groups = cells.Length > 1 ? cells : [];
        var words = Enumerable.Range(1, cells[0].Length - 1)
            .Select(k => new WordCount($"{k}", cells.Sum(group => group[k]), [.. groups.Select(group => group[k])]));
        var column = new ColumnDescription(
            "x", "", patients - missing, missing, double.NaN, double.NaN, [], [], [.. words])
        {
            KnownByTarget = [.. groups.Select(group => group[1..].Sum())],
        };
        ImmutableArray<TargetGroup> sizes = [.. groups.Select((group, k) => new TargetGroup($"{k}", group.Sum()))];
        return new PatientStatistics(3, patients, patients, sizes, [column]);
    }

    private static JobResult Publish(PatientStatistics statistics, int minimum = 10) => CellSuppression.Apply(
        PublishedStatistics.Add(statistics, [], new JobResult("job", "describe", []) { MinimumCount = minimum }));

    private static ColumnDescription ReadColumn(JobResult result) => PublishedStatistics.Read(result).Columns.Single();

    private static IEnumerable<double> ReadRow(JobResult result, string statistic) =>
        PatientsRow.Table.Read(result).Single(row => row.Column == "x" && row.Statistic == statistic).Figures;
}
