using System.Collections.Immutable;
using CsCheck;
using FedActors.Statistics.Describe;

namespace FedActors.Statistics.Tests.Describe;

/// <summary>No displayed number describes fewer than 10 patients.</summary>
public sealed class SmallCountsTests
{
    [Test]
    public void A_hidden_word_does_not_follow_from_the_others() =>
        Assert.That(Shown(Words(50, 30, 4)).Words.Select(word => word.Patients), Is.EqualTo((long[])[50, -1, -1]));

    [Test]
    public void Two_hidden_words_hide_each_other() =>
        Assert.That(Shown(Words(50, 30, 8, 7)).Words.Select(word => word.Patients), Is.EqualTo((long[])[50, 30, -1, -1]));

    // Most of the 100 patients have several words.
    [TestCase(new long[] { 60, 55, 4 }, new long[] { 60, 55, -1 })]
    [TestCase(new long[] { 97, 55, 20 }, new long[] { -1, 55, 20 })]
    [TestCase(new long[] { 60, 35, 8, 7 }, new long[] { 60, -1, -1, -1 })]
    public void The_total_tells_no_small_count_if_patients_have_several_words(long[] counts, long[] shown) =>
        Assert.That(Shown(Words([.. counts]) with { Known = 100 }).Words.Select(word => word.Patients), Is.EqualTo(shown));

    [TestCase(0.3, 0.29, 0.31, 0.3, 0.29, TestName = "Large groups are shown")]
    [TestCase(0.3, 0.05, 0.55, 0.3, double.NaN, TestName = "A small part of one group hides both groups")]
    [TestCase(0.96, 0.96, 0.96, double.NaN, double.NaN, TestName = "A share tells of the others, too")]
    public void A_share_that_reveals_a_small_count_is_hidden(
        double all, double no, double yes, double shown, double shownNo)
    {
        var column = Shown(new ColumnDescription("x", "", 200, 0, all, 0.5, [], [no, yes], [])
        {
            IsBinary = true,
            KnownByTarget = [100, 100],
        });
        Assert.That((column.Mean, column.MediansByTarget[0]), Is.EqualTo((shown, shownNo)));
    }

    [Test]
    public void A_number_that_few_patients_have_is_hidden()
    {
        var column = Shown(new ColumnDescription("x", "", 9, 191, 5, 1, [3, 4, 5, 6, 7], [5, 5], []) { KnownByTarget = [4, 5] });
        Assert.That((double[])[column.Mean, column.Deviation, .. column.Quantiles, .. column.MediansByTarget], Is.All.NaN);
        Assert.That((column.Known, column.Missing), Is.EqualTo((-1, -1)));
    }

    [Test]
    public void A_small_group_and_the_next_larger_one_are_hidden_but_the_others_are_shown()
    {
        var shown = CrossTable([[50, 40], [30, 35], [12, 14], [2, 1]]);
        Assert.That(shown.Groups.Select(group => group.Patients), Is.EqualTo((long[])[90, 65, -1, -1]));
        Assert.That(shown.Columns[0].Words.Select(word => word.ByTarget), Is.EqualTo((long[][])[[50, 30, -1, -1], [40, 35, -1, -1]]));
    }

    // Readers can subtract the cells that they see from the total of a row or of a column.
    [Test]
    public void No_row_or_column_of_a_cross_table_tells_a_small_count() =>
        Gen.Int[2, 4].SelectMany(words => Gen.OneOf(Gen.Long[0, 12], Gen.Long[10, 90], Gen.Long[10, 90]).Array[words].Array[2, 5])
            .Sample(cells =>
            {
                var shown = CrossTable(cells);
                // A table of fewer than ten patients shows no column.
                var words = shown.Columns.SelectMany(column => column.Words).ToList();
                var rows = words.Select(word => (Total: word.Patients, Cells: word.ByTarget.ToArray()));
                var columns = shown.Groups.Select((group, g) => (Total: group.Patients, Cells: words.Select(word => word.ByTarget[g]).ToArray()));
                return rows.Concat(columns).All(line => line.Cells.Append(line.Total - line.Cells.Sum(cell => Math.Max(0, cell)))
                    .All(count => count is <= 0 or >= 10));
            });

    // One array of counts for each group.
    private static PatientStatistics CrossTable(long[][] cells)
    {
        ImmutableArray<long> sizes = [.. cells.Select(group => group.Sum())];
        var column = new ColumnDescription("x", "", sizes.Sum(), 0, double.NaN, double.NaN, [], [],
            [.. cells[0].Select((_, w) => new WordCount($"{w}", cells.Sum(group => group[w]), [.. cells.Select(group => group[w])]))])
        {
            KnownByTarget = sizes,
        };
        return new PatientStatistics(
                3, sizes.Sum(), sizes.Sum(), [.. sizes.Select((size, g) => new TargetGroup($"{g}", size))], [column])
            .WithoutSmallCounts(10);
    }

    [Test]
    public void Nothing_is_shown_of_fewer_patients_than_the_minimum()
    {
        var shown = new PatientStatistics(1, 1, 1, [new("no", 0), new("yes", 1)], [Words(1)]).WithoutSmallCounts(10);
        Assert.That((shown.Hospitals, shown.Patients, shown.Groups.Length, shown.Columns.Length), Is.EqualTo((0, -1, 0, 0)));
    }

    [Test]
    public void A_column_with_few_values_does_not_name_them() => Assert.That(Shown(Words(2)).Words, Is.Empty);

    private static ColumnDescription Words(params ImmutableArray<long> counts) => new(
        "x", "", counts.Sum(), 0, double.NaN, double.NaN, [], [], [.. counts.Select((count, i) => new WordCount($"{i}", count, []))]);

    private static ColumnDescription Shown(ColumnDescription column) =>
        new PatientStatistics(3, 200, 200, [], [column]).WithoutSmallCounts(10).Columns.Single();
}
