using Akka.Actor;
using Akka.Pattern;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using Microsoft.Data.Sqlite;

namespace FedActors.Hub.Tests.Scheduling;

public sealed class StorageHealthTests : ActorTest
{
    private static readonly SqliteException Full = new("database or disk is full", 13);

    [Test]
    public void A_full_disk_and_an_unreachable_server_get_different_faults_and_remedies()
    {
        Assert.That(StorageHealth.CreateFault(Full).ToString(),
            Does.Contain("disk").And.Contain("full").And.Contain("Free"));
        Assert.That(StorageHealth.CreateFault(new IOException("No space left on device")).Number,
            Is.EqualTo(InfrastructureFaults.DiskLow));
        Assert.That(StorageHealth.CreateFault(new System.Net.Sockets.SocketException(111)).ToString(),
            Does.Contain("is not responding").And.Contain("Start the database"));
        Assert.That(StorageHealth.CreateFault(new SqliteException("attempt to write a readonly database", 8)).What,
            Does.Contain("readonly"));
    }

    [Test]
    public void A_server_that_dies_within_a_transaction_counts_as_unreachable()
    {
        var lost = new Npgsql.NpgsqlException("Exception while reading from stream", new EndOfStreamException());
        var trouble = StorageHealth.Of(Sys);

        trouble.RecordFailure(new AggregateException(new ObjectDisposedException("NpgsqlTransaction"), lost));

        Assert.That(trouble.CurrentFault?.Number, Is.EqualTo(PeerFaults.DatabaseUnreachable));
    }

    [Test]
    public void The_first_cause_is_reported_until_a_write_succeeds()
    {
        var trouble = StorageHealth.Of(Sys);
        trouble.RecordFailure(Full);
        trouble.RecordFailure(new OpenCircuitException("Circuit Breaker is open; calls are failing fast"));
        trouble.RecordSuccessfulRead();
        Assert.That(trouble.CurrentFault?.Number, Is.EqualTo(InfrastructureFaults.DiskLow), "A full disk can be read.");
        trouble.RecordSuccessfulWrite();
        Assert.That(trouble.CurrentFault, Is.Null);
    }

    [Test]
    public void An_actor_whose_write_fails_records_the_reason_for_operators()
    {
        using var study = new MadeUpStudy(MadeUpStudy.NameHospitals(3));
        var scheduler = Watch(Sys.ActorOf(JobScheduler.Props(
            MadeUpHub.CreateServices(study, ActorRefs.Nobody, TimeProvider.System))));
        Journal.FailWrite();

        scheduler.Tell(new SchedulerProtocol.Suspend("h1", "maintenance"));
        FishForMessage(message => message is Terminated);
        Assert.That(StorageHealth.Of(Sys).CurrentFault?.Number, Is.EqualTo(FileFaults.JournalFailed));
    }
}

/// <summary>Tests a journal that is slow, as on a busy machine.</summary>
public sealed class SlowJournalTests() : VirtualTimeTest(StateDatabase.LongTimeoutsConfig
    + "fedactors.tests.faulty-journal.circuit-breaker.call-timeout = 1h")
{
    [Test]
    public async Task A_journal_that_needs_minutes_to_be_read_ends_no_job()
    {
        var read = new TaskCompletionSource();
        var isAsked = Journal.HoldReading("coordinator", read.Task);
        using var study = new MadeUpStudy(MadeUpStudy.NameHospitals(3));
        var hub = MadeUpHub.CreateServices(study, ActorRefs.Nobody, Clock);
        var coordinator = Watch(Sys.ActorOf(Coordinator.Props(hub, "coordinator")));
        await isAsked;

        for (var minute = 0; minute < 10; minute++)
            Advance(TimeSpan.FromMinutes(1));
        read.SetResult();

        coordinator.Tell(new JobProtocol.RecordsRequested());
        Assert.That(ExpectMsg<JobProtocol.JobRecords>().Committed, Is.Empty);
    }

    [Test]
    public void Journals_in_memory_and_on_disk_have_the_same_long_timeouts()
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        StateDatabase[] databases = [StateDatabase.InMemory, SqliteDatabase.Open(Path.Combine(folder, "state.db"))];
        foreach (var database in databases)
        {
            var config = database.PersistenceConfig().WithFallback(Akka.Persistence.Persistence.DefaultConfig());
            var journal = config.GetConfig(config.GetString("akka.persistence.journal.plugin"))
                .WithFallback(config.GetConfig("akka.persistence.journal-plugin-fallback"));
            Assert.That(journal.GetTimeSpan("recovery-event-timeout"), Is.EqualTo(TimeSpan.FromMinutes(30)));
            Assert.That(journal.GetTimeSpan("circuit-breaker.call-timeout"), Is.EqualTo(TimeSpan.FromMinutes(5)));
            Assert.That(config.GetString("akka.persistence.snapshot-store.plugin"),
                Is.EqualTo("akka.persistence.no-snapshot-store"));
        }
        Directory.Delete(folder, recursive: true);
    }
}
