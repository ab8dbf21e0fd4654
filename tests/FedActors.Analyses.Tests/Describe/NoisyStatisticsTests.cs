using System.Collections.Immutable;
using CsCheck;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Tables;
using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Tests.Describe;

/// <summary>Two columns are counted, so the clip is the root of 2.</summary>
public class NoisyStatisticsTests
{
    private static readonly JobInputs Inputs = new(
        Plans.Small().Bind().Job.With(new PrivacyPlan(PrivacyMode.PatientDistributed, Epsilon: 4)),
        new Preparation(
        [
            new InputPlan("age") { Kind = ColumnKind.Number, Minimum = 0, Maximum = 100 },
            new InputPlan("sex") { Kind = ColumnKind.Category, Values = ["f", "m"] },
        ], new TargetPlan()),
        InputUse.Description);

    private static readonly SumStep Step = (SumStep)new DescribePatients(Inputs).NextStep(State.Empty)!;
    private static readonly ImmutableArray<Question> Questions = ((Questionnaire)Step.Question).Questions;

    [Test]
    public void A_patient_adds_no_more_than_the_clip_however_many_records_there_are() =>
        Gen.Select(Gen.Double[-10, 110], Gen.Int[-1, 1]).Array[1, 30].Sample(records =>
        {
            var alone = Sum([.. records], [.. records.Select(_ => 0)]);
            // A sum in doubles is rounded.
            Assert.That(Length(alone), Is.LessThanOrEqualTo(Step.Noise!.Privacy.Clip * (1 + 1e-15)));
            // The other patient's records stay as they are.
            var (own, both) = (Sum([(50, 0)], [0]), Sum([.. records, (50, 0)], [.. records.Select(_ => 0), 1]));
            Assert.That(both.Zip(own, (sum, one) => sum - one), Is.EqualTo(alone).Within(1e-12));
        });

    [Test]
    public void A_record_counts_once_in_each_column()
    {
        var sum = Sum([(50, 0), (50, 1), (50, -1)], [0, 1, 2]);
        Assert.That(sum.Sum(), Is.EqualTo(3 * 2).Within(1e-12));
        Assert.That(sum.Where(count => count > 0), Is.EqualTo(new double[] { 3, 1, 1, 1 }).Within(1e-12));
    }

    [Test]
    public void A_patient_counts_once_in_each_column_however_many_records_there_are() =>
        Gen.Select(Gen.Double[-10, 110], Gen.Int[-1, 1]).Array[1, 30].Sample(records =>
            Assert.That(Sum([.. records], [.. records.Select(_ => 0)]).Sum(), Is.EqualTo(2).Within(1e-12)));

    [TestCase(500, false)]
    [TestCase(500_000, true)]
    public void A_mean_is_shown_only_if_the_noise_hardly_moves_it(int patients, bool isShown)
    {
        // As many patients are 10 to 15 years old as 15 to 20. The noise of the high ages happens to be negative.
        double[] sums = [.. Enumerable.Range(0, Step.Question.Length).Select(k => k is 3 or 4 ? patients : k < 12 ? 19.0 : -19)];
        var statistics = PatientStatistics.Of(Questions, sums);
        Assert.That(statistics.Noise, Is.EqualTo(19));
        Assert.That(statistics.Columns[0].Mean, isShown ? Is.EqualTo(15).Within(0.02) : Is.NaN);
        Assert.That(statistics.Columns[0].Deviation, isShown ? Is.EqualTo(2.5).Within(0.2) : Is.NaN);
        Assert.That(statistics.Columns[0].Quantiles[2], Is.EqualTo(15).Within(2));
    }

    [TestCase(4, false)]
    [TestCase(400, true)]
    public void The_median_of_a_group_is_shown_only_if_the_noise_hardly_moves_it(int inEachPart, bool isShown)
    {
        var age = new InputPlan("age") { Kind = ColumnKind.Number, Minimum = 0, Maximum = 100 };
        var column = ByTarget(age, (yes, part) => part is >= 8 and <= 13 ? yes ? inEachPart : 400 : 0);
        Assert.That(column.MediansByTarget[0], Is.EqualTo(50));
        Assert.That(column.MediansByTarget[1], isShown ? Is.EqualTo(50) : Is.NaN);
    }

    [Test]
    public void Noise_in_unused_values_does_not_enlarge_a_group()
    {
        var ward = new InputPlan("ward") { Kind = ColumnKind.Category, Values = ["a", "b", "c"] };
        var column = ByTarget(ward, (_, value) => value switch { 0 => 300, 1 => 20, 2 => -20, _ => 0 });
        Assert.That(column.KnownByTarget, Is.EqualTo(new long[] { 300, 300 }));
    }

    // count: the noisy count for a value of the target, and a group of the input.
    private static ColumnDescription ByTarget(InputPlan input, Func<bool, int, double> count)
    {
        var open = new Preparation([input], new TargetPlan { Column = "died" });
        var plan = NoisyStatistics.Plan(open);
        var question = (GroupsQuestion)plan.Questions[0];
        var groups = question.Axes[1].Groups;
        // The last row of the counts holds patients without a target.
        var sums = Enumerable.Range(0, plan.Length).Select(k => k / groups < 2 ? count(k / groups == 1, k % groups) : 0);
        return PatientStatistics.Of(plan.Questions, [.. sums], leastNoise: 13).Columns[0];
    }

