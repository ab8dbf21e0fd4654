using System.Numerics.Tensors;
using CsCheck;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Tests.Tables;
using FedActors.Tabular.Statistics;
using FedActors.Tabular.Tables;

namespace FedActors.Core.Tests.Statistics;

public sealed class SharedPatientsTests
{
    [Test]
    public void The_sum_shows_exactly_the_patients_of_several_hospitals() =>
        Gen.Int[0, 900].Array[1, 300].Array[2, 5].Sample(hospitals =>
        {
            var (found, _) = Search("job", [.. hospitals.Select(ids => Hospital(key: 1, ids))]);
            var shared = hospitals.SelectMany(ids => ids.Distinct()).CountBy(id => id).Count(id => id.Value > 1);
            // Once in 50,000 searches, two pseudonyms have all cells in common.
            Assert.That(found.Patients, found.IsComplete ? Is.EqualTo(shared) : Is.InRange(shared - 2, shared));
        }, iter: 30);

    [Test]
    public void A_hospital_names_the_first_row_of_each_shared_patient_and_no_id()
    {
        Records[] hospitals = [Hospital(key: 1, 701, 702, 702, 703), Hospital(key: 1, 703, 704, 702), Hospital(key: 1, 705)];
        var (found, tags) = Search("job", hospitals);
        Assert.That(found, Is.EqualTo(new SharedPatients(2, 3, IsComplete: true)));
        Assert.That(hospitals.Select(one => new SharedPatientsNotice("job", [.. tags], IsCut: false).NoteOn(one.Table)),
            Is.EqualTo((string?[])
            [
                "Patients who also have records at another hospital: 2. Their first rows in the query: 2, 4.",
                "Patients who also have records at another hospital: 2. Their first rows in the query: 1, 3.",
                null,
            ]));
    }

    [Test]
    public void Only_hospitals_with_ids_and_the_same_key_are_compared()
    {
        var withoutIds = MadeUpColumns.RecordsOf(1, new Column("x", [1]));
        Assert.That(Search("job", Hospital(key: 1, 7), Hospital(key: 2, 7), withoutIds).Found,
            Is.EqualTo(new SharedPatients(0, 1, IsComplete: true)));
        Assert.That(Search("job", Hospital(key: 1, 7), Hospital(key: 1, 8), Hospital(key: 2, 7), Hospital(key: 2, 9)).Found,
            Is.EqualTo(new SharedPatients(0, 2, IsComplete: true)));
    }

    [Test]
    public void The_hub_cannot_match_the_pseudonyms_of_two_jobs()
    {
        var table = Hospital(key: 1, 7).Table;
        Assert.That(table.Pseudonyms!("one").OfRow.Single(), Is.Not.EqualTo(table.Pseudonyms("two").OfRow.Single()));
    }

    // All hospitals get the same notice, and all have the key.
    [Test]
    public void A_hospital_that_tries_all_ids_finds_no_patient_of_the_others_in_the_notice()
    {
        var (_, tags) = Search("job", Hospital(key: 1, 1, 2, 3), Hospital(key: 1, 3, 4, 5), Hospital(key: 1, 6));
        var notice = new SharedPatientsNotice("job", [.. tags], IsCut: false);
        Assert.That(tags, Has.Length.EqualTo(2));
        Assert.That(notice.NoteOn(Hospital(key: 1, 3).Table), Is.Null);
        Assert.That(notice.NoteOn(Hospital(key: 1, [.. Enumerable.Range(0, 1000)]).Table), Is.Null);
    }

    // A hospital can join after the first sum has counted the patients.
    [TestCase(5000, true)]
    [TestCase(3000, false)]
    public void A_sum_says_whether_it_had_room_for_all_patients(int room, bool isComplete)
    {
        var question = new PseudonymsQuestion("job", room);
        var sums = new double[question.Length];
        question.Count(Hospital(key: 1, [.. Enumerable.Range(0, 5000)]), sums);
        Assert.That(question.Read(sums).Result.IsComplete, Is.EqualTo(isComplete));
    }

    [Test]
    public void A_search_among_too_many_patients_is_refused() => Assert.That(
        () => PseudonymsQuestion.For("job", 3, 100_001), Throws.TypeOf<FaultException>().With.Message.Contain("100,000"));

    private static (SharedPatients Found, string[] Tags) Search(string job, params Records[] hospitals)
    {
        var question = PseudonymsQuestion.For(job, hospitals.Length, hospitals.Sum(one => one.Count));
        var sums = new double[question.Length];
        foreach (var records in hospitals)
        {
            var own = new double[sums.Length];
            question.Count(records, own);
            Assert.That((own.Min(), own.Max() <= StatisticsJob.LargestNumber), Is.EqualTo((0, true)));
            TensorPrimitives.Add(sums, own, sums);
        }
        var (found, tags) = question.Read(sums);
        return (found, [.. tags]);
    }

    // One record for each id.
    private static Records Hospital(int key, params int[] ids)
    {
        var table = new Table(
            [MadeUpColumns.Words("patient", ids.Select(id => $"{id}")), new Column("held_out", new double[ids.Length])], ids.Length);
        return Cohort.Of(table, new HospitalId("own"), new KeyedHoldout(KeyedHoldout.PublicKey(key)), cleans: false, "query")
            .Hospitals[0].Train;
    }
}
