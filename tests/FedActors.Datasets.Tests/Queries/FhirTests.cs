using System.Text.Json;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>The sample query, on made-up exports that differ in one harmless detail.</summary>
[Category("Slow")]
public sealed class FhirTests
{
    // It is already the next year in UTC.
    private const string Onset = "2020-12-31T20:30:00-05:00";

    [TestCase(Onset, "1950-03-01", false)]
    [TestCase("2020-12-31T20:30:00.123-05:00", "1950-03-01", false)]
    [TestCase("2020-12-31", "1950-03-01", false)]
    [TestCase(Onset, "1950", false)]
    [TestCase(Onset, "1950-03-01", true)]
    public void One_record_never_changes_how_the_others_are_read(string firstOnset, string firstBirth, bool hasCapitals)
    {
        using var files = new PatientFiles();
        var format = hasCapitals ? "X12" : "x12";
        var ids = Enumerable.Range(0, 40).Select(k => $"00000000-0000-4000-8000-{(0xabc00 + k).ToString(format, null)}")
            .ToList();
        files.Write("Patient.ndjson", Join(ids.Select((id, k) =>
            new { id, gender = "female", birthDate = k == 0 ? firstBirth : "1950-07-15" })));
        files.Write("Condition.ndjson", Join(ids.Take(10).Select((id, k) => new
        {
            id = $"c{k}",
            subject = new { reference = $"Patient/{id}" },
            code = new { coding = new[] { new { code = "I63.9" } } },
            onsetDateTime = k == 0 ? firstOnset : Onset,
        })));
        var query = File.ReadAllText(Path.Combine(Checkout.Root, "samples", "queries", "fhir.sql"));

        var table = PatientFiles.Read(
            files.Query($"{query} ORDER BY 1") with { TimeZone = "America/New_York", KeepsPatientsApart = true });

        var rows = ids.Select((_, row) => string.Join(' ', table.Columns.Select(column => column.Text(row))));
        Assert.That(rows, Is.EqualTo(ids.Select((id, k) => $"{id} female 75 {(k < 10 ? "1 2020" : "0 ")}")));
    }

    [Test]
    public void Nested_ids_and_times_of_day_keep_their_spelling()
    {
        using var files = new PatientFiles();
        files.Write("a.ndjson",
            """{"part": [{"uuid": "ABCDEF00-0000-4000-8000-000000000000", "time": "08:30:00.500"}]}""");

        var table = PatientFiles.Read(files.Query("SELECT part[1].uuid || part[1].time AS joined FROM 'a.ndjson'"));

        Assert.That(table.Columns[0].Text(0), Is.EqualTo("ABCDEF00-0000-4000-8000-00000000000008:30:00.500"));
    }

    private static string Join(IEnumerable<object> records) =>
        string.Join('\n', records.Select(record => JsonSerializer.Serialize(record)));
}
