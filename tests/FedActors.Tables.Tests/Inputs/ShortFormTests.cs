using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Inputs;

public class ShortFormTests
{
    private static readonly InputPlan Age = new("age") { Kind = ColumnKind.Number, Centre = 60, Scale = 10, Fill = 65 };

    private static readonly InputPlan Sex = new("sex") { Kind = ColumnKind.Category, Values = ["F", "M"] };

    private static readonly TargetPlan Ill = new() { Column = "ill", Kind = OutcomeKind.Binary };

    private static readonly Records Patients = MadeUpColumns.RecordsOf(
        4, new Column("Age", [70, double.NaN, 130, 0]), MadeUpColumns.Words("SEX", "M", null, "F", "x"),
        new Column("ill", [1, 0, 1, 0]));

    private static IEnumerable<TestCaseData> Inputs()
    {
        yield return Case("a number", Age, ["age"], [1, .5, 7, -6]);
        yield return Case("with marked gaps", Age with { MarksMissing = true }, ["age", "age missing"],
            [1, 0, .5, 1, 7, 0, -6, 0]);
        yield return Case("with a logarithm",
            Age with { Transform = Transform.Log, Centre = 0, Scale = 1, Fill = 4 }, ["age"],
            [Math.Log(70), 4, Math.Log(130), 4]);
        yield return Case("a category", Sex, ["sex=M"], [1, 0, 0, 0]);
        yield return Case("with marked gaps, so that other words are gaps", Sex with { MarksMissing = true },
            ["sex=M", "sex missing"], [1, 0, 0, 1, 0, 0, 0, 1]);
        yield return Case("a category of numbers",
            new InputPlan("ill") { Kind = ColumnKind.Category, Values = ["0", "1.0"] },
            ["ill=1.0"], [1, 0, 1, 0]);

        static TestCaseData Case(string name, InputPlan input, string[] names, double[] values) =>
            new TestCaseData(input, names, values).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(Inputs))]
    public void A_column_becomes_inputs(InputPlan input, string[] names, double[] values)
    {
        var table = new ShortForm([input], Ill).Tabulate(Patients, "the query");
        Assert.That(table.FeatureNames, Is.EqualTo(names));
        Assert.That(table.Values.ToArray(), Is.EqualTo(values));
        Assert.That(table.Labels.ToArray(), Is.EqualTo(new[] { 1, 0, 1, 0 }));
    }

    [Test]
    public void Each_record_of_a_long_table_gets_its_own_inputs_and_outcome()
    {
        int[] all = [.. Enumerable.Range(0, 3001)];
        var table = MadeUpColumns.RecordsOf(
            all.Length, new Column("age", [.. all.Select(row => row % 7 == 0 ? double.NaN : row)]),
            MadeUpColumns.Words("sex", all.Select(row => row % 3 == 0 ? "M" : "F")),
            new Column("ill", [.. all.Select(row => row % 5 == 0 ? 1.0 : 0)])).Table;
        int[] rows = [.. all.Select(row => row * 1234 % all.Length).Where(row => row % 11 != 0)];
        var prepared = new ShortForm([Age with { MarksMissing = true }, Sex], Ill).Tabulate(
            new Records(table, rows, all[..rows.Length]), "the query");
        Assert.That(prepared.Values.ToArray(), Is.EqualTo(rows.SelectMany(row =>
            new[] { row % 7 == 0 ? .5 : (row - 60) / 10.0, row % 7 == 0 ? 1 : 0, row % 3 == 0 ? 1 : 0 })));
        Assert.That(prepared.Labels.ToArray(), Is.EqualTo(rows.Select(row => row % 5 == 0 ? 1 : 0)));
    }

    [Test]
    public void Patients_without_a_value_that_the_job_needs_are_left_out_and_counted()
    {
        var visits = new Records(Patients.Table, [0, 1, 2, 3], [0, 0, 1, 2]);
        var leftOut = new SortedDictionary<string, int>();
        var used = visits.Usable(
            new ShortForm([Age with { Missing = MissingRule.Drop, Transform = Transform.Log }], Ill), leftOut);
        Assert.That((used.Rows, used.Patients), Is.EqualTo((new[] { 0, 2 }, new[] { 0, 1 })));
        Assert.That(leftOut, Is.EqualTo(new Dictionary<string, int> { ["no value in 'age'"] = 1 }),
            "the first patient has another record");
    }

    private static IEnumerable<TestCaseData> Targets()
    {
        yield return Case(OutcomeKind.Binary, "ill", [1, 0, 1, 0]);
        yield return Case(OutcomeKind.Real, "time", [0, .5, 1, 4.5]);
        yield return Case(OutcomeKind.Class, "stage", [1, 0, 2, 0]);

        static TestCaseData Case(OutcomeKind kind, string column, double[] labels) =>
            new TestCaseData(kind, column, labels).SetArgDisplayNames($"{kind}");
    }

    private static readonly Records Outcomes = MadeUpColumns.RecordsOf(
        4, new Column("ill", [1, 0, 1, 0]), new Column("time", [10, 11, 12, 19]),
        MadeUpColumns.Words("stage", "II", "I", "III", "I"));

    [TestCaseSource(nameof(Targets))]
    public void A_column_becomes_a_target(OutcomeKind kind, string column, double[] labels)
    {
        var target = new TargetPlan
        {
            Column = column,
            Kind = kind,
            Classes = ["I", "II", "III"],
            Centre = 10,
            Scale = 2
        };
        Assert.That(new ShortForm([], target).Tabulate(Outcomes, "").Labels.ToArray(), Is.EqualTo(labels));
    }

    [Test]
    public void A_time_and_an_event_become_a_target()
    {
        var target = new TargetPlan { Time = "time", Event = "ill", Kind = OutcomeKind.Survival };
        var outcomes = new ShortForm([], target).Tabulate(Outcomes, "").Outcomes;
        Assert.That(outcomes.Times.ToArray(), Is.EqualTo(new[] { 10, 11, 12, 19 }));
        Assert.That(outcomes.Labels.ToArray(), Is.EqualTo(new[] { 1, 0, 1, 0 }));
    }

    [TestCase(OutcomeKind.Binary, "time", "FA-2005", "\"time\" = VALUE AS \"time\"")]
    [TestCase(OutcomeKind.Binary, "stage", "FA-2005", "true and false")]
    [TestCase(OutcomeKind.Real, "stage", "FA-2004", "not a number")]
    [TestCase(OutcomeKind.Class, "stage", "FA-2005", "declared values")]
    public void A_target_of_another_kind_is_refused_without_its_values(
        OutcomeKind kind, string column, string code, string says)
    {
        var target = new TargetPlan { Column = column, Kind = kind, Classes = ["I", "II"], Centre = 0, Scale = 1 };
        var fault = Assert.Throws<FaultException>(
            () => new ShortForm([], target).Tabulate(Outcomes, "the query"))!.Faults.Single();
        Assert.That((fault.Number.Code(), fault.Where), Is.EqualTo((code, "the query")));
        Assert.That($"{fault}", Does.Contain(says).And.Not.Contain("III").And.Not.Contain("19"));
    }

    private static IEnumerable<TestCaseData> Misfits()
    {
        yield return Case("a column that is missing", Age with { Column = "aeg" }, "Did you mean 'Age'?");
        yield return Case("a word in place of a number", Age with { Column = "sex" },
            "a number in the job and a word here");
        yield return Case("a number in place of a word", Sex with { Column = "age" }, "'VARCHAR'");

        static TestCaseData Case(string name, InputPlan input, string says) =>
            new TestCaseData(input, says).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(Misfits))]
    public void A_hospital_with_other_columns_is_reported_before_round_1(InputPlan input, string says)
    {
        var fault = TableRules.FindMismatch(new ShortForm([input], Ill), Patients.Table)!;
        Assert.That(fault.Number, Is.EqualTo(AnalysisFaults.HospitalUnfit));
        Assert.That($"{fault}", Does.Contain(says));
    }

    /// <summary>The refusal leaves the hospital, and epsilon does not count it.</summary>
    [Test]
    public void With_noise_no_value_of_a_patient_makes_a_hospital_refuse()
    {
        var form = new ShortForm(
            [Age with { Column = "sex" }, Sex with { Missing = MissingRule.Drop }], Ill with { Column = "age" });
        var patients = MadeUpColumns.RecordsOf(
            3, MadeUpColumns.Words("sex", "M", "F", null), new Column("age", [1, 70, 0]));
        Assert.That(TableRules.FindMismatch(form, patients.Table, isPrivate: true), Is.Null);
        var usable = patients.Usable(form, onlyLearnable: true);
        Assert.That(form.Tabulate(usable, "the query").Rows, Is.EqualTo(1),
            "one patient has another target, and one a gap");
    }

    [Test]
    public void A_hospital_with_the_same_columns_fits_in_upper_and_lower_case()
    {
        Assert.That(TableRules.FindMismatch(new ShortForm([Age, Sex], Ill), Patients.Table), Is.Null);
        var empty = new Table([MadeUpColumns.Words("age", null, null), .. Patients.Table.Columns.Skip(1)], 2);
        Assert.That(TableRules.FindMismatch(new ShortForm([Age, Sex], Ill), empty), Is.Null,
            "an empty column fits any kind");
    }

    [Test]
    public void A_model_whose_input_contradicts_its_kind_is_refused_before_it_reads_a_patient()
    {
        InputPlan[] forged = [Sex with { Transform = Transform.Log }, Age with { Values = ["a", "b", "c"] }];

        foreach (var form in forged.Select(input => new ShortForm([input], new TargetPlan())))
            Assert.Throws<JsonException>(() => ShortForm.Read(form.WriteInputs(), form.WriteTarget()));
    }

    [Test]
    public void Everything_that_a_preparation_says_is_in_the_lines_of_a_plan()
    {
        ImmutableArray<InputPlan> inputs =
        [
            Age with { Transform = Transform.Log, Missing = MissingRule.Drop,
                Unit = "µmol/l" },
            Sex with { MarksMissing = true, Missing = MissingRule.Drop },
        ];
        var plan = new ModelPlan(ModelKind.LinearRegression, []).With(new ShortForm(inputs,
            new TargetPlan { Column = "days", Kind = OutcomeKind.Real, Centre = 0, Scale = 3 }));
        var read = ShortForm.Read(plan.Form.WriteInputs(), plan.Form.WriteTarget());
        Assert.That(plan.Features, Is.EqualTo(new[] { "age", "sex=M", "sex missing" }));
        Assert.That((plan.Outcome, plan.Unit), Is.EqualTo((OutcomeKind.Real, 3)));
        Assert.That(read.IsSameAs(plan.Form));
        Assert.That(read.Inputs[0] with { Values = [] }, Is.EqualTo(inputs[0] with { Values = [] }));
        Assert.That(read.Inputs[1].Values, Is.EqualTo(inputs[1].Values));
        Assert.That(read.IsDecided);
    }
}
