using CsCheck;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Tests.Results;

public sealed class CellSuppressionTests
{
    private const int Any = CrossTable.Any;

    private static readonly JobResult Empty = new("job", "test", []) { MinimumCount = 5 };

    private static readonly Gen<double[]> Tables =
        Gen.OneOf(Gen.Int[0, 6], Gen.Int[5, 40]).Select(count => (double)count).Array[6];

    [TestCase(new double[] { 2, 30, 20 }, new[] { double.NaN, 30, double.NaN, 52 })]
    [TestCase(new double[] { 3, 4, 20 }, new[] { double.NaN, double.NaN, 20, 27 })]
    [TestCase(new double[] { 1, 2, 20, 30 }, new[] { double.NaN, double.NaN, double.NaN, 30, 53 })]
    [TestCase(new double[] { 2, 0, 20, 30 }, new[] { double.NaN, 0, double.NaN, 30, 52 })]
    [TestCase(new double[] { 5, 0, 20 }, new double[] { 5, 0, 20, 25 })]
    public void A_small_count_is_hidden_with_the_smallest_one_that_would_give_it(double[] counts, double[] shown)
    {
        var table = new CrossTable([Name("kind", counts.Length)], counts);
        int[][] places = [.. counts.Select(int[] (_, level) => [level]), [Any]];

        Assert.That(Publish(table, places, Empty), Is.EqualTo(shown));
    }

    [Test]
    public void Each_small_cell_and_margin_could_have_another_count_and_no_shown_count_would_change()
    {
        int[][] places = [.. from row in Enumerable.Range(Any, 3) from column in Enumerable.Range(
            Any, 4) select new[] { row, column }];
        List<double[]> steps = [[]];
        for (var cell = 0; cell < 6; cell++)
            steps = [.. from before in steps from step in Enumerable.Range(-1, 3) select (double[])[.. before, step]];
        Tables.Sample(counts =>
        {
            var table = Tabulate(counts);
            var shown = Publish(table, places, Empty);
            var alike = steps.Where(step => step.Zip(counts).All(one => one.First == 0 || one.Second > 0))
                .Select(step => Tabulate([.. counts.Zip(step, (count, change) => count + change)]))
                .Where(other =>
                    places.Zip(shown).All(one => double.IsNaN(one.Second) || other.Count(one.First) == one.Second))
                .ToList();
            foreach (var small in places.Where(place => table.Count(place) is > 0 and < 5))
                Assert.That(alike.Exists(other => other.Count(small) != table.Count(small)));
            Assert.That(Publish(table, places, Empty with { MinimumCount = 1 }), Has.None.NaN);
        }, iter: 60);

        static CrossTable Tabulate(double[] counts) => new([Name("arm", 2), Name("kind", 3)], counts);
    }

    // The first two columns have 1 + 2 patients in their last row. Their totals minus the rest would give these 3.
    [Test]
    public void No_small_sum_of_some_small_cells_follows_from_the_rest()
    {
        var table = new CrossTable([Name("sex", 3), Name("stage", 3)], [106, 104, 107, 103, 113, 100, 1, 2, 1]);
        int[][] places = [[Any, 0], [Any, 1], [0, Any], [1, 0], [1, 1], [0, 2]];

        Assert.That(Publish(table, places, Empty), Has.One.NaN);
    }

    [TestCase(4, 4, true)]
    [TestCase(4, 5, false)]
    public void A_total_of_levels_that_overlap_is_only_as_large_as_its_largest_part(int one, int other, bool isSmall)
    {
        var table = new CrossTable([Name("arm", 2), Name("side", 2) with { Overlaps = true }], [one, other, 50, 60]);

        Assert.That(table[0, Any].HasSmall(minimum: 5), Is.EqualTo(isSmall));
        Assert.That(() => table.Count(0, Any), Throws.InvalidOperationException);
        Assert.That(table.Count(Any, 0), Is.EqualTo(one + 50));
    }

    [Test]
    public void The_events_of_the_flow_and_a_coefficient_are_one_table()
    {
        var table = new CrossTable([Name("arm", 2), Dimension.Event], [93, 7, 96, 4]);
        var draft = (Empty with { Patients = new PatientCounts(200, 200, 0, 11, []) })
            .AddTerm(Describe("risk"), table.Select([0], null))
            .AddTerm(Describe("adjusted"), table.Select([0], null).WithoutCounts());

        var result = CellSuppression.Apply(draft);

        Assert.That(result.Patients!.Events, Is.EqualTo(11));
        Assert.That(result.Terms, Is.EqualTo([JobResult.Term.Hide("risk"), Describe("adjusted")]));
        Assert.That(result.Hidden, Is.EqualTo(["terms/risk"]));
        Assert.That(result.Warnings.Single().Code, Is.EqualTo(JobFaults.FiguresHidden.Code()));
    }

    [Test]
    public void The_flow_gives_up_its_total_and_keeps_the_analysed_patients()
    {
        var flow = new PatientCounts(332, 300, 0, null, [new("where", 30), new("no age", 2)]);

        var shown = CellSuppression.Apply(Empty with { Patients = flow }).Patients!;

        Assert.That(shown.LeftOut.Select(one => one.Patients).Append(shown.Used).Append(shown.Total),
            Is.EqualTo([30, double.NaN, 300, double.NaN]));
    }

    [Test]
    public void A_figure_that_names_no_cells_is_never_published()
    {
        var draft = Empty.With("own", new[] { 3 }).With("words", "no number") with
        {
            MinimumCount = 1,
            Terms = [Describe("term")],
            Effects = [Describe("effect")],
            Tests = [new ResultTest("test", 3, 1, 3)],
            Covariance = [[3]],
            Tables = [new ResultTable("table", ["count"], [new ResultRow([], [3])])],
            Curves = [new ResultCurve("curve", ["x"], [[3]])],
            Description = 3,
        };

        var result = CellSuppression.Apply(draft);

        Assert.That(
            System.Text.Encoding.UTF8.GetString(result.ToBytes()), Does.Not.Contain("3").And.Contain("no number"));
        Assert.That(result.Warnings.Single().Code, Is.EqualTo(JobFaults.FigureWithoutCells.Code()));
    }

    // Each key with numbers is a figure, or describes the job and not its patients.
    [Test]
    public void A_new_key_of_the_result_must_be_placed_before_or_behind_the_suppression()
    {
        string[] figures = ["Patients", "Terms", "Effects", "Tests", "Covariance", "Tables", "Curves", "Description"];
        string[] ofJob =
            ["Revision", "Steps", "Warnings", "Privacy", "SecureAggregation", "MinimumCount", "Model", "Parameters"];

        var keys = typeof(JobResult).GetProperties().Where(key => !IsText(key.PropertyType)).Select(key => key.Name);

        Assert.That(keys, Is.EquivalentTo(figures.Concat(ofJob)));

        static bool IsText(Type type) => type.IsGenericType
            ? type.GenericTypeArguments.All(IsText)
            : type == typeof(string) || type == typeof(bool);
    }

    private static Dimension Name(string name, int levels) =>
        new(name, [.. Enumerable.Range(0, levels).Select(level => $"{level}")]);

    private static JobResult.Term Describe(string name) => new(name, 3, 3, 3, 3, 3);

    private static double[] Publish(CrossTable table, int[][] places, JobResult result)
    {
        var counts = new ResultTable(
            "counts", ["patients"], [.. places.Select(place => new ResultRow([], [table.Count(place)]))]);
        var shown = CellSuppression.Apply(result.Add(counts, (row, _) => table[places[row]]));
        return [.. shown.Tables[0].Rows.Select(row => row.Values[0])];
    }
}
