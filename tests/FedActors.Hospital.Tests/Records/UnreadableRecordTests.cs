using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Tests.Records;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class UnreadableRecordTests
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory();

    [TearDown]
    public void DeleteFolder() => _data.Delete(recursive: true);

    [Test]
    public void A_record_that_cannot_be_read_is_reported_and_a_missing_one_is_not(
        [Values("results/s.job.json", "jobs/s.job.state", "witnessed-heads.json", "clock.json")] string name,
        [Values("", "null", "{\"cut\": ")] string content)
    {
        var file = new FileInfo(Path.Combine(_data.FullName, name));
        Assert.That(ReadAll, Throws.Nothing);
        file.Directory!.Create();
        File.WriteAllText(file.FullName, content);

        var fault = Assert.Throws<FaultException>(ReadAll)!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(FileFaults.RecordUnreadable));
        Assert.That(fault.Where, Does.EndWith(file.Name));
    }

    private void ReadAll()
    {
        new ResultStore(_data.FullName).Find("s.job");
        new JobFolder(Path.Combine(_data.FullName, JobFolder.Name)).Read("s.job", JobFileKind.State);
        new WitnessFile(_data.FullName, _ => { }).Read();
        ClockMonitor.Read(_data.FullName);
    }
}
