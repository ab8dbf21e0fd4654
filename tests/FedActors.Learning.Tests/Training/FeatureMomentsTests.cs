using CsCheck;
using FedActors.Core.Steps;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Describe;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.Training;

/// <summary>The sum of the hospitals' answers is what one large table would answer.</summary>
public class FeatureMomentsTests
{

    private static readonly TargetPlan Ill = new() { Column = "ill", Kind = OutcomeKind.Binary };

    // A date in seconds has a mean that is far larger than its deviation.
    [TestCase(0)]
    [TestCase(1e9)]
    public void Means_and_deviations_are_those_of_the_pooled_table(double offset) =>
        Gen.Double[-1000, 1000].Array[1, 60].Array[1, 9].Sample(hospitals =>
        {
            hospitals = [.. hospitals.Select(values => values.Select(value => offset + value).ToArray())];
            double[] all = [.. hospitals.SelectMany(values => values)];
            // a column that hardly varies is no input
            if (hospitals.All(one => one.Length < 2) || all.Max() - all.Min() < 100)
                return;
            var input = Complete(["x"], [.. hospitals.Select(values => RecordsOf(values))])
                .Features[0];
            var mean = offset + all.Average(value => value - offset);
            var deviation = Math.Sqrt(all.Average(value => (value - mean) * (value - mean)));
            Assert.That(input.Centre, Is.EqualTo(mean).Within(1e-12 * deviation + 1e-15 * Math.Abs(mean)));
            Assert.That(input.Scale, Is.EqualTo(deviation).Within(1e-12 * deviation + 1e-15 * Math.Abs(mean)));
        });

    [Test]
    public void Columns_of_0_and_1_stay_as_they_are_and_gaps_are_marked_if_enough_patients_have_one()
    {
        var gaps = Enumerable.Range(0, 40).Select(i => i % 3 == 0 ? double.NaN : i % 2).ToArray();
        var design = Complete(["x"], RecordsOf(gaps), RecordsOf(gaps));
        var input = design.Features[0];
        Assert.That((input.Centre, input.Scale, design.Marked.Contains("x")),
            Is.EqualTo((0, 1, true)));
        Assert.That(input.Fill, Is.EqualTo(0.5).Within(1e-12));
        gaps[^1] = 1;
        Assert.That(Complete(["x"], RecordsOf(gaps[20..])).Marked.Contains("x"), Is.False);
    }

    [Test]
    public void The_target_gets_the_share_of_positive_patients() =>
        Assert.That(Complete(["x"], RecordsOf(1, 2, 3, 4, 5)).Target.Share, Is.EqualTo(0.4));

    [Test]
    public void Large_numbers_with_a_small_spread_are_an_input()
    {
        var hospital = RecordsOf([.. Enumerable.Range(0, 100).Select(k => 1e12 + k)]);
        var form = Complete(["x"], hospital, hospital, hospital);
        Assert.That(form.Features[0].Scale, Is.EqualTo(28.87).Within(0.01));
    }

    [TestCase(2, 15, false)]
    [TestCase(9, 3, false)]
    [TestCase(10, 3, true)]
    public void A_gap_in_several_records_of_a_patient_counts_once(int patients, int missingOfEach, bool isMarked)
    {
        // All other patients have one record. The last patient with gaps is at a hospital of its own.
        var repeated = (patients - 1) * missingOfEach;
        var first = RecordsOf([.. Enumerable.Repeat(double.NaN, repeated), 1, 2, 3, 4]);
        first = first with
        {
            Patients =
                [.. first.Rows.Select(row => row < repeated ? row / missingOfEach : row - repeated + patients - 1)],
        };
        Assert.That(Complete(["x"], first, RecordsOf(double.NaN, 5, 6)).Marked.Contains("x"),
            Is.EqualTo(isMarked));
    }

    // The squares of 7.3 are rounded, so a careless difference of sums is not 0.
    [TestCase(7.3)]
    [TestCase(1e9 + 0.1)]
    [TestCase(1e-9)]
    public void A_column_with_one_value_is_left_out_and_named(double value)
    {
        var constant = "x";
        PatientRecords[] hospitals =
            [RecordsOf([.. Enumerable.Repeat(value, 333)]), RecordsOf([.. Enumerable.Repeat(value, 71)])];
        var notes = new List<ChangeNote>();

        var fault = Assert.Throws<FaultException>(() => Complete([constant], hospitals))!;
        Complete([constant, "ill"], notes, hospitals);

        Assert.That(fault.Faults.Single().Number, Is.EqualTo(DescribeFaults.ConstantColumn));
        Assert.That(notes.Single().Text,
            Is.EqualTo("'x' has the same value for all patients, so it is not used as an input."));
    }

    [Test]
    public void A_target_with_one_value_is_refused() => Assert.That(() => Complete(["x"], RecordsOf(1), RecordsOf(2)),
        Throws.TypeOf<FaultException>().With.Message.Contain("'ill' has the same value for all patients"));

    private static ModelDesign Complete(string[] inputs, params PatientRecords[] hospitals) =>
        Complete(inputs, [], hospitals);

    // Mimics a secure sum, which adds whole numbers up to a limit.
    private static ModelDesign Complete(string[] inputs, List<ChangeNote> notes, params PatientRecords[] hospitals)
    {
        var job = TestPlans.Small().Declare(new("x", ColumnType.Number), new("ill", ColumnType.Boolean)).Bind().Context;
        var moments = new FeatureMoments(new ModelDesign(Ill) { Inputs = [.. inputs] }.WithDeclarations(job.Columns));
        var answers = Array.ConvertAll(hospitals, moments.Sum);
        Assert.That(answers.SelectMany(own => own).All(x => double.IsInteger(x) && x >= 0 && x <= SumStep.MaxNumber));
        return moments.CompleteDesign(
            [.. Enumerable.Range(0, moments.Length).Select(k => answers.Sum(own => own[k]))], job, notes);
    }

    // Every second patient is ill.
    private static PatientRecords RecordsOf(params double[] values) => MadeUpColumns.RecordsOf(
        values.Length, new Column("x", [.. values]), new Column("ill", [.. values.Select((_, i) => i % 2.0)]));
}
