using CsCheck;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Export;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Tables;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;
using MathNet.Numerics.Distributions;

namespace FedActors.Analyses.Tests.Describe;

/// <summary>The sum of the hospitals' answers is what one large table would answer.</summary>
public class PreparationStatisticsTests
{
    private static readonly JobPlan Plan = new(
        "job", 1, 0, new ModelPlan(ModelKind.LogisticRegression, []),
        new TrainingPlan(Algorithm.FedAvg, 1, 1, 1, null, 0),
        new CohortPlan(3, 1, TimeSpan.FromMinutes(1), [], 0, 1),
        new SecureAggregationPlan(true, 32, 8, WeightCap: 40, TimeSpan.FromMinutes(1)),
        new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.Auto));

    private static readonly TargetPlan Ill = new() { Column = "ill", Kind = OutcomeKind.Binary };

    // A date in seconds has a mean that is far larger than its deviation.
    [TestCase(0)]
    [TestCase(1e9)]
    public void Means_and_deviations_are_those_of_the_pooled_table(double offset) =>
        Gen.Double[-1000, 1000].Array[1, 60].Array[1, 9].Sample(hospitals =>
        {
            hospitals = [.. hospitals.Select(values => values.Select(value => offset + value).ToArray())];
            double[] all = [.. hospitals.SelectMany(values => values)];
            if (all.Length < 3 || all.Max() - all.Min() < 100)     // a column that hardly varies is no input
                return;
            var input = Complete([new InputPlan("x")], [.. hospitals.Select(values => RecordsOf(values))])
                .Inputs.Single();
            var mean = offset + all.Average(value => value - offset);
            var deviation = Math.Sqrt(all.Average(value => (value - mean) * (value - mean)));
            Assert.That(input.Centre, Is.EqualTo(mean).Within(1e-12 * deviation + 1e-15 * Math.Abs(mean)));
            Assert.That(input.Scale, Is.EqualTo(deviation).Within(1e-12 * deviation + 1e-15 * Math.Abs(mean)));
        });

    [Test]
    public void Columns_of_0_and_1_stay_as_they_are_and_gaps_are_marked_if_enough_patients_have_one()
    {
        var gaps = Enumerable.Range(0, 40).Select(i => i % 3 == 0 ? double.NaN : i % 2).ToArray();
        var input = Complete([new InputPlan("x")], RecordsOf(gaps), RecordsOf(gaps)).Inputs.Single();
        Assert.That((input.Kind, input.Centre, input.Scale, input.MarksMissing),
            Is.EqualTo((ColumnKind.Number, 0, 1, true)));
        Assert.That(input.Fill, Is.EqualTo(0.5).Within(1e-12));
        gaps[^1] = 1;
        Assert.That(Complete([new InputPlan("x")], RecordsOf(gaps[20..])).Inputs.Single().MarksMissing, Is.False);
    }

    [Test]
    public void The_model_of_a_hub_gets_the_share_of_positive_patients_as_its_threshold()
    {
        using var files = new PatientFiles();
        var table = files.Read("SELECT range AS x, range < 37 AS ill FROM range(300)");
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        var open = Plan.With(new Preparation([new InputPlan("x")], Ill));
        var sums = new double[PreparationStatistics.Before(open).Length];
        Question.Answer(PreparationStatistics.Before(open).Questions, new Records(table, rows, rows), sums);
        var result = new JobResult("job", "train", []).WithModel(PreparationStatistics.Complete(open, sums));

        Assert.That(TrainedModel.Read(result, GlobalModel.Of([1, 0])).Threshold, Is.EqualTo(0.12));
        var withNoise = open with { Privacy = new PrivacyPlan(PrivacyMode.PatientLocal) };
        Assert.That(Preparation.Of(PreparationStatistics.Complete(withNoise, sums).Model).Target.Share, Is.Null);
    }

    private static Preparation Complete(InputPlan[] inputs, TargetPlan target, List<string> notes, Records[] hospitals)
    {
        var job = Plan with { Model = new Preparation([.. inputs], target).In(Plan.Model) };
        var sums = SumOf(PreparationStatistics.Before(job), hospitals);
        var complete = PreparationStatistics.Complete(job, sums, notes);
        Assert.That(complete.Patients, Is.EqualTo(hospitals.Sum(one => one.Rows.Length)));
        return Preparation.Of(complete.Model);
    }

    // Mimics a secure sum, which adds whole numbers up to a limit.
    private static double[] SumOf(Questionnaire job, Records[] hospitals)
    {
        var sums = new double[job.Length];
        foreach (var records in hospitals)
        {
            var own = new double[sums.Length];
            Question.Answer(job.Questions, records, own);
            Assert.That(own, Is.All.InRange(0, SumStep.LargestNumber));
            Assert.That(own, Is.All.Matches<double>(double.IsInteger));
            Add(own, sums);
        }
        return sums;
    }

    private static void Add(double[] own, double[] sums)
    {
        for (var i = 0; i < sums.Length; i++)
            sums[i] += own[i];
    }

    // Every second patient is ill.
    private static Records RecordsOf(params double[] values) => MadeUpColumns.RecordsOf(
        values.Length, new Column("x", [.. values]), new Column("ill", [.. values.Select((_, i) => i % 2.0)]));
}
