using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Configuration;
using FedActors.Actors.Storage;
using FedActors.Core.Hub;
using FedActors.Core.Rounds;
using Microsoft.Data.Sqlite;

namespace FedActors.Actors.Tests.Storage;

public sealed class ChangedJournalTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Test]
    public async Task An_event_that_was_changed_in_the_database_is_refused_by_its_number_and_nothing_is_lost()
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        try
        {
            var database = StateDatabase.Open(Path.Combine(folder, "state.db"));
            Assert.That(await ReasonsAsync(database, "one", "two", "three"), Is.EqualTo("one, two, three"));

            Execute(database, "UPDATE journal SET message = CAST(replace(message, 'two', 'six') AS BLOB)");
            Assert.That(await ReasonsAsync(database),
                Does.StartWith("FA-3004: the journal of keeper cannot be read from event 2 on: "));

            Execute(database, "UPDATE journal SET message = CAST(replace(message, 'six', 'two') AS BLOB)");
            Assert.That(await ReasonsAsync(database), Is.EqualTo("one, two, three"));
        }
        finally
        {
            SqliteConnection.ClearAllPools();
            Directory.Delete(folder, recursive: true);
        }
    }

    // Starts an actor system on this journal. Returns the recovered state, or the error if recovery fails.
    private static async Task<string> ReasonsAsync(StateDatabase database, params string[] more)
    {
        var system = ActorSystem.Create("keeper", database.PersistenceConfig().WithFallback(Reference.Config));
        try
        {
            var inbox = Inbox.Create(system);
            system.EventStream.Subscribe(inbox.Receiver, typeof(Error));
            var keeper = system.ActorOf(Props.Create<Keeper>());
            foreach (var reason in more)
                inbox.Send(keeper, reason);
            inbox.Send(keeper, Keeper.Tell.Instance);
            // Skip the errors that Akka Streams logs about the same failure.
            var answer = inbox.ReceiveWhere(said => said is string || $"{(said as Error)?.Message}".StartsWith("FA-",
                StringComparison.Ordinal), Patience);
            return answer is Error error ? $"{error.Message}" : $"{answer}";
        }
        finally
        {
            await system.Terminate();
        }
    }

    private sealed class Keeper : JournalingActor<SchedulerEvent>
    {
        public sealed record Tell
        {
            public static Tell Instance { get; } = new();
        }

        private readonly List<string> _reasons = [];

        public Keeper()
        {
            Command<string>(reason => Record([new SchedulerEvent.JobPaused(default, "job", reason)], () => { }));
            Command<Tell>(_ => Sender.Tell(string.Join(", ", _reasons)));
        }

        public override string PersistenceId => "keeper";

        protected override void Apply(SchedulerEvent @event) => _reasons.Add(((SchedulerEvent.JobPaused)@event).Reason);

        protected override void OnWriteRefused(string reason) { }
    }

    private static void Execute(StateDatabase database, string sql)
    {
        using var connection = database.Connect();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        Assert.That(command.ExecuteNonQuery(), Is.Positive);
    }
}
