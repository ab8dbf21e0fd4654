using FedActors.Datasets.Drafting;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Patients;

public class ColumnChecksTests
{
    private const int Rows = 60;

    private static readonly double[] Ill = [.. Enumerable.Range(0, Rows).Select(i => i % 3 == 0 ? 1.0 : 0)];

    [TestCase("running", 1, double.NaN, ExpectedResult = true)]
    [TestCase("running", 1, 7, ExpectedResult = true)]
    [TestCase("hadm_id", 100_003, double.NaN, ExpectedResult = true)]
    [TestCase("costs", 100_003, double.NaN, ExpectedResult = false)]
    public bool One_missing_or_repeated_number_does_not_hide_an_id(string name, int step, double first) =>
        ColumnChecks.FindPatientIdWarning(
            new Column(name, [first, .. Enumerable.Range(1, 199).Select(i => (double)i * step)]),
            [.. Enumerable.Range(0, 200)]) is not null;

    [TestCase(0, ExpectedResult = true)]
    [TestCase(2, ExpectedResult = true)]
    [TestCase(12, ExpectedResult = false)]
    public bool A_few_errors_do_not_hide_a_copy_of_the_target(int errors)
    {
        Column[] columns = [.. new[] { ("ill", 0), ("x", errors) }.Select(one => new Column(
            one.Item1, [.. Enumerable.Range(0, 300).Select(i => i % 3 == 0 != i < one.Item2 ? 1.0 : 0)]))];
        return ColumnChecks.FindNearLeakage(columns[1], new TargetPlan { Column = "ill", Kind = OutcomeKind.Binary },
            new Table([.. columns], 300), [.. Enumerable.Range(0, 300)]) is not null;
    }

    [TestCase("CNSR", "SELECT AVAL, CNSR FROM 't.csv'", ExpectedResult = true)]
    [TestCase("CNSR", "SELECT AVAL, CNSR = 0 AS \"CNSR\" FROM 't.csv'", ExpectedResult = false)]
    [TestCase("cens", "FROM 't.csv'", ExpectedResult = false)]
    [TestCase("CNSR", "SELECT AVAL, CNSR::int AS CNSR FROM 't.csv'", ExpectedResult = true)]
    [TestCase("died", "SELECT AVAL, CAST(t.CNSR AS int) AS died FROM 't.csv' t", ExpectedResult = true)]
    [TestCase("died", "SELECT AVAL, 1 - CNSR AS died FROM 't.csv'", ExpectedResult = false)]
    [TestCase("relapse_free", "FROM 't.csv'", ExpectedResult = true)]
    [TestCase("non_survivor", "FROM 't.csv'", ExpectedResult = false)]
    public bool An_event_with_the_name_of_censoring_is_named_unless_the_query_computes_it(string name, string query) =>
        ColumnChecks.FindInvertedEventWarning(new TargetPlan { Time = "AVAL", Event = name }, query) is not null;

    [Test]
    public void Numbers_that_count_the_patients_of_each_hospital_are_no_input()
    {
        int[][] hospitals = [[.. Enumerable.Range(0, 30)], [.. Enumerable.Range(30, 30)]];
        var table = new Table(
            [new Column("nr", [.. Enumerable.Range(0, Rows).Select(i => i % 30 + 1.0)]), new Column("ill", Ill)], Rows);
        Assert.That(ColumnChecks.FindSuspicion(
            table.Columns[0], new TargetPlan { Column = "ill" }, table, [.. hospitals.SelectMany(own => own)],
            hospitals), Does.Contain("a patient id"));
    }

    [Test]
    public void Words_that_differ_only_in_upper_and_lower_case_are_reported()
    {
        Assert.That(ColumnChecks.GetCaseAdvice("sex", ["F", "M", "m"]),
            Does.StartWith("'M' and 'm'").And.Contain("lower(\"sex\")"));
        Assert.That(ColumnChecks.GetCaseAdvice("sex", ["F", "M"]), Is.Null);
    }

