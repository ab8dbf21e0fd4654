using CsCheck;
using FedActors.Core.Privacy.Sampling;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Tests.Patients;

/// <summary>Epsilon bounds the effect of one patient. So no patient may affect how another patient is used.</summary>
public class CohortTests
{
    private static readonly KeyedHoldout Holdout =
        new([.. Enumerable.Range(1, KeyedHoldout.KeyBytes).Select(i => (byte)i)]);

    /// <param name="Hospital">Null if the record belongs to no hospital.</param>
    private sealed record Visit(string Patient, string? Hospital, int Age, string? Sex)
    {
        public bool IsHeldOut { get; init; }
    }

    // One to three visits each. There are few ages, so that different patients often have equal records.
    private static readonly Gen<Visit[]> Visits = Gen
        .Select(OneOf("berlin", "paris", "rome"), Gen.Int[0, 9], OneOf("F", "M", null), Gen.Int[0, 9])
        .Array[1, 3].Array[80, 120]
        .Select(patients => patients.SelectMany((visits, patient) => visits.Select(visit =>
            new Visit($"p{patient}", visit.Item1, visit.Item2, visit.Item3) { IsHeldOut = visit.Item4 == 0 }))
                .ToArray());

    [Test]
    [Category("Slow")]
    public void The_order_of_the_rows_decides_nothing([Values] bool hasId) =>
        Gen.Select(Visits, Gen.Int).Sample((requests, seed) =>
        {
            var mixed = requests.ToArray();
            new Random(seed).Shuffle(mixed);
            return PlacesOf(mixed, hasId).SequenceEqual(PlacesOf(requests, hasId));
        });

    [Test]
    public void One_patient_less_changes_nothing_for_all_others() =>
        Gen.Select(Visits, Gen.Int[0, 79]).Sample((requests, gone) =>
            PlacesOf([.. requests.Where(request => request.Patient != $"p{gone}")], hasId: true)
                .SequenceEqual(PlacesOf(requests, hasId: true).Where(place => place.Patient != $"p{gone}")));

    [Test]
    public void One_row_less_changes_nothing_for_all_others_if_each_row_is_a_patient() =>
        Gen.Select(Visits, Gen.Int[0, 79]).Sample((requests, gone) =>
        {
            var (all, fewer) = (PlacesOf(requests, hasId: false),
                PlacesOf([.. requests.Where((_, row) => row != gone)], hasId: false));
            // Nobody can tell which of several equal rows is gone.
            return all.Index().Any(one => one.Item with { Side = "" } == PlaceOf("", requests[gone], hasId: false)
                && all.Where((_, k) => k != one.Index).SequenceEqual(fewer));
        });

    [Test]
    public void Patients_with_equal_rows_are_on_both_sides()
    {
        var visits = Enumerable.Range(0, 400).Select(i => new Visit("", "berlin", i % 2, "F")).ToArray();
        var tests = PlacesOf(visits, hasId: false).Where(place => place.Side == "test").CountBy(place => place.Age)
            .ToList();
        Assert.That(tests.Select(one => one.Value), Has.Exactly(2).InRange(20, 60), "a fifth of 200");
    }

    [Test]
    [Category("Slow")]
    public void A_patient_is_never_on_both_sides([Values] bool hasHeldOut) => Visits.Sample(requests =>
    {
        // Some records belong to no hospital. A patient with such a record is used only for testing.
        requests = [.. requests.Select((visit, row) => row % 17 == 0 ? visit with { Hospital = null } : visit)];
        var sides = PlacesOf(requests, hasId: true, hasHeldOut).ToLookup(place => place.Patient, place => place.Side);
        return sides.All(patient => patient.Distinct().Count() == 1)
            && requests.Where(request => request.Hospital is null || hasHeldOut && request.IsHeldOut)
                .All(visit => sides[visit.Patient].First() == "test");
    });

    [Test]
    public void A_patient_of_two_hospitals_counts_once_and_mixed_records_are_reported()
    {
        Visit[] visits =
        [
            new("ann", "berlin", 50, "F"), new("ann", "paris", 51, "F") { IsHeldOut = true },
            new("bob", "berlin", 60, "M"), new("cy", "paris", 70, "M"),
        ];
        var cohort = CohortOf(visits, hasId: true, hasHeldOut: true);
        Assert.That(cohort.Patients, Is.EqualTo(3));
        Assert.That(cohort.Hospitals.Select(one => ($"{one.Hospital}", one.Train.Count, one.Test.Count)),
            Is.EqualTo(new[] { ("berlin", 1, 1), ("paris", 1, 1) }));
        Assert.That(cohort.Notes, Has.Length.EqualTo(2)
            .And.Some.StartsWith("1 patients have both training and test records.")
            .And.Some.StartsWith("Patients with records at several hospitals: "));
    }

