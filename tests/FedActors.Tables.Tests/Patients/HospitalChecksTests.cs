using FedActors.Core.Privacy.Sampling;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Patients;

/// <summary>The checks detect rows of the same patient, and hospitals that record values differently.</summary>
public sealed class HospitalChecksTests
{
    private const int Rows = 200;

    private static readonly int[] All = [.. Enumerable.Range(0, Rows)];

    [Test]
    public void A_column_that_groups_matching_rows_is_suggested_as_the_patient_id(
        [Values("x", "record_id")] string name)
    {
        var visits = new Column(name, [.. All.Select(i => 1000.0 + i / 4)]);
        Assert.That(
            HospitalChecks.FindHiddenPatientId(visits, With(visits), All), Does.Contain($"\"{name}\" AS patient"));
    }

    [Test]
    public void A_measurement_is_not_suggested_as_the_patient_id()
    {
        var crp = new Column("crp", [.. All.Select(i => i * 37 % 50 + 0.5)]);
        Assert.That(HospitalChecks.FindHiddenPatientId(crp, With(crp), All), Is.Null);
    }

    [TestCase("record_id", true)]
    [TestCase("USUBJID", true)]
    [TestCase("Fallnummer", true)]
    [TestCase("Pat.-Nr.", false)]
    [TestCase("Pat.-Nr", true)]
    [TestCase("id_paciente", true)]
    [TestCase("nhs_number", true)]
    [TestCase("nr", true)]
    [TestCase("RID", true)]
    [TestCase("eid", true)]
    [TestCase("PatientName", true)]
    [TestCase("Patient's Name", true)]
    [TestCase("bcr_patient_barcode", true)]
    [TestCase("outpatient_code", false)]
    [TestCase("drug_name", false)]
    [TestCase("bid", false)]
    [TestCase("number", false)]
    [TestCase("case", false)]
    [TestCase("record", false)]
    [TestCase("albumin", false)]
    [TestCase("nodes_no", false)]
    public void Common_names_of_patient_id_columns_are_recognised(string name, bool isKnown) =>
        Assert.That(HospitalChecks.IsPatientIdName(name), Is.EqualTo(isKnown));

    [TestCase("patient_id", 90, true)]
    [TestCase("Subject", 18, true)]
    [TestCase("record_id", 90, true)]
    [TestCase("patient_id", Rows, false)]
    [TestCase("study_id", 5, false)]
    [TestCase("participant", 2, false)]
    [TestCase("age", 90, false)]
    public void An_id_that_several_patients_share_is_found(string name, int values, bool isFound)
    {
        var cohort = CreateCohort(new Column(name, [.. All.Select(i => i % values)]));

        var found = HospitalChecks.ListSharedIds(cohort, cohort.Table);

        Assert.That(found, isFound ? Is.EqualTo([name]) : Is.Empty);
    }

    // Each patient has two rows, and each hospital has 50 patients.
    [TestCase(2, 100, false)]
    [TestCase(2, 50, false)]
    [TestCase(4, 50, true)]
    public void Beside_the_column_patient_an_id_counts_only_if_patients_of_one_hospital_share_it(
        int rowsPerId, int ids, bool isFound)
    {
        var cohort = CreateCohort(
            new Column("subject_id", [.. All.Select(i => i / rowsPerId % ids)]),
            MadeUpColumns.Words("patient", All.Select(i => $"p{i / 2}")));

        var found = HospitalChecks.ListSplitPeople(cohort, cohort.Table);

        Assert.That(found, isFound ? Is.EqualTo(["subject_id"]) : Is.Empty);
    }

    [TestCase("1,2,3", "I,II,III", "has numbers at ulm, and words at bern")]
    [TestCase("M,F", "m,w", "No other hospital has the values of 'stage' at ulm, bern")]
    [TestCase("M,F", "F,M,other", null)]
    [TestCase("12,7", "60 y,70 y", "has numbers at ulm, and words at bern")]
    public void A_hospital_that_writes_in_its_own_way_is_named(string ulm, string bern, string? says)
    {
        var (one, other) = (ulm.Split(','), bern.Split(','));
        var stage =
            MadeUpColumns.Words("stage", All.Select(i => i < 100 ? one[i % one.Length] : other[i % other.Length]));
        var advice = HospitalChecks.FindInconsistentCoding(stage, [("ulm", All[..100]), ("bern", All[100..])]);
        Assert.That(advice, says is null ? Is.Null : Does.Contain(says).And.Contain("CASE \"stage\""));
    }

    private static Cohort CreateCohort(params Column[] columns)
    {
        var hospital = MadeUpColumns.Words("hospital", All.Select(i => i < 100 ? "ulm" : "bern"));
        return Cohort.Of(new Table([hospital, .. columns], Rows), only: null, new KeyedHoldout([0]), where: "");
    }

    // Each patient has four consecutive rows.
    private static Table With(Column column) => new(
        [
            column,
            new Column("age", [.. All.Select(i => 30.0 + i / 4 * 7 % 50)]),
            MadeUpColumns.Words("sex", All.Select(i => i / 4 % 3 == 0 ? "F" : "M")),
            new Column("albumin", [.. All.Select(i => i * 13 % 17 + 0.5)]),
        ], Rows);
}