    [Test]
    public void Noisy_counts_give_a_survival_curve_that_never_rises()
    {
        var days = new InputPlan("days") { Kind = ColumnKind.Number, Minimum = 0, Maximum = 200 };
        var open = new Preparation([days], new TargetPlan { Time = "days", Event = "died", Kind = OutcomeKind.Survival });
        var plan = NoisyStatistics.Plan(open);
        // 23 groups of those who left alive, then 23 of those who died.
        var sums = new double[plan.Length];
        (sums[21], sums[23 + 1], sums[23 + 2]) = (750, 252, -2);
        var curve = PatientStatistics.Of(plan.Questions, sums).Survival!;
        Assert.That(curve.ShareAt(100), Is.EqualTo(0.75).Within(0.005));
        Assert.That(curve.Survival, Is.Ordered.Descending);
    }

    [Test]
    public void Listed_classes_divide_the_patients_and_those_of_other_classes_are_counted_as_left_out()
    {
        var sex = new InputPlan("sex") { Kind = ColumnKind.Category, Values = ["f", "m"] };
        var open = new Preparation([sex], new TargetPlan { Column = "arm", Classes = ["A", "B", "C"] });
        var plan = NoisyStatistics.Plan(open);
        // A, B, C, other, missing. Each has f, m, other, missing.
        var statistics = PatientStatistics.Of(plan.Questions, [60, 40, 2, -2, 30, 20, 0, 0, 10, 20, 0, 0, 70, 5, 0, 0, 2, -2, 0, 0]);
        Assert.That(statistics.Groups, Is.EqualTo((TargetGroup[])[new("A", 100), new("B", 50), new("C", 30)]));
        Assert.That(statistics.Columns[0].Words[0].ByTarget, Is.EqualTo((long[])[60, 30, 10]));
        Assert.That((statistics.Records, statistics.LeftOut), Is.EqualTo((180, 75)));
    }

    [Test]
    public void A_patient_who_is_followed_beyond_the_maximum_stays_at_risk()
    {
        var curve = Counted(Survival, ("years", [1, 5, 9, 9]), ("died", [1, 1, 0, 1])).Survival!;
        Assert.That((curve.ShareAt(1), curve.ShareAt(5), curve.LeftOut), Is.EqualTo((0.75, 0.5, 0L)).Within(1e-9));
    }

    [Test]
    public void An_event_that_is_neither_yes_nor_no_is_left_out_and_counted() =>
        Assert.That(Counted(Survival, ("years", [1, 2, 3]), ("died", [1, 2, 2])).Survival!.LeftOut,
            Is.EqualTo(2000));

    [Test]
    public void A_target_that_is_neither_yes_nor_no_is_left_out_and_counted() =>
        Assert.That(Counted(new TargetPlan { Column = "nyha" }, ("x", [0, 1, 1]), ("nyha", [1, 2, 3]))
            .LeftOut, Is.EqualTo(2000));

    [TestCase(0, true)]
    [TestCase(0.5, false)]
    public void A_column_of_0_and_1_is_shown_as_a_share(double third, bool isShare)
    {
        var column = Counted(new TargetPlan(), ("x", [0, 0, third, 1])).Columns[0];
        Assert.That((column.IsBinary, column.Mean == 0.25), Is.EqualTo((isShare, isShare)));
    }

    private static readonly TargetPlan Survival = new() { Time = "years", Event = "died", Kind = OutcomeKind.Survival };

    // The first column is the only input. Each row stands for 1,000 patients, and the noise happens to be 0.
    private static PatientStatistics Counted(TargetPlan target, params (string Name, double[] Values)[] columns)
    {
        var input = new InputPlan(columns[0].Name) { Kind = ColumnKind.Number, Minimum = 0, Maximum = target == Survival ? 5 : 1 };
        var open = new Preparation([input], target);
        var plan = NoisyStatistics.Plan(open);
        var records = MadeUpColumns.RecordsOf(
            columns[0].Values.Length, [.. columns.Select(column => new Column(column.Name, column.Values))]);
        var sums = new double[plan.Length];
        NoisyStatistics.ClippedSum([.. plan.Questions.Cast<GroupsQuestion>()], records, records.Rows, 2, sums);
        return PatientStatistics.Of(plan.Questions, [.. sums.Select(sum => 1000 * sum)], leastNoise: 5);
    }

    private static double[] Sum((double Age, int Sex)[] records, int[] patients)
    {
        var table = new Table(
        [
            new Column("age", [.. records.Select(record => record.Age)]),
            new Column("sex", [.. records.Select(record => record.Sex)], ["f", "m"]),
        ], records.Length);
        var sum = new double[Step.Question.Length];
        NoisyStatistics.ClippedSum([.. Questions.Cast<GroupsQuestion>()],
            new Records(table, [.. Enumerable.Range(0, records.Length)], patients), [.. patients.Distinct()],
            Step.Noise!.Privacy.Clip, sum);
        return sum;
    }

    private static double Length(double[] vector) => Math.Sqrt(vector.Sum(value => value * value));
}
