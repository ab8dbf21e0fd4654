using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Studies;
using FedActors.Reports.TableOne;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Reports.Tests;

public sealed class PatientsTests
{
    // Patient 1 has two records. Patient 9 was at both hospitals.
    private static readonly Table Table = new(
        [
            new Column("hospital", [0, 0, 0, 0, 1, 1, 1], ["ulm", "bonn"]),
            new Column("patient", [0, 0, 1, 2, 2, 3, 4], ["1", "2", "9", "4", "5"]),
            new Column("held_out", [0, 0, 0, 0, 0, 0, 1]),
            new Column("sick", [1, 1, 0, 0, 0, 1, 1]),
            new Column("age", [50, 52, 60, 70, 70, double.NaN, 80]),
            new Column("sex", [0, 0, 1, 1, 1, 0, 0], ["F", "M"]),
            new Column("stage", [0, 1, 2, 0, 1, 2, 0], ["I", "II", "III"]),
        ], 7);

    private static readonly ModelDesign Preparation = PlainForm.Create(
        [
            new PlainInput(new DeclaredColumn("age", ColumnType.Number) { Unit = "years" }, 60, 10, Fill: 60),
            PlainInput.Category("sex", "F", "M"),
            PlainInput.Category("stage", "I", "II", "III"),
        ], new TargetPlan { Column = "sick", Kind = OutcomeKind.Binary });

    private static readonly Cohort Cohort =
        Cohort.Of(Table, only: null, new KeyedHoldout(KeyedHoldout.DeriveSimulationKey(1)), "query");

    [Test]
    public void The_table_of_characteristics_counts_patients_and_describes_each_column()
    {
        var table = HospitalsTable.Create(Cohort, Preparation, new([]), "Ill");
        Assert.That(table.Head,
            Is.EqualTo((string[])["Characteristic", "All patients (n = 5)", "bonn (n = 3)", "ulm (n = 3)"]));
        Assert.That(table.Rows, Is.EqualTo((string[][])
        [
            ["Ill, n (%)", "3 (60.0)", "2 (66.7)", "1 (33.3)"],
            ["age (years), mean (SD)", "63.7 (11.7)", "75.0 (7.1)", "58.0 (9.1)"],
            ["  missing, n", "1", "1", "0"],
            ["sex: M, n (%)", "2 (40.0)", "1 (33.3)", "2 (66.7)"],
            ["stage, n (%)", "", "", ""],
            ["  I", "3 (60.0)", "1 (33.3)", "2 (66.7)"],
            ["  II", "2 (40.0)", "1 (33.3)", "1 (33.3)"],
            ["  III", "2 (40.0)", "1 (33.3)", "1 (33.3)"],
        ]));
    }

    [Test]
    public void The_dictionary_gives_the_labels_and_the_order()
    {
        var stage = new DeclaredColumn("stage", ColumnType.Category)
        {
            Label = "Tumour stage",
            Values = ["III", "I", "II"],
            Labels = ["late", "early", "middle"],
        };

        var table = HospitalsTable.Create(Cohort, Preparation, new([stage]), "Ill");

        Assert.That(table.Rows[^4..].Select(row => row[0]),
            Is.EqualTo(["Tumour stage, n (%)", "  late", "  early", "  middle"]));
    }
}
