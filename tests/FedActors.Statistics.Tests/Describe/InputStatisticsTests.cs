using CsCheck;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Describe;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using MathNet.Numerics.Distributions;

namespace FedActors.Statistics.Tests.Describe;

/// <summary>The sum of the hospitals' answers is what one large table would answer.</summary>
public class InputStatisticsTests
{
    private static readonly TrainingJob Plan = Plans.Small(patients: 0).Bind();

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
    public void A_federated_model_gets_the_share_of_positive_patients_as_its_threshold()
    {
        using var files = new PatientFiles();
        var table = files.Read("SELECT range AS x, range < 37 AS ill FROM range(300)");
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        var open = ForModel(new ShortForm([new InputPlan("x")], Ill));
        var sums = new double[InputStatistics.Before(open).Length];
        Question.Answer(InputStatistics.Before(open).Questions, new Records(table, rows, rows), sums);
        var decided = Plan.With(InputStatistics.Complete(open, sums).Form);
        var result = new JobResult("job", "train", []).WithModel(decided);

        Assert.That(TrainedModel.Read(result, GlobalModel.Of([1, 0])).Threshold, Is.EqualTo(0.12));
    }

    [TestCase(1, false)]
    [TestCase(88.4, true)]
    public void A_patient_with_an_impossible_hazard_adds_nothing_to_the_baseline(double unit, bool isLeftOut)
    {
        using var files = new PatientFiles();
        var table = files.Read(FormattableString.Invariant($"SELECT 1.2 * {unit} AS x, 5 AS days, true AS died"));
        var model = new ShortForm([new InputPlan("x") { Kind = ColumnKind.Number, Centre = 1, Scale = 0.3 }],
            new TargetPlan { Time = "days", Event = "died", Kind = OutcomeKind.Survival });
        var question = new BaselineQuestion(model, [0.5]);
        var sums = new double[question.Length];
        question.Count(new Records(table, [0], [0]), sums);
        var ofNobody = new double[question.Length];
        question.Count(new Records(table, [], []), ofNobody);
        Assert.That(sums.SequenceEqual(ofNobody), Is.EqualTo(isLeftOut));
    }

    [Test]
    public void Large_numbers_with_a_small_spread_are_an_input()
    {
        var hospital = RecordsOf([.. Enumerable.Range(0, 100).Select(k => 1e12 + k)]);
        var form = Complete([new InputPlan("x")], hospital, hospital, hospital);
        Assert.That(form.Inputs.Single().Scale, Is.EqualTo(28.87).Within(0.01));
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
        Assert.That(Complete([new InputPlan("x")], first, RecordsOf(double.NaN, 5, 6)).Inputs.Single().MarksMissing,
            Is.EqualTo(isMarked));
    }

    [Test]
    public void Input_settings_in_the_job_override_the_statistics()
    {
        var wanted = new InputPlan("x") { Kind = ColumnKind.Number, Centre = 3, Transform = Transform.Log };
        var input = Complete([wanted], RecordsOf(1, Math.E, Math.E * Math.E)).Inputs.Single();
        Assert.That((input.Centre, input.Fill), Is.EqualTo((3, 1)));
        Assert.That(input.Scale, Is.EqualTo(Math.Sqrt(2 / 3.0)).Within(1e-12), "of the logarithms");
    }

    // The squares of 7.3 are rounded, so a careless difference of sums is not 0.
    [TestCase(7.3)]
    [TestCase(1e9 + 0.1)]
    [TestCase(1e-9)]
    public void A_column_with_one_value_is_left_out_and_named(double value)
    {
        var constant = new InputPlan("x") { IsOptional = true };
        Records[] hospitals = [RecordsOf([.. Enumerable.Repeat(value, 333)]), RecordsOf([.. Enumerable.Repeat(value, 71)])];
        var notes = new List<string>();

        var fault = Assert.Throws<FaultException>(() => Complete([constant], hospitals))!;
        Complete([constant, new InputPlan("ill")], notes, hospitals);

        Assert.That(fault.Faults.Single().Number, Is.EqualTo(DescribeFaults.ConstantColumn));
        Assert.That(notes.Single(), Is.EqualTo("'x' has the same value for all patients. It is not an input."));
    }

    [TestCase("x", "true and false")]
    [TestCase("same", "the same value for all patients")]
    public void A_target_that_the_model_cannot_learn_is_refused(string column, string says)
    {
        var records = RecordsOf(1, 2, 3);
        var table = records.Table with { Columns = records.Table.Columns.Add(new Column("same", [1, 1, 1])) };
        Assert.That(() =>
            Complete([new InputPlan("x")], Ill with { Column = column }, [], [records with { Table = table }]),
            Throws.TypeOf<FaultException>().With.Message.Contain(says));
    }

