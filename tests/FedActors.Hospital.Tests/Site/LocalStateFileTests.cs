using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Tests.Site;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class LocalStateFileTests : IDisposable
{
    private const string Job = "study.job";

    private readonly MadeUpStudy _study = new(MadeUpStudy.NameHospitals(3));
    private readonly HospitalSite _site;

    public LocalStateFileTests() => _site = _study.CreateSite();

    // Each call has a new object, as after a restart.
    private LocalStateFile File => new(_site, Job);

    public void Dispose() => _study.Dispose();

    [Test]
    public void A_round_that_is_repeated_after_a_crash_starts_from_the_same_state()
    {
        File.Write(round: 1, new byte[] { 1 });
        File.Write(round: 2, new byte[] { 2 });
        File.Write(round: 2, new byte[] { 22 });

        Assert.That(File.ReadBefore(round: 2), Is.EqualTo(new byte[] { 1 }));
        Assert.That(File.ReadBefore(round: 3), Is.EqualTo(new byte[] { 22 }));
    }

    [Test]
    public void A_hospital_that_was_absent_continues_from_its_last_round_and_keeps_only_two()
    {
        foreach (var round in new[] { 1, 2, 3, 9 })
            File.Write(round, new[] { (byte)round });

        Assert.That(File.ReadBefore(round: 9), Is.EqualTo(new byte[] { 3 }));
        Assert.That(File.ReadBefore(round: 3), Is.Null);
    }

    [Test]
    public void A_job_that_starts_again_forgets_its_earlier_run()
    {
        File.Write(round: 1, new byte[] { 1 });
        File.Write(round: 2, new byte[] { 2 });

        Assert.That(File.ReadBefore(round: 1), Is.Null);
        File.Write(round: 1, new byte[] { 11 });
        Assert.That(File.ReadBefore(round: 5), Is.EqualTo(new byte[] { 11 }));
    }

    [Test]
    public void A_damaged_file_takes_the_hospital_out_of_the_round()
    {
        _site.Store.Write(Job, JobFileKind.Local, [new byte[] { 1 }]);

        Assert.That(() => File.ReadBefore(round: 2), Throws.TypeOf<HospitalFailedException>());
    }
}