    private static IEnumerable<TestCaseData> LegitimateNumbers()
    {
        yield return Case("oxygen saturation up to 99", i => 90 + i % 10);
        yield return Case("one patient of 99 years", i => i == 3 ? 99 : 60 + i % 30);
        yield return Case("change of weight", i => i % 7 - 3);
        yield return Case("true and false", i => i % 2);
        yield return Case("a score from 0 to 9", i => i % 10);
        yield return Case("days in hospital, with some long stays", i => i % 20 == 0 ? 99 : 1 + i % 40);
        yield return Case("the same for all", _ => 99);

        static TestCaseData Case(string name, Func<int, double> value) =>
            new TestCaseData(Enumerable.Range(0, Rows).Select(value).ToArray()).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(LegitimateNumbers))]
    public void A_number_that_can_be_a_measurement_can_be_an_input(double[] values)
    {
        Assert.That(SuspicionOf(new Column("x", values)), Is.Null);
    }

    private static IEnumerable<TestCaseData> BadInputs()
    {
        yield return Case("patient id", i => 17 * i % Rows + 1, "a patient id");
        yield return Case("patient id with gaps", i => 4100 + 7 * i % 179, "a patient id");
        yield return Case("a copy of the target", i => Ill[i], "repeats the target");
        yield return Case("the target's score", i => 100 * Ill[i] + i % 7, "repeats the target");
        yield return Case("the opposite of the target", i => 1 - Ill[i], "repeats the target");
        yield return Case("the day of death", i => Ill[i] == 1 ? i % 5 : double.NaN, "repeats the target");

        static TestCaseData Case(string name, Func<int, double> value, string why) =>
            new TestCaseData(Enumerable.Range(0, Rows).Select(value).ToArray(), why).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(BadInputs))]
    public void A_column_that_would_ruin_a_model_is_named(double[] values, string why) =>
        Assert.That(SuspicionOf(new Column("x", values)), Does.Contain(why));

    [TestCase(24, "other units")]
    [TestCase(0, null)]
    public void A_time_in_another_unit_repeats_the_target(double hours, string? why)
    {
        var days = new Column("days", [.. Enumerable.Range(0, Rows).Select(i => 1.0 + i * 7 % 53)]);
        var stay = new Column("stay", [.. Enumerable.Range(0, Rows)
            .Select(i => Math.Round(hours * days.Number(i), 1) + i * 11 % 13 * (hours > 0 ? 0.1 : 1))]);
        foreach (var target in (TargetPlan[])[new TargetPlan { Column = "days" },
            new TargetPlan { Time = "days", Event = "ill", Kind = OutcomeKind.Survival }])
            Assert.That(
                ColumnChecks.FindSuspicion(stay, target, new Table([stay, days, new Column("ill", [.. Ill])], Rows),
                [.. Enumerable.Range(0, Rows)]),
                why is null ? Is.Null : Does.Contain(why));
    }

    [Test]
    public void A_good_marker_of_few_patients_is_an_input() =>
        Assert.That(SuspicionOf(new Column("psa",
            [.. Enumerable.Range(0, Rows).Select(i => Ill[i] == 1 ? 4.1 + i % 9 : 4 - i * 7 % 40 * 0.1)])), Is.Null);

    [TestCase("04.12.2023,01.02.2024", "dateformat = '%d.%m.%Y'")]
    [TestCase("12/04/23 10:30,02/01/24 08:00", "timestampformat = '%m/%d/%y %H:%M'")]
    [TestCase("2023-12-24 10:30,2024-02-01 08:00", "Convert it to a number")]
    [TestCase("2023-12-24,9999-12-31", "open end")]
    public void Dates_as_text_get_advice_on_how_to_convert_them(string dates, string says) =>
        Assert.That(ColumnProfile.Of(MadeUpColumns.Words("born", dates.Split(',')), dates.Split(',').Length, null)
            .Remark, Does.Contain(says));

    [Test]
    public void Birth_dates_in_the_future_are_named() =>
        Assert.That(ColumnProfile.Of(MadeUpColumns.Words("born", "2061-09-18", "1990-01-01"), 2, "DATE").Remark,
            Does.Contain("INTERVAL 100 YEARS"));

    [Test]
    public void A_text_column_that_repeats_the_target_is_reported()
    {
        var diagnosis = MadeUpColumns.Words("x",
            Ill.Select((ill, i) => ill == 1 ? "malignant" : i % 2 == 0 ? "benign" : null));
        var sex = MadeUpColumns.Words("x", Ill.Select((_, i) => i % 2 == 0 ? "F" : "M"));
        var names = MadeUpColumns.Words("x", Ill.Select((_, i) => $"Ann {i}"));
        Assert.That(SuspicionOf(diagnosis), Does.Contain("repeats the target"));
        Assert.That(SuspicionOf(sex), Is.Null);
        Assert.That(SuspicionOf(names), Is.Null, "the statistics leave out words that nobody shares");
    }

    [Test]
    public void Distinct_ages_of_a_few_patients_are_not_mistaken_for_ids() =>
        Assert.That(SuspicionOf(new Column("x", [.. Enumerable.Range(0, Rows).Select(i => 20.0 + 31 * i % 67)]),
            rows: 25), Is.Null);

    [TestCase("words", true)]
    [TestCase("codes", true)]
    [TestCase("chance", false)]
    public void A_copy_of_a_target_with_classes_is_named(string kind, bool isNamed)
    {
        int[] rows = [.. Enumerable.Range(0, Rows)];
        var grade = MadeUpColumns.Words("grade", rows.Select(i => $"g{i % 3}"));
        var column = kind == "words"
            ? MadeUpColumns.Words("x", rows.Select(i => $"G{i % 3}"))
            : new Column("x", [.. rows.Select(i => kind == "codes" ? 1.0 + i % 3 : i % 4)]);
        var target = new TargetPlan { Column = "grade", Kind = OutcomeKind.Class };
        Assert.That(ColumnChecks.FindSuspicion(column, target, new Table([column, grade], Rows), rows),
            isNamed ? Does.Contain("repeats the target") : Is.Null);
    }

    [TestCase(0, true)]
    [TestCase(0.2, false)]
    public void The_logarithm_of_the_target_is_named(double error, bool isNamed)
    {
        int[] rows = [.. Enumerable.Range(0, Rows)];
        var days = new Column("days", [.. rows.Select(i => 1.0 + i * 7 % 30)]);
        var column = new Column("x", [.. rows.Select(i => Math.Log(days.Number(i)) + i % 2 * error)]);
        var target = new TargetPlan { Column = "days", Kind = OutcomeKind.Real };
        Assert.That(ColumnChecks.FindSuspicion(column, target, new Table([column, days], Rows), rows),
            isNamed ? Does.Contain("repeats the target") : Is.Null);
    }

    [Test]
    public void One_patient_with_huge_values_makes_no_column_a_copy_of_the_target()
    {
        int[] rows = [.. Enumerable.Range(0, Rows)];
        var before = new Column("before", [.. rows.Select(i => i == 0 ? 3200.0 : i % 13)]);
        var after = new Column("after", [.. rows.Select(i => i == 0 ? 4100.0 : i % 13 + i % 7)]);
        Assert.That(
            ColumnChecks.FindSuspicion(
                before, new TargetPlan { Column = "after" }, new Table([before, after], Rows), rows),
            Is.Null);
    }

    private static string? SuspicionOf(Column column, int rows = Rows)
    {
        var table = new Table([column, new Column("ill", [.. Ill])], Rows);
        return ColumnChecks.FindSuspicion(
            column, new TargetPlan { Column = "ill" }, table, [.. Enumerable.Range(0, rows)]);
    }
}