    [Test]
    public void Hospitals_that_seem_to_share_most_patients_get_advice_on_making_ids_unique()
    {
        var visits = Enumerable.Range(0, 40).Select(i => new Visit($"{i / 2}", i % 2 == 0 ? "berlin" : "paris", i, "F"))
            .ToArray();
        Assert.That(CohortOf(visits, hasId: true, hasHeldOut: false).Notes.Single(),
            Does.Contain("hospital || '-' || patient AS patient"));
    }

    [Test]
    public void A_hospital_that_holds_out_everybody_does_not_train_and_its_patients_still_test()
    {
        Visit[] visits =
            [new("ann", "berlin", 50, "F"), new("bob", "paris", 60, "M") { IsHeldOut = true },
                new("cy", null, 70, "M")];
        var cohort = CohortOf(visits, hasId: true, hasHeldOut: true);
        Assert.That(cohort.Hospitals.Select(one => $"{one.Hospital}"), Is.EqualTo(new[] { "berlin" }));
        Assert.That(cohort.UnassignedRecords.Count, Is.EqualTo(2));
        Assert.That(cohort.Notes.Single(), Does.Contain("paris does not train"));
    }

    [Test]
    public void Ids_that_differ_only_in_their_spelling_are_counted()
    {
        var cohort = CohortOf([new("p1", "berlin", 50, "F"), new("P1", "paris", 50, "F"), new("7", "paris", 60, "M"),
            new("007", "berlin", 60, "M")],
            hasId: true, hasHeldOut: true);
        Assert.That(cohort.Notes, Has.Some.StartsWith("2 ids in the column patient differ"));
    }

    [Test]
    public void A_patient_of_two_hospitals_is_named_by_row_and_not_by_id()
    {
        var cohort = CohortOf([new("ann", "a", 1, null), new("bob", "a", 2, null), new("eve", "c", 3, null),
            new("bob", "b", 4, null)], hasId: true, hasHeldOut: true);
        Assert.That(cohort.Notes.Single(), Does.Contain("At a: 1, the first in row 2")
            .And.Contain("At b: 1, the first in row 4").And.Not.Contain("At c").And.Not.Contain("bob"));
    }

    [Test]
    public void The_order_of_the_rows_decides_nothing_at_a_large_hospital_either()
    {
        Visit[] visits = [.. Enumerable.Range(0, 130_000).Select(i => new Visit($"p{i}", "a", i % 90, null))];
        Assert.That(
            PlacesOf(visits, hasId: true).SequenceEqual(PlacesOf([.. Enumerable.Reverse(visits)], hasId: true)));
    }

    [Test]
    public void Hospitals_keep_their_names_and_get_different_files()
    {
        string[] names = ["Köln", "Koln", "köln", "St. Mary's", "../up", "東京", "?", "h1", new string('ü', 90)];
        var cohort = CohortOf([.. names.Select((name, i) => new Visit($"p{i}", name, i, null))], hasId: true,
            hasHeldOut: true);
        Assert.That(cohort.Hospitals.Select(one => $"{one.Hospital}"), Is.EquivalentTo(names));
        Assert.That(cohort.Hospitals.Select(one => one.Hospital.FileName.ToLowerInvariant()),
            Is.Unique.And.All.Match("^[a-z0-9_]+$"));
        Assert.That(cohort.Notes.Single(), Does.Contain("'Köln' and 'köln' are different values"));
    }

    [Test]
    public void A_table_that_does_not_say_whose_patients_it_has_is_refused_with_advice() =>
        AssertFault(
            new Table([new Column("age", [1, 2])], 2), AnalysisFaults.MissingColumn, "SELECT *, ward AS hospital");

    [TestCase(double.PositiveInfinity)]
    [TestCase(-1e16)]
    public void A_number_larger_than_any_measurement_is_refused_with_its_hospital(double value) => AssertFault(
        new Table([MadeUpColumns.Words("hospital", "berlin", "paris"), new Column("age", [1, value])], 2),
        AnalysisFaults.NotANumber, "at hospital paris");

    [Test]
    public void A_second_line_with_the_names_of_the_columns_is_refused() =>
        Assert.That(() => new DictionaryCheck(new Table([
        MadeUpColumns.Words("hospital", "berlin", "hospital"), MadeUpColumns.Words("age", "51", "age")], 2), new("",
        "")).Apply(new()),
        Throws.TypeOf<FaultException>().With.Message.Contain("is repeated among the patients"));

