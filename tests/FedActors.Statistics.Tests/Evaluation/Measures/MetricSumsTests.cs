using System.Text.Json;
using System.Text.Json.Nodes;
using CsCheck;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Tests.Evaluation.Measures;

public sealed class MetricSumsTests
{
    private static readonly Metric Dice = new("dice", 0, 1, IsHigherBetter: true);

    [Test]
    public void The_interval_is_that_of_a_t_test()
    {
        // R: t.test(sleep$extra[sleep$group == 1])
        var hours = new Metric("hours", -24, 24, IsHigherBetter: true);
        var sums = MetricSums.FromValues(hours, [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0]);

        var own = sums.Estimate(minPatients: 1)!;

        Assert.That(
            new[] { own.Mean, own.Low, own.High }, Is.EqualTo(new[] { 0.75, -0.5297804, 2.0297804 }).Within(1e-7));
    }

    [Test]
    public void The_counts_of_several_hospitals_add_up_to_the_sums_of_all_patients() =>
        Gen.Double[0, 1].Array[0, 300].Array[1, 6].Sample(hospitals =>
        {
            var totals = new double[MetricSums.Length];
            var counts = new double[MetricSums.Length];
            foreach (var values in hospitals)
            {
                MetricSums.Write([MetricSums.FromValues(Dice, values)], counts);
                Assert.That(counts, Is.All.InRange(0.0, uint.MaxValue));
                totals = [.. totals.Zip(counts, (total, count) => total + count)];
            }
            var pooled = MetricSums.FromValues(Dice, [.. hospitals.SelectMany(values => values)]);
            Assert.That(MetricSums.Read([new(Dice, 0)], totals)[0], Is.EqualTo(pooled));
        });

    [Test]
    public void A_patient_without_a_value_is_left_out()
    {
        var sums = MetricSums.FromValues(Dice, [0.5, double.NaN, 0.7]);

        Assert.That((sums.Tested, sums.Patients, sums.Estimate(2)!.Mean), Is.EqualTo((3L, 2L, 0.6)));
        Assert.That(sums.Estimate(minPatients: 3), Is.Null);
    }

    [Test]
    public void A_value_outside_the_range_is_refused_and_not_cut(
        [Values(-0.01, 88, double.PositiveInfinity)] double value) =>
        Assert.That(() => MetricSums.FromValues(Dice, [value]), Throws.TypeOf<FormatException>());

    [Test]
    public void Sums_that_no_patients_can_have_give_no_mean()
    {
        var counts = new double[MetricSums.Length];
        MetricSums.Write([MetricSums.FromValues(Dice, [1, 1])], counts);
        counts[4 * MetricSums.Length / 5 - 1]++;

        Assert.That(MetricSums.Read([new(Dice, 0)], counts)[0].Estimate(1), Is.Null);
    }

    [Test]
    public void A_file_has_a_declared_metric_under_its_name_even_if_a_built_in_one_has_that_name()
    {
        var metrics = new EvaluatedMetrics
        {
            Auroc = 0.8,
            Accuracy = 0.1,
            AccuracyInterval = new Interval(0, 0.2),
            Own = [new(Dice, 0.5, 0.4, 0.6, 20), new(Metric.Accuracy, 0.777, double.NaN, double.NaN, 20)],
        };

        var text = JsonSerializer.Serialize(metrics, MetricsJson.Compact);

        var file = JsonNode.Parse(text)!;
        Assert.That(
            ((double)file["dice"]!, (double)file["accuracy"]!, (double)file["auroc"]!), Is.EqualTo((0.5, 0.777, 0.8)));
        Assert.That((file["diceInterval"]!.ToJsonString(), file["accuracyInterval"]),
            Is.EqualTo(("[0.4,0.6]", (JsonNode?)null)));
        var again = JsonSerializer.Deserialize<EvaluatedMetrics>(text, MetricsJson.Compact);
        Assert.That(JsonSerializer.Serialize(again, MetricsJson.Compact), Is.EqualTo(text));
    }

    [Test]
    public void No_key_of_a_file_can_be_declared_as_a_metric_unless_it_is_one()
    {
        var keys =
            MetricsJson.Compact.GetTypeInfo(typeof(EvaluatedMetrics)).Properties.Select(property => property.Name);
        var written = keys.Except(["outcome", "main", "positives"])
            .Except(Metric.BuiltIn.Select(metric => metric.Name));

        Assert.That(written.Where(key => (Dice with { Name = key }).CheckDeclaration() is null), Is.Empty);
    }
}
