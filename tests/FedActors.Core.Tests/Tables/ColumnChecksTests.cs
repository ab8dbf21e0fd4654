using FedActors.Analyses.Describe;
using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using FedActors.Data.Drafting;

namespace FedActors.Core.Tests.Tables;

public class ColumnChecksTests
{
    private const int Rows = 60;

    private static readonly double[] Ill = [.. Enumerable.Range(0, Rows).Select(i => i % 3 == 0 ? 1.0 : 0)];

    [TestCase(999)]
    [TestCase(998)]
    [TestCase(999.9)]
    [TestCase(99999)]
    [TestCase(99)]
    [TestCase(97)]
    [TestCase(-1)]
    [TestCase(-9)]
    [TestCase(-99)]
    public void A_placeholder_for_a_missing_value_becomes_one(double placeholder)
    {
        // Creatinine is never near 99, and never below 0.
        double[] values = [.. Enumerable.Range(0, Rows).Select(i => i % 20 == 7 ? placeholder : 0.6 + i % 11 / 10.0)];
        var (table, notes) = Checked(values);
        Assert.That(Enumerable.Range(0, Rows).Where(table.Columns[0].IsMissing), Is.EqualTo(new[] { 7, 27, 47 }));
        Assert.That(notes.Single(), Does.StartWith("'x' has placeholders").And.Contain("3 at berlin"));
    }

    [Test]
    public void A_negative_number_is_a_placeholder_also_beside_values_near_0_with_decimal_commas()
    {
        var crp = MadeUpColumns.Words("crp", Enumerable.Range(0, Rows).Select(i =>
            i % 20 == 7 ? "-9" : $"{i % 11 * i % 7},{i % 10}"));
        var notes = new List<string>();
        var table = Placeholders.Remove(new Table([crp], Rows), [("", [.. Enumerable.Range(0, Rows)])], notes);
        Assert.That(Enumerable.Range(0, Rows).Where(table.Columns[0].IsMissing), Is.EqualTo(new[] { 7, 27, 47 }));
    }

    [Test]
    public void A_long_placeholder_is_found_in_one_row_and_in_all_rows([Values(1, Rows)] int count)
    {
        var (table, _) = Checked([.. Enumerable.Range(0, Rows).Select(i => i < count ? 999.0 : 40 + i % 11)]);
        Assert.That(Enumerable.Range(0, Rows).Count(table.Columns[0].IsMissing), Is.EqualTo(count));
    }

    [Test]
    public void A_small_loss_beside_values_near_0_is_a_measurement() =>
        Assert.That(Checked([-3, -3, -1, -1, .. Enumerable.Range(0, Rows - 4).Select(i => i % 3 / 2 * i)]).Item2, Is.Empty);

    [Test]
    public void Minus_one_beside_one_other_value_is_an_answer([Values(0, 1)] int other) =>
        Assert.That(Checked([.. Ill.Select(ill => ill == 1 ? -1.0 : other)]).Item2, Is.Empty);

    [TestCase(540, ExpectedResult = true)]
    [TestCase(104, ExpectedResult = false)]
    public bool Any_other_value_far_from_the_rest_is_named(double age) => Placeholders.FarValues(
        new Column("age", [age, .. Enumerable.Range(0, 199).Select(i => 40.0 + i % 41)]), 200) is not null;

    [Test]
    public void Several_far_values_do_not_hide_each_other([Values(1, -1)] int sign) => Assert.That(
        Placeholders.FarValues(new Column("age", [sign * 1954, sign * 1961, .. Enumerable.Range(0, 198).Select(i => 40.0 + i % 41)]), 200),
        Does.Contain("far from all others"));

    [TestCase(0, 40, ExpectedResult = 6)]     // years at school
    [TestCase(94, 5, ExpectedResult = 0)]     // oxygen saturation
    [TestCase(50, 21, ExpectedResult = 0)]    // stenosis in percent
    [TestCase(30, 55, ExpectedResult = 0)]    // age
    public int A_frequent_99_is_a_placeholder_only_far_above_the_other_values(int least, int count) => Enumerable.Range(0, Rows).Count(
        Checked([.. Enumerable.Range(0, Rows).Select(i => i % 10 == 7 ? 99.0 : least + i % count)]).Item1.Columns[0].IsMissing);

