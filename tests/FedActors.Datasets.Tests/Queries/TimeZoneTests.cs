using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Datasets.Tests.Queries;

/// <summary>Hours and days of times with offsets come from the declared zone, in every format.</summary>
[Category("Slow")]
public sealed class TimeZoneTests
{
    // 23:30 on the first of the month in Chicago, in winter and in summer.
    private const string Times = "SELECT unnest(['2022-03-01T23:30:00-06:00', '2022-07-02T04:30:00.1234567Z']) AS t";

    private PatientFiles _files = null!;

    [OneTimeSetUp]
    public void MakeFiles()
    {
        _files = new PatientFiles();
        _files.Export("t.csv", Times);
        _files.Export("text.parquet", Times);
        _files.Export("t.parquet", $"SELECT t::TIMESTAMPTZ AS t FROM ({Times})");
        _files.Export("t.ndjson", $"SELECT t, {{'start': t}} AS period, [{{'seen': t}}] AS visits FROM ({Times})");
        _files.Write("spaced.csv", "t\n01.03.2022 23:30 -0600\n13.07.2022 06:30 +0200\n");
    }

    [OneTimeTearDown]
    public void RemoveFiles() => _files.Dispose();

    [TestCase("t", "'t.csv'")]
    [TestCase("t::TIMESTAMP", "read_csv('t.csv', all_varchar = true)")]
    [TestCase("t", "read_csv('t.csv', types = {'t': 'TIMESTAMP'})")]
    [TestCase("t", "'spaced.csv'")]
    [TestCase("t", "'t.parquet'")]
    [TestCase("t::TIMESTAMP", "'text.parquet'")]
    [TestCase("t", "'t.ndjson'")]
    [TestCase("t", "read_json('t.ndjson', columns = {t: 'TIMESTAMP'})")]
    [TestCase("period.start", "'t.ndjson'")]
    [TestCase("period['start']", "'t.ndjson'")]
    [TestCase("visits[1].seen", "'t.ndjson'")]
    [TestCase("to_timestamp(1646199000)", "range(2)")]
    public void Times_with_offsets_need_a_zone_and_follow_it(string time, string table)
    {
        var source = _files.Query($"SELECT hour({time}) AS h FROM {table}");

        var fault = Assert.Throws<FaultException>(() => PatientFiles.Read(source))!.Faults[0];
        var hours = PatientFiles.Read(source with { TimeZone = "America/Chicago" }).Columns[0];

        Assert.That((fault.Number, fault.Fix.Contains("time-zone = ")), Is.EqualTo((DataFaults.TimeZoneMissing, true)));
        Assert.That((hours.Number(0), hours.Number(1)), Is.EqualTo((23, 23)));
    }

    [Test]
    public void Unused_times_need_no_zone([Values("t.csv", "t.parquet", "t.ndjson")] string file) =>
        Assert.That(_files.Read($"SELECT count(*) AS n FROM '{file}'").Columns[0].Number(0), Is.EqualTo(2));

    [Test]
    public void A_zone_that_does_not_exist_is_refused() => Assert.That(
        () => PatientFiles.Read(_files.Query("SELECT 1 AS n") with { TimeZone = "Europe/Berlinn" }),
        Throws.TypeOf<FaultException>().With.Message.Contain("IANA name"));
}
