using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Reports.Comparisons;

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

    private static readonly Preparation Preparation = new(
        [
            new InputPlan("age") { Kind = ColumnKind.Number, Unit = "years", Centre = 60, Scale = 10, Fill = 60 },
            new InputPlan("sex") { Kind = ColumnKind.Category, Values = ["F", "M"] },
            new InputPlan("stage") { Kind = ColumnKind.Category, Values = ["I", "II", "III"] },
        ], new TargetPlan { Column = "sick", Kind = OutcomeKind.Binary });

    private static readonly Cohort Cohort =
        Cohort.Of(Table, only: null, new KeyedHoldout(KeyedHoldout.PublicKey(1)), "query");

    [Test]
    public void The_table_of_characteristics_counts_patients_and_describes_each_column()
    {
        var table = Characteristics.Of(Cohort, Preparation, "Patients", "Ill");
        Assert.That(table.Groups, Is.EqualTo((string[])["all", "bonn", "ulm"]));
        Assert.That(table.Lines.Select(line => $"{line.Name}: {string.Join(", ", line.Cells)}"), Is.EqualTo((string[])
        [
            "Patients: 5, 3, 3",
            "Ill: 3 (60 %), 2 (67 %), 1 (33 %)",
            "age (years): 64 ± 12, 75.0 ± 7.1, 58.0 ± 9.1",
            "missing: 1 (20 %), 1 (33 %), 0 (0 %)",
            "sex = M: 2 (40 %), 1 (33 %), 2 (67 %)",
            "stage: ",
            "I: 3 (60 %), 1 (33 %), 2 (67 %)",
            "II: 2 (40 %), 1 (33 %), 1 (33 %)",
            "III: 2 (40 %), 1 (33 %), 1 (33 %)",
        ]));
    }
}