    [TestCase(100, ExpectedResult = true)]    // blood pressure
    [TestCase(1, ExpectedResult = false)]     // cigarettes
    public bool A_frequent_0_far_below_the_other_values_is_named(int least) => Placeholders.FarValues(
        new Column("x", [.. Enumerable.Range(0, Rows).Select(i => i % 5 == 0 ? 0.0 : least + i % 41)]), Rows) is not null;

    [Test]
    public void A_placeholder_among_words_is_named() => Assert.That(
        Placeholders.FarValues(MadeUpColumns.Words("sex", ["F", "M", "999"]), 3), Does.Contain("nullif(\"sex\", '999')"));

    [TestCase("running", 1, double.NaN, ExpectedResult = true)]
    [TestCase("running", 1, 7, ExpectedResult = true)]
    [TestCase("hadm_id", 100_003, double.NaN, ExpectedResult = true)]
    [TestCase("costs", 100_003, double.NaN, ExpectedResult = false)]
    public bool One_missing_or_repeated_number_does_not_hide_an_id(string name, int step, double first) =>
        ColumnChecks.NumbersPatients(
            new Column(name, [first, .. Enumerable.Range(1, 199).Select(i => (double)i * step)]), [.. Enumerable.Range(0, 200)]) is not null;

    [TestCase(0, ExpectedResult = true)]
    [TestCase(2, ExpectedResult = true)]
    [TestCase(12, ExpectedResult = false)]
    public bool A_few_errors_do_not_hide_a_copy_of_the_target(int errors)
    {
        Column[] columns = [.. new[] { ("ill", 0), ("x", errors) }.Select(one => new Column(
            one.Item1, [.. Enumerable.Range(0, 300).Select(i => i % 3 == 0 != i < one.Item2 ? 1.0 : 0)]))];
        return ColumnChecks.NearCopy(columns[1], new TargetPlan { Column = "ill", Kind = OutcomeKind.Binary },
            new Table([.. columns], 300), [.. Enumerable.Range(0, 300)]) is not null;
    }

    [TestCase(888, 999)]
    [TestCase(-8, -9)]
    [TestCase(-1, -3)]
    public void Two_placeholders_do_not_hide_each_other(double one, double other)
    {
        var (table, notes) = Checked([.. Enumerable.Range(0, Rows).Select(i => i % 20 == 7 ? one : i % 20 == 9 ? other : 40 + i % 11)]);
        Assert.That(Enumerable.Range(0, Rows).Where(table.Columns[0].IsMissing), Is.EqualTo(new[] { 7, 9, 27, 29, 47, 49 }));
        Assert.That(notes.Single(), Does.Contain("6 at berlin"));
    }

    [TestCase(3, ExpectedResult = true)]
    [TestCase(27, ExpectedResult = true)]
    [TestCase(40, ExpectedResult = false)]
    public bool A_model_takes_98_for_a_missing_value_only_beside_a_score(double centre) => Placeholders.Remove(
        new Table([new Column("x", [98])], 1),
        new Preparation([new InputPlan("x") { Kind = ColumnKind.Number, Centre = centre, Scale = 2 }], new TargetPlan()),
        []).Columns[0].IsMissing(0);

    [Test]
    public void Both_98_and_99_beside_a_score_up_to_30_are_placeholders()
    {
        var score = new Column("x", [.. Enumerable.Range(0, 310).Select(i => i < 20 ? 98.0 + i % 2 : i % 31)]);
        var table = Placeholders.Remove(new Table([score], 310), [("", [.. Enumerable.Range(0, 310)])], []);
        Assert.That(Enumerable.Range(0, 310).Count(table.Columns[0].IsMissing), Is.EqualTo(20));
    }

