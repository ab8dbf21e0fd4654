using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Identity;
using Microsoft.Data.Sqlite;

namespace FedActors.Hub.Tests.Scheduling;

public sealed class ChangedJournalTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Test]
    public async Task An_event_that_was_changed_in_the_database_is_refused_by_its_number_and_nothing_is_lost()
    {
        using var temporary = new TemporaryDatabase();
        var database = temporary.Value;
        Assert.That(await ReasonsAsync(database, "one", "two", "three"), Is.EqualTo("one, two, three"));

        Execute(database, "UPDATE journal SET message = CAST(replace(message, 'two', 'six') AS BLOB)");
        Assert.That(await ReasonsAsync(database),
            Does.StartWith("FA-3004: could not read the journal of scheduler from event 2 onwards: "));

        Execute(database, "UPDATE journal SET message = CAST(replace(message, 'six', 'two') AS BLOB)");
        Assert.That(await ReasonsAsync(database), Is.EqualTo("one, two, three"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_hub_recovers_from_its_snapshot_and_reads_no_earlier_event()
    {
        using var database = await WriteManyEventsAsync();

        Execute(database.Value, "UPDATE journal SET message = x'00' WHERE sequence_number < 200");

        Assert.That(await ReasonsAsync(database.Value), Is.EqualTo(string.Join(", ", Many)));
    }

    [TestCase("UPDATE snapshots SET bytes = CAST(replace(bytes, 'r17', 'r71') AS BLOB)", 300)]
    [TestCase("DELETE FROM journal WHERE sequence_number > 100", 100)]
    public async Task A_snapshot_that_does_not_fit_the_journal_is_left_aside(string damage, int events)
    {
        using var database = await WriteManyEventsAsync();

        Execute(database.Value, damage);

        Assert.That(await ReasonsAsync(database.Value), Is.EqualTo(string.Join(", ", Many[..events])));
    }

    [Test]
    public void The_library_keeps_the_journal_in_a_file_and_each_commit_waits_for_the_disk()
    {
        const long Full = 2;
        using var temporary = new TemporaryDatabase();
        var journal = temporary.Value.PersistenceConfig().GetConfig("akka.persistence.journal.sql");

        using var connection = new SqliteConnection(journal.GetString("connection-string"));
        connection.Open();
        using var command = connection.Command("PRAGMA synchronous");

        Assert.That(journal.GetString("class"), Does.EndWith(", Akka.Persistence.Sql"));
        Assert.That(command.ExecuteScalar(), Is.EqualTo(Full));
    }

    private static string[] Many => [.. Enumerable.Range(0, 300).Select(number => $"r{number}")];

    private static async Task<TemporaryDatabase> WriteManyEventsAsync()
    {
        var database = new TemporaryDatabase();
        await ReasonsAsync(database.Value, Many);
        return database;
    }

    // Starts a scheduler on this journal, and suspends one hospital for each reason. Returns the reasons of all
    // suspended hospitals, or the error if the recovery fails.
    private static async Task<string> ReasonsAsync(StateDatabase database, params string[] more)
    {
        var system = ActorSystem.Create("hub", database.PersistenceConfig().WithFallback(HubJournal.Config)
            .WithFallback(ReferenceConfig.Config));
        try
        {
            system.EventStream.SetLogLevel(LogLevel.ErrorLevel);
            var failure = Inbox.Create(system);
            system.EventStream.Subscribe(failure.Receiver, typeof(Error));
            ImmutableArray<HospitalId> members = [.. Many.Select((_, number) => new HospitalId($"h{number:000}"))];
            var hospitals = new RemoteHospitals(() => members, Timeout, TimeProvider.System);
            using var study = new MadeUpStudy(MadeUpStudy.NameHospitals(3));
            var context = new HubContext(hospitals, new HubIdentity(study.HubKey, study.Roster));
            var hub = new HubServices(hospitals, Nobody.Instance, TimeProvider.System, context);
            var scheduler = system.ActorOf(JobScheduler.Props(hub));
            foreach (var (number, reason) in more.Index())
                await scheduler.Ask<SchedulerProtocol.CommandAccepted>(
                    new SchedulerProtocol.Suspend($"{members[number]}", reason), Timeout);
            // The store answers in order. So this answer shows that the scheduler's snapshot is saved.
            await Persistence.Instance.Apply(system).SnapshotStoreFor(DatabaseSnapshots.PluginId)
                .Ask(new LoadSnapshot("scheduler", SnapshotSelectionCriteria.Latest, long.MaxValue), Timeout);
            failure.Send(scheduler, new SchedulerProtocol.ViewRequested());
            var answer = failure.ReceiveWhere(said => said is SchedulerProtocol.View || IsFault(said), Timeout);
            return answer is SchedulerProtocol.View view
                ? string.Join(", ", view.Hospitals.Select(hospital => hospital.Suspended).OfType<string>())
                : $"{((Error)answer).Message}";
        }
        finally
        {
            await system.Terminate();
        }
    }

    // The journal's library logs an error of its own first.
    private static bool IsFault(object said) =>
        said is Error error && $"{error.Message}".StartsWith("FA-", StringComparison.Ordinal);

    private sealed class TemporaryDatabase : IDisposable
    {
        private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;

        public StateDatabase Value => field ??= SqliteDatabase.Open(Path.Combine(_folder, "state.db"));

        public void Dispose()
        {
            SqliteConnection.ClearAllPools();
            Directory.Delete(_folder, recursive: true);
        }
    }

    private static void Execute(StateDatabase database, string sql)
    {
        using var connection = database.Connect();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        Assert.That(command.ExecuteNonQuery(), Is.Positive);
    }
}