    [Test]
    public void The_targets_column_decides_what_a_perceptron_learns()
    {
        var records = MadeUpColumns.RecordsOf(40,
            new Column("x", [.. Enumerable.Range(0, 40).Select(i => (double)i)]),
            new Column("flag", [.. Enumerable.Range(0, 40).Select(i => i % 2.0)]));
        TargetPlan Target(string column) =>
            Complete([new InputPlan("x")], new TargetPlan { Column = column }, [], [records]).Target;
        Assert.That(Target("flag").Kind, Is.EqualTo(OutcomeKind.Binary));
        Assert.That((Target("x").Kind, Target("x").Centre), Is.EqualTo((OutcomeKind.Real, 19.5)));
    }

    // Nearly all values of a skewed column lie in one of many equal ranges.
    [Test]
    public void Quantiles_of_a_skewed_column_are_close_and_never_below_its_smallest_value()
    {
        double[] values = [.. Enumerable.Range(1, 4000).Select(i => Math.Exp(2 * Normal.InvCDF(0, 1, i / 4001.0)))];
        var column = Describe(values).Columns.Single();
        Assert.That(column.Quantiles.Zip((double[])[.05, .25, .5, .75, .95]), Has.All.Matches<(double Value, double Share)>(one =>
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
        var described = Describe(new TargetPlan { Column = "arm", Classes = ["A", "B", "C", "other"] }, MadeUpColumns.RecordsOf(92,
            MadeUpColumns.Words("x", arms.Select((arm, i) => arm == "A" || i % 2 == 0 ? "f" : "m")),
            MadeUpColumns.Words("arm", arms)));
        Assert.That(described.Groups, Is.EqualTo((TargetGroup[])[new("A", 30), new("B", 30), new("C", 30), new("other", 2)]));
        Assert.That(described.Columns.Single().Words.Select(word => word.ByTarget),
            Is.EqualTo((long[][])[[30, 15, 15, 1], [0, 15, 15, 1]]));
    }

    [Test]
    public void Each_count_is_of_patients_also_if_they_have_several_records() =>
        Gen.Select(Gen.Int[0, 60], Gen.Int[0, 2].Select(k => k == 0 ? null : $"word {k}"), Gen.Bool).Array[150, 300].Sample(visits =>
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

    [Test]
    public void The_sum_tells_how_many_patients_its_records_belong_to()
    {
        var job = ForModel(new ShortForm([new InputPlan("x")], Ill));
        var found = InputStatistics.Complete(
            job, SumOf(InputStatistics.Before(job), [RecordsOf(1, 2, 3, 4) with { Patients = [0, 0, 1, 2] }]));
        Assert.That((found.Rows, found.Patients), Is.EqualTo((4, 3)));
    }

    /// <param name="patients">The patient of each row, ascending.</param>
    private static Records Visits(int[] patients, params Column[] columns)
    {
        var records = MadeUpColumns.RecordsOf(patients.Length, columns);
        return Records.Of(records.Table, records.Rows, patients);
    }

    private static PatientStatistics Describe(double[] values, Func<int, double>? ill = null) =>
        Describe(Ill, MadeUpColumns.RecordsOf(values.Length, new Column("x", values),
            new Column("ill", [.. Enumerable.Range(0, values.Length).Select(ill ?? (i => i % 2))])));

    private static PatientStatistics Describe(TargetPlan target, Records records)
    {
        var words = records.Table.Find("x")!.Words;
        var input = new InputPlan("x") { Kind = words.IsEmpty ? ColumnKind.Number : ColumnKind.Category, Values = words };
        var table = new TableCounts([input], target.AsInput());
        var quantiles = new TableQuantiles(table, table.Read(table.Count(records)));
        var histograms = quantiles.ReadHistograms([.. quantiles.CountHistograms(records)]);
        return quantiles.Describe(histograms.ConvertAll(one => new RefinedColumn(one, [null, null], All: null)));
    }

    private static PatientStatistics Publish(PatientStatistics statistics) => PublishedStatistics.Read(
        PublishedStatistics.Add(statistics, [], new("job", "describe", []) { MinimumCount = 10 }));

    private static ShortForm Complete(InputPlan[] inputs, params Records[] hospitals) =>
        Complete(inputs, [], hospitals);

    private static ShortForm Complete(InputPlan[] inputs, List<string> notes, params Records[] hospitals) =>
        Complete(inputs, Ill, notes, hospitals);

    private static ShortForm Complete(InputPlan[] inputs, TargetPlan target, List<string> notes, Records[] hospitals)
    {
        var job = ForModel(new ShortForm([.. inputs], target));
        var sums = SumOf(InputStatistics.Before(job), hospitals);
        var complete = InputStatistics.Complete(job, sums);
        notes.AddRange(complete.Notes);
        Assert.That(complete.Rows, Is.EqualTo(hospitals.Sum(one => one.Rows.Length)));
        return complete.Form;
    }

    private static JobInputs ForModel(ShortForm form) => new(Plan.Job, form, InputUse.Model);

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