    [Test]
    public void A_mark_for_a_missing_id_is_not_a_patient() => AssertFault(
        new Table([MadeUpColumns.Words("hospital", "berlin", "berlin"), MadeUpColumns.Words("patient", "p1", "NA")], 2),
        AnalysisFaults.ValueNotAllowed, "would count as one person");

    [Test]
    public void An_id_with_far_more_records_than_all_others_is_mentioned() => Assert.That(Cohort.Of(new Table([
            MadeUpColumns.Words("hospital", Enumerable.Repeat("berlin", 90)),
            MadeUpColumns.Words("patient", Enumerable.Range(0, 90).Select(i => i < 30 ? "unknown" : $"p{i}"))], 90),
        null, Holdout, "the query").Notes, Has.Some.Contains("has 30 records"));

    [Test]
    public void Roles_have_a_value_in_every_row()
    {
        var hospital = MadeUpColumns.Words("hospital", "berlin", "paris");
        AssertFault(new Table([hospital, new Column("held_out", [0, double.NaN])], 2),
            AnalysisFaults.ValueNotAllowed, "held_out must be true or false");
        AssertFault(new Table([hospital, MadeUpColumns.Words("held_out", "train", "test")], 2),
            AnalysisFaults.ValueNotAllowed, "held_out must be true or false");
        AssertFault(new Table([hospital, MadeUpColumns.Words("patient", "ann", null)], 2),
            AnalysisFaults.ValueNotAllowed, "Row 2 has no patient id");
        AssertFault(new Table([hospital, new Column("held_out", [1, 1])], 2),
            AnalysisFaults.EmptyHospital, "No patients are left to train on.");
    }

    [Test]
    public void A_node_does_not_refuse_a_share_that_holds_out_all_its_patients()
    {
        var table = new Table([new Column("age", [50, 60])], 2);
        var holdout = new KeyedHoldout([]) { Share = 0.999 };

        var own = Cohort.Of(table, new("own"), holdout, "query").Hospitals.Single();

        Assert.That((own.Train.Count, own.Test.Count), Is.EqualTo((0, 2)));
    }

    [Test]
    public void Held_out_may_be_the_words_true_and_false() => Assert.That(
        Cohort.Of(new Table([new Column("age", [50, 60]), MadeUpColumns.Words("held_out", "true", "False")], 2),
            new("own"), Holdout, "query").Hospitals[0].Test.Rows, Is.EqualTo(new[] { 0 }));

    private static void AssertFault(Table table, FaultNumber number, string says)
    {
        var fault = Assert.Throws<FaultException>(() =>
            Cohort.Of(table, null, Holdout, "the query"))!.Faults.Single();
        Assert.That((fault.Number, fault.Where), Is.EqualTo((number, "the query")));
        Assert.That($"{fault}", Does.Contain(says));
    }

    private static Gen<string?> OneOf(params string?[] words) => Gen.Int[0, words.Length - 1].Select(k => words[k]);

    private sealed record Place(string Side, string Patient, string? Hospital, int Age, string? Sex);

    private static Place PlaceOf(string side, Visit request, bool hasId) =>
        new(side, hasId ? request.Patient : "", request.Hospital, request.Age, request.Sex);

    // Each record with its side, in the order in which a hospital uses them.
    private static List<Place> PlacesOf(Visit[] requests, bool hasId, bool hasHeldOut = false)
    {
        var cohort = CohortOf(requests, hasId, hasHeldOut);
        return
        [
            .. cohort.Hospitals.SelectMany(one => Of("train", one.Train).Concat(Of("test", one.Test))),
            .. Of("test", cohort.UnassignedRecords),
        ];

        IEnumerable<Place> Of(string side, PatientRecords records) =>
            records.Rows.Select(row => PlaceOf(side, requests[row], hasId));
    }

    private static Cohort CohortOf(Visit[] requests, bool hasId, bool hasHeldOut)
    {
        Column[] columns =
        [
            MadeUpColumns.Words("hospital", requests.Select(request => request.Hospital)),
            new("age", [.. requests.Select(visit => (double)visit.Age)]),
            MadeUpColumns.Words("sex", requests.Select(visit => visit.Sex)),
            .. hasId ? [MadeUpColumns.Words("patient", requests.Select(visit => visit.Patient))] : (Column[])[],
            .. hasHeldOut ? [new("held_out", [.. requests.Select(visit => visit.IsHeldOut ? 1.0 : 0)])] : (Column[])[],
        ];
        return Cohort.Of(new Table([.. columns], requests.Length), null, Holdout, "the query");
    }
}