    [Test]
    public void The_codes_88_97_98_and_99_beside_a_score_up_to_10_are_placeholders()
    {
        var score = new Column("x", [.. Enumerable.Range(0, 310).Select(i => i < 20 ? i % 4 == 0 ? 88 : 96.0 + i % 4 : i % 11)]);
        var table = Placeholders.Remove(new Table([score], 310), [("", [.. Enumerable.Range(0, 310)])], []);
        Assert.That(Enumerable.Range(0, 310).Count(table.Columns[0].IsMissing), Is.EqualTo(20));
    }

    // Some databases write yes as -1.
    [TestCase(99, ExpectedResult = true)]
    [TestCase(-9, ExpectedResult = true)]
    [TestCase(-1, ExpectedResult = false)]
    [TestCase(2, ExpectedResult = false)]
    public bool A_model_takes_a_placeholder_among_0_and_1_for_a_missing_value(double value) => Placeholders.Remove(
        new Table([new Column("x", [value])], 1),
        new Preparation([new InputPlan("x") { Kind = ColumnKind.Number, Centre = 0, Scale = 1, Shares = [0.3] }], new TargetPlan()),
        []).Columns[0].IsMissing(0);

    [Test]
    public void A_model_names_a_99_that_is_rare_but_possible()
    {
        var (bmi, notes) = (new InputPlan("x") { Kind = ColumnKind.Number, Centre = 29, Scale = 7.5 }, new List<string>());
        Placeholders.Remove(new Table([new Column("x", [99])], 1), new Preparation([bmi], new TargetPlan()), notes);
        Assert.That(notes, Has.One.Contains("They count as numbers."));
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
        ColumnChecks.CensoredEvent(new TargetPlan { Time = "AVAL", Event = name }, query) is not null;

    [Test]
    public void A_model_takes_a_placeholder_of_a_single_patient_for_a_missing_value()
    {
        var preparation = new Preparation(
            [new InputPlan("x") { Kind = ColumnKind.Number, Centre = 50, Scale = 10, Fill = 50 }], new TargetPlan { Column = "ill" });
        var notes = new List<string>();
        var table = Placeholders.Remove(new Table([new Column("x", [60, 999, 99, 400])], 4), preparation, notes);
        Assert.That(Enumerable.Range(0, 4).Where(table.Columns[0].IsMissing), Is.EqualTo(new[] { 1 }));
        Assert.That(notes, Is.EqualTo(new[] { "count as numbers", "count as missing", "unit" }).Using<string, string>((note, word) => note.Contains(word, StringComparison.Ordinal)));
        Assert.That(notes, Has.All.Contains(": 1."));
    }

    [TestCase(140, 20, 150, true, "count as missing", TestName = "Minus one is no blood pressure of a new patient")]
    [TestCase(10, 14, 3, false, "count as numbers", TestName = "Minus one in a skewed column of a new patient is named")]
    [TestCase(5, 4, 3, false, "count as numbers", TestName = "Minus one can be a real loss of a new patient")]
    [TestCase(3, 2, -2, false, null, TestName = "Minus one beside other negative numbers is a measurement")]
    public void A_negative_placeholder_of_a_new_patient_need_not_be_far_away(
        double centre, double scale, double other, bool isMissing, string? note)
    {
        var preparation = new Preparation(
            [new InputPlan("x") { Kind = ColumnKind.Number, Centre = centre, Scale = scale }], new TargetPlan { Column = "ill" });
        var notes = new List<string>();
        var table = Placeholders.Remove(new Table([new Column("x", [-1, other])], 2), preparation, notes);
        Assert.That((table.Columns[0].IsMissing(0), table.Columns[0].IsMissing(1)), Is.EqualTo((isMissing, false)));
        Assert.That(notes.SingleOrDefault(), note is null ? Is.Null : Does.Contain(note));
    }

    [Test]
    public void A_usual_value_is_no_placeholder_just_because_the_model_takes_its_logarithm()
    {
        var crea = new InputPlan("x") { Kind = ColumnKind.Number, Transform = Transform.Log, Centre = 4.4, Scale = 0.2 };
        var table = Placeholders.Remove(new Table([new Column("x", [88, 9999])], 2), new Preparation([crea], new TargetPlan()), []);
        Assert.That((table.Columns[0].IsMissing(0), table.Columns[0].IsMissing(1)), Is.EqualTo((false, true)));
    }

    [Test]
    public void A_large_hospital_with_another_unit_is_named()
    {
        // A fifth of the patients, in other units: the mean and deviation of all patients are far from the others' 50 and 10.
        var own = new Column("x", [.. Enumerable.Range(0, Rows).Select(i => 88.4 * (40 + i % 21))]);
        int[] rows = [.. Enumerable.Range(0, Rows)];
        var preparation = new Preparation(
            [new InputPlan("x") { Kind = ColumnKind.Number, Centre = 924, Scale = 1760, Fill = 924 }], new TargetPlan { Column = "ill" });
        Assert.That(PreparationStatistics.Differences(preparation, new Records(new Table([own], Rows), rows, rows), 5 * Rows).Single(),
            Does.Contain("Check their unit"));
    }

    [Test]
    public void Numbers_that_count_the_patients_of_each_hospital_are_no_input()
    {
        int[][] hospitals = [[.. Enumerable.Range(0, 30)], [.. Enumerable.Range(30, 30)]];
        var table = new Table([new Column("nr", [.. Enumerable.Range(0, Rows).Select(i => i % 30 + 1.0)]), new Column("ill", Ill)], Rows);
        Assert.That(ColumnChecks.Suspicion(table.Columns[0], new TargetPlan { Column = "ill" }, table, [.. hospitals.SelectMany(own => own)],
            hospitals), Does.Contain("a patient id"));
    }

    [TestCase("45 y,51 y,38 y,60 y,72 y,55 y", "TRY_CAST")]
    [TestCase("92%,95%,97%,88%,90%", "TRY_CAST")]
    [TestCase("60,61,62,63,64,65,66,67,68,69,70,71,50 y,51 y,52 y,53 y,54 y,55 y,56 y,57 y,58 y,59 y", "TRY_CAST")]
    [TestCase("2.5 mg/l,<0.5,1.2 mg/l,3 mg/l,4.1 mg/l,0.7 mg/l", "TRY_CAST")]
    [TestCase("174/98,120/80,121/80,122/80,123/80,124/80,125/80,126/80,127/80,128/80,129/80,130/80,131/80,132/80,133/80,134/80,135/80,136/80,137/80,138/80",
        "split_part")]
    [TestCase("$5458,$120,$98,$77,$1020", "TRY_CAST")]
    [TestCase("1.5,2.5,3.5,4.5,5.5,6.5,7.5,8.5,9.5,10.5,11.5,12.5,13.5,14.5,15.5,16.5,17.5,18.5,19.5,20.5,21.5", "The numbers are text")]
    [TestCase("0012,0013,0014,0015,0016,0017,0018,0019,0020,0021,0022,0023,0024,0025,0026,0027,0028,0029,0030,0031,0032", null)]
    [TestCase("E11,I10,J45,K21,C50,M54", null)]
    [TestCase("12A,12B,7C,3D,4F,9G", null)]
    [TestCase("1,2,3,4,5,6,7", null)]
    [TestCase("mild,moderate,severe,dead,other", null)]
    public void Numbers_with_a_unit_get_advice_on_how_to_use_them(string words, string? says) =>
        Assert.That(Units.Advice(MadeUpColumns.Words("x", words.Split(','))), says is null ? Is.Null : Does.Contain(says));

    [TestCase("{0} kg", "{0}1 lb", "different units: kg, lb")]
    [TestCase("{0} year", "{0}1 years", "TRY_CAST(regexp_extract")]
    [TestCase("{0},500 copies", "{0},000 copies", "',', '')")]
    [TestCase("{0},500 mg", "{0},5 mg", "',', '.')")]
    [TestCase("{0}.100,5 EUR", "{0},5 EUR", "'.', ''), ',', '.')")]
    public void Numbers_are_taken_from_words_only_if_their_unit_and_their_commas_are_clear(string one, string other, string says)
    {
        var column = MadeUpColumns.Words("x", Enumerable.Range(1, 60).Select(i => string.Format(null, i % 2 == 1 ? one : other, i)));
        Assert.That(Units.Advice(column), Does.Contain(says));
        Assert.That(Units.NumberIn(column), says.Contains("units") ? Is.Null : Is.Not.Null);
    }

    [Test]
    public void Stages_with_a_letter_are_not_numbers_with_a_unit() =>
        Assert.That(Units.Advice(MadeUpColumns.Words("stage", "1A", "1B", "2A", "2B", "3A", "3B")), Is.Null);

    [Test]
    public void Words_that_differ_only_in_upper_and_lower_case_are_reported()
    {
        Assert.That(ColumnChecks.CaseAdvice("sex", ["F", "M", "m"]), Does.StartWith("'M' and 'm'").And.Contain("lower(\"sex\")"));
        Assert.That(ColumnChecks.CaseAdvice("sex", ["F", "M"]), Is.Null);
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
    public void A_number_that_can_be_a_measurement_stays_and_can_be_an_input(double[] values)
    {
        var (table, notes) = Checked(values);
        Assert.That(notes, Is.Empty);
        Assert.That(table.Columns[0], Is.Not.Null.And.Matches<Column>(column =>
            Enumerable.Range(0, Rows).All(row => column.Number(row) == values[row])));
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
        var stay = new Column("stay", [.. Enumerable.Range(0, Rows).Select(i => Math.Round(hours * days.Number(i), 1) + i * 11 % 13 * (hours > 0 ? 0.1 : 1))]);
        foreach (var target in (TargetPlan[])[new TargetPlan { Column = "days" }, new TargetPlan { Time = "days", Event = "ill", Kind = OutcomeKind.Survival }])
            Assert.That(ColumnChecks.Suspicion(stay, target, new Table([stay, days, new Column("ill", [.. Ill])], Rows), [.. Enumerable.Range(0, Rows)]),
                why is null ? Is.Null : Does.Contain(why));
    }

    [Test]
    public void A_good_marker_of_few_patients_is_an_input() =>
        Assert.That(SuspicionOf(new Column("psa", [.. Enumerable.Range(0, Rows).Select(i => Ill[i] == 1 ? 4.1 + i % 9 : 4 - i * 7 % 40 * 0.1)])), Is.Null);

    [TestCase("24.12.2023,01.02.2024", "'%d.%m.%Y'")]
    [TestCase("2023-12-24 10:30,2024-02-01 08:00", "'%Y-%m-%d %H:%M'")]
    [TestCase("24.12.2023,2024-02-01,01.03.2024", "['%d.%m.%Y', '%Y-%m-%d']")]
    [TestCase("12/24/2023,02/01/2024", "'%m/%d/%Y'")]
    [TestCase("12/24/2023,24/12/2023", "hospital by hospital")]
    public void Dates_as_text_get_advice_on_how_to_convert_them(string dates, string says) =>
        Assert.That(ColumnProfile.Of(MadeUpColumns.Words("born", dates.Split(',')), dates.Split(',').Length, null).Remark, Does.Contain(says));

    [Test]
    public void Birth_dates_in_the_future_are_named() =>
        Assert.That(ColumnProfile.Of(MadeUpColumns.Words("born", "2061-09-18", "1990-01-01"), 2, "DATE").Remark, Does.Contain("INTERVAL 100 YEARS"));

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

    [TestCase("12,5", new[] { 1.05, 950, 12.345 }, true)]
    [TestCase("12.5", new[] { 1.05, 950, 12.345 }, false)]
    [TestCase("12,5", new[] { 0.125, 1.375, 12.25 }, false)]
    [TestCase("12,5", new[] { 1.05, 950, 12.5 }, false)]
    public void A_point_beside_decimal_commas_may_separate_thousands(string other, double[] numbers, bool isNamed)
    {
        var counts = new Column("leukocytes", numbers);
        var table = new Table([counts, MadeUpColumns.Words("crp", numbers.Select(_ => other))], numbers.Length);
        Assert.That(ColumnChecks.PointsAdvice(counts, table), isNamed ? Does.Contain("thousands") : Is.Null);
    }

    [TestCase(5, 5)]
    [TestCase(4, 0)]
    public void A_frequent_long_placeholder_needs_only_a_gap_before_it(int count, int missing)
    {
        // 999 lies 5 deviations from the mean of these platelets.
        var (table, _) = Checked([.. Enumerable.Range(0, Rows).Select(i => i < count ? 999.0 : 30 + 8 * i)]);
        Assert.That(Enumerable.Range(0, Rows).Count(table.Columns[0].IsMissing), Is.EqualTo(missing));
    }

    [TestCase(1.1, "Check their unit")]
    [TestCase(999, "count as numbers")]
    [TestCase(60, null)]
    public void A_new_patient_gets_a_note_for_a_unit_that_is_too_small_and_for_a_possible_placeholder(
        double value, string? note)
    {
        var input = new InputPlan("x") { Kind = ColumnKind.Number, Centre = 250, Scale = 80 };
        var notes = new List<string>();
        Placeholders.Remove(new Table([new Column("x", [value])], 1), new Preparation([input], new TargetPlan()), notes);
        Assert.That(notes.SingleOrDefault(), note is null ? Is.Null : Does.Contain(note));
    }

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
        Assert.That(ColumnChecks.Suspicion(column, target, new Table([column, grade], Rows), rows),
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
        Assert.That(ColumnChecks.Suspicion(column, target, new Table([column, days], Rows), rows),
            isNamed ? Does.Contain("repeats the target") : Is.Null);
    }

    [Test]
    public void Minus_one_on_a_short_scale_is_only_named()
    {
        var (table, notes) = Checked([.. Enumerable.Range(0, Rows).Select(i => i % 4 - 1.0)]);
        Assert.That(notes, Is.Empty);
        Assert.That(Placeholders.FarValues(table.Columns[0], Rows), Does.Contain("-1 counts as an answer"));
    }

    [TestCase(8, true)]
    [TestCase(2, false)]
    public void A_frequent_placeholder_among_real_values_is_named(int count, bool isNamed) => Assert.That(
        Placeholders.FarValues(new Column("ldh", [.. Enumerable.Range(0, Rows).Select(i => i < count ? 999.0 : 20 * i)]), Rows),
        isNamed ? Does.Contain("999 counts as an answer") : Is.Null);

    [Test]
    public void One_patient_with_huge_values_makes_no_column_a_copy_of_the_target()
    {
        int[] rows = [.. Enumerable.Range(0, Rows)];
        var before = new Column("before", [.. rows.Select(i => i == 0 ? 3200.0 : i % 13)]);
        var after = new Column("after", [.. rows.Select(i => i == 0 ? 4100.0 : i % 13 + i % 7)]);
        Assert.That(ColumnChecks.Suspicion(before, new TargetPlan { Column = "after" }, new Table([before, after], Rows), rows),
            Is.Null);
    }

    private static string? SuspicionOf(Column column, int rows = Rows)
    {
        var table = new Table([column, new Column("ill", [.. Ill])], Rows);
        return ColumnChecks.Suspicion(column, new TargetPlan { Column = "ill" }, table, [.. Enumerable.Range(0, rows)]);
    }

    private static (Table Table, List<string> Notes) Checked(double[] values)
    {
        var notes = new List<string>();
        var table = new Table([new Column("x", [.. values])], Rows);
        return (Placeholders.Remove(table, [("berlin", [.. Enumerable.Range(0, Rows)])], notes), notes);
    }
}
