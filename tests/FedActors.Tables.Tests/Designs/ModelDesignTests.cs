using System.Text.Json;
using FedActors.Protocol.Faults;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Tables.Tests.Designs;

public class ModelDesignTests
{
    private static readonly PlainInput Age = PlainInput.Number("age", 60, 10, fill: 65);

    private static readonly PlainInput Sex = PlainInput.Category("sex", "F", "M");

    private static readonly TargetPlan Ill = new() { Column = "ill", Kind = OutcomeKind.Binary };

    private static readonly PatientRecords Patients = MadeUpColumns.RecordsOf(
        4, new Column("Age", [70, double.NaN, 130, 0]), MadeUpColumns.Words("SEX", "M", null, "F", "x"),
        new Column("ill", [1, 0, 1, 0]));

    private static IEnumerable<TestCaseData> Inputs()
    {
        yield return Case("a number", Age, ["age"], [1, .5, 7, -6]);
        yield return Case("with marked gaps", Age with { IsMarked = true }, ["age", "is.na(age)"],
            [1, 0, .5, 1, 7, 0, -6, 0]);
        yield return Case("a category", Sex, ["sexM"], [1, 0, 0, 0]);
        yield return Case("with marked gaps, so that other words are gaps", Sex with { IsMarked = true },
            ["sexM", "is.na(sex)"], [1, 0, 0, 1, 0, 0, 0, 1]);
        yield return Case("a category of numbers",
            PlainInput.Category("ill", "0", "1.0"),
            ["ill1.0"], [1, 0, 1, 0]);

        static TestCaseData Case(string name, PlainInput input, string[] names, double[] values) =>
            new TestCaseData(input, names, values).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(Inputs))]
    public void A_column_becomes_inputs(PlainInput input, string[] names, double[] values)
    {
        var table = PlainForm.Create([input], Ill).Tabulate(Patients, "the query");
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
        var prepared = PlainForm.Create([Age with { IsMarked = true }, Sex], Ill).Tabulate(
            new PatientRecords(table, rows, all[..rows.Length]), "the query");
        Assert.That(prepared.Values.ToArray(), Is.EqualTo(rows.SelectMany(row =>
            new[] { row % 7 == 0 ? .5 : (row - 60) / 10.0, row % 7 == 0 ? 1 : 0, row % 3 == 0 ? 1 : 0 })));
        Assert.That(prepared.Labels.ToArray(), Is.EqualTo(rows.Select(row => row % 5 == 0 ? 1 : 0)));
    }

    [Test]
    public void Patients_without_a_value_that_the_job_needs_are_left_out_and_counted()
    {
        var visits = new PatientRecords(Patients.Table, [0, 1, 2, 3], [0, 0, 1, 2]);
        var leftOut = new SortedDictionary<string, int>();
        var used = visits.KeepUsable(
            new ModelDesign(Ill) { Formula = "ill ~ log(age)", Columns = [Age.Column] }, leftOut);
        Assert.That((used.Rows, used.Patients), Is.EqualTo((new[] { 0, 2 }, new[] { 0, 1 })));
        Assert.That(leftOut, Is.EqualTo(new Dictionary<string, int> { ["no value in 'log(age)'"] = 1 }),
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

    private static readonly PatientRecords Outcomes = MadeUpColumns.RecordsOf(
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
        Assert.That(new ModelDesign(target).Tabulate(Outcomes, "").Labels.ToArray(), Is.EqualTo(labels));
    }

    [Test]
    public void A_time_and_an_event_become_a_target()
    {
        var target = new TargetPlan { Time = "time", Event = "ill", Kind = OutcomeKind.Survival };
        var outcomes = new ModelDesign(target).Tabulate(Outcomes, "").Outcomes;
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
            () => new ModelDesign(target).Tabulate(Outcomes, "the query"))!.Faults.Single();
        Assert.That((fault.Number.Code(), fault.Where), Is.EqualTo((code, "the query")));
        Assert.That($"{fault}", Does.Contain(says).And.Not.Contain("III").And.Not.Contain("19"));
    }

    private static IEnumerable<TestCaseData> Misfits()
    {
        yield return Case("a column that is missing", PlainInput.Number("aeg"), "Did you mean 'Age'?");
        yield return Case("a word in place of a number", PlainInput.Number("sex"),
            "a number in the job and text here");
        yield return Case("a number in place of a word", PlainInput.Category("age", "F", "M"), "'VARCHAR'");

        static TestCaseData Case(string name, PlainInput input, string says) =>
            new TestCaseData(input, says).SetArgDisplayNames(name);
    }

    [TestCaseSource(nameof(Misfits))]
    public void A_hospital_with_other_columns_is_reported_before_round_1(PlainInput input, string says)
    {
        var fault = TableRules.FindMismatch([input.Column], Ill, Patients.Table)!;
        Assert.That(fault.Number, Is.EqualTo(AnalysisFaults.HospitalUnfit));
        Assert.That($"{fault}", Does.Contain(says));
    }

    /// <summary>The refusal leaves the hospital, and epsilon does not count it.</summary>
    [Test]
    public void With_noise_no_value_of_a_patient_makes_a_hospital_refuse()
    {
        var form = PlainForm.Create([PlainInput.Number("sex")], Ill with { Column = "age" });
        var patients = MadeUpColumns.RecordsOf(
            3, MadeUpColumns.Words("sex", "M", "F", null), new Column("age", [1, 70, 0]));
        Assert.That(TableRules.FindMissing(form.ListColumns(), patients.Table), Is.Null);
        var usable = patients.KeepUsable(form, onlyLearnable: true);
        Assert.That(form.Tabulate(usable, "the query").Rows, Is.EqualTo(2), "one patient has another target");
    }

    [Test]
    public void A_hospital_with_the_same_columns_fits_in_upper_and_lower_case()
    {
        Assert.That(TableRules.FindMismatch([Age.Column, Sex.Column], Ill, Patients.Table), Is.Null);
        var empty = new Table([MadeUpColumns.Words("age", null, null), .. Patients.Table.Columns.Skip(1)], 2);
        Assert.That(TableRules.FindMismatch([Age.Column, Sex.Column], Ill, empty), Is.Null,
            "an empty column fits any kind");
    }

    [Test]
    public void A_design_whose_features_contradict_its_terms_is_refused_before_it_reads_a_patient()
    {
        var honest = PlainForm.Create([Age, Sex], Ill);
        ModelDesign[] forged = [honest with { Marked = ["age"] }, honest with { Formula = "ill ~ log(sex) + age" }];

        foreach (var design in forged)
            Assert.Throws<JsonException>(() => DesignJson.Read(DesignJson.Write(design)));
    }

    // The hash of a stored model covers this JSON.
    [Test]
    public void A_stored_design_gains_no_key_that_its_version_did_not_write()
    {
        var stored = DesignJson.Write(PlainForm.Create([Age, Sex], Ill));
        Assert.That(stored["features"]![0]!.AsObject().Remove("scale"));

        Assert.That(DesignJson.Write(DesignJson.Read(stored)).ToJsonString(), Is.EqualTo(stored.ToJsonString()));
    }

    [Test]
    public void A_design_survives_its_json()
    {
        var design = PlainForm.Create([Age, Sex with { IsMarked = true }], Ill);

        Assert.That(DesignJson.Read(DesignJson.Write(design)).IsSameAs(design));
    }
}
