using System.Collections.Immutable;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Site;
using FedActors.Protocol.Messages;

namespace FedActors.Hospital.Tests.Agent;

public sealed class HeldJobTests : ActorTest
{
    [Test]
    public void A_job_whose_session_is_busy_delays_no_other_job()
    {
        using var hub = new PlayedHub(TestPlans.Small());
        var book = hub.Approve(0, MadeUpSite.Lenient);
        var other = hub.Study.Allow(TestPlans.Small(name: "other")).SignedJob;
        var name = other.Compiled.Terms.FullName;
        book.Add(new StudyEvent.JobReceived(default, name, other));
        book.Add(new StudyEvent.JobDecided(default, name, "officer", IsApproved: true, ""));
        var store = new HeldStore(hub.Next.Job);
        var agent = Sys.ActorOf(HospitalAgent.Props(hub[0].Site with { Store = store }));
        var wanted = hub.WantAnnouncement();

        agent.Tell(wanted, TestActor);
        agent.Tell(wanted with { Id = wanted.Id with { Job = name }, Job = other.Hash }, TestActor);

        Assert.That(ExpectMsg<KeyProtocol.AnnouncementSent>().Id.Job, Is.EqualTo(name));
        store.Released.SetResult();
        Assert.That(ExpectMsg<KeyProtocol.AnnouncementSent>().Id, Is.EqualTo(wanted.Id));
    }

    /// <summary>Has no files. One job waits for each of its reads.</summary>
    private sealed class HeldStore(string held) : IJobStore
    {
        public TaskCompletionSource Released { get; } = new();

        public ImmutableArray<string> ListJobs() => [];

        public IReadOnlyList<byte[]>? Read(string job, JobFileKind file)
        {
            if (job == held)
                Released.Task.Wait();
            return null;
        }

        public void Write(string job, JobFileKind file, ImmutableArray<ReadOnlyMemory<byte>> parts) { }

        public void Delete(string job, JobFileKind file) { }
    }
}
