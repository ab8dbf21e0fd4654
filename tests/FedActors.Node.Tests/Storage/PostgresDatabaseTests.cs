using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Akka.Actor;
using FedActors.Hub.Blobs;
using FedActors.Hub.Tests.Blobs;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Rehearsals;
using Npgsql;

namespace FedActors.Node.Tests.Storage;

/// <summary>Server problems are reported before any actor starts. A replaced leader can no longer write.</summary>
[SupportedOSPlatform("linux")]
[Platform(Include = "Linux")]
[Category(Needs.Programs)]
public sealed class PostgresDatabaseTests : ActorTest
{
    private static Postgres _server = null!;

    private readonly string _database = $"d{Guid.NewGuid():n}";

    [OneTimeSetUp]
    public static void StartServer() => _server = Postgres.Start();

    [OneTimeTearDown]
    public static void StopServer() => _server?.Dispose();

    [SetUp]
    public void CreateDatabase() => _server.CreateDatabase(_database);

    private PostgresOptions Plan => _server.Plan(_database);

    [Test]
    public void A_list_of_servers_skips_one_that_cannot_be_written()
    {
        using var standby = Postgres.Start();
        standby.CreateDatabase(_database);
        standby.Execute("postgres", $"ALTER DATABASE {_database} SET default_transaction_read_only = on");

        using var connection =
            PostgresDatabase.Open(Plan with { Host = $"127.0.0.1:{standby.Port}, 127.0.0.1" }).Connect();

        using var port = connection.Command("SELECT inet_server_port()");
        Assert.That(port.ExecuteScalar(), Is.EqualTo(_server.Port));
        Assert.That(() => PostgresDatabase.Open(Plan with { Host = $"127.0.0.1:{standby.Port},127.0.0.1:1" }),
            Refused(PeerFaults.DatabaseUnreachable, "host", ExitCode.CannotConnect));
    }

    [Test]
    public void A_wrong_password_is_reported_as_a_refused_login()
    {
        using var folder = new Folder();

        Assert.That(() => PostgresDatabase.Open(Plan with { PasswordFile = folder.Private("wrong") }),
            Refused(InfrastructureFaults.DatabaseLoginRefused, "password-file", ExitCode.BadInput));
    }

    [Test]
    public async Task A_hub_with_a_wrong_password_says_so_before_it_opens_a_port_or_starts_an_actor()
    {
        await using var federation = new SmallFederation();
        using var folder = new Folder();
        var storage = _server.Section(_database).Replace(_server.PasswordFile, folder.Private("wrong"));
        // Occupy the hub's port. If the hub started its actors, it would report the port instead of the password.
        using var other = new TcpListener(IPAddress.Loopback, federation.Office.Port);
        other.Start();

        Assert.That(() => federation.StartHub("", storage),
            Refused(InfrastructureFaults.DatabaseLoginRefused, "password-file", ExitCode.BadInput));
    }

    [TestCase("CREATE TABLE journal (message bytea)")]
    [TestCase("CREATE TABLE journal_format AS SELECT 99 AS version")]
    public void A_database_of_another_version_is_refused_and_gets_no_table(string sql)
    {
        using var connection = PostgresDatabase.Open(Plan).Connect();
        connection.Execute($"DROP TABLE journal_format, blobs, models; {sql}");

        Assert.That(() => PostgresDatabase.Open(Plan),
            Refused(InfrastructureFaults.JournalOfAnotherVersion, "database", ExitCode.BadInput));

        using var tables = connection.Command("SELECT count(*) FROM pg_tables WHERE schemaname = current_schema()");
        Assert.That(tables.ExecuteScalar(), Is.EqualTo(1));
    }

    [Test]
    public void A_missing_password_is_reported_as_a_refused_login() => Assert.That(
        () => PostgresDatabase.Open(Plan with { PasswordFile = "" }),
        Refused(InfrastructureFaults.DatabaseLoginRefused, "user", ExitCode.BadInput));

    [Test]
    public void An_unknown_user_is_reported_as_a_refused_login() => Assert.That(
        () => PostgresDatabase.Open(Plan with { User = "nobody" }),
        Refused(InfrastructureFaults.DatabaseLoginRefused, "password-file", ExitCode.BadInput));

    [Test]
    public void A_database_that_does_not_exist_is_named() => Assert.That(
        () => PostgresDatabase.Open(Plan with { Database = "fedactor" }),
        Refused(InfrastructureFaults.DatabaseMissing, "database", ExitCode.BadInput));

    [Test]
    public void A_closed_port_is_reported_as_an_unreachable_database()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        listener.Stop();

        Assert.That(() => PostgresDatabase.Open(Plan with { Port = port }),
            Refused(PeerFaults.DatabaseUnreachable, "host", ExitCode.CannotConnect));
    }

    [Test]
    public void A_port_that_never_answers_is_reported_as_an_unreachable_database()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();

        Assert.That(() => PostgresDatabase.Open(Plan with { Port = ((IPEndPoint)listener.LocalEndpoint).Port }),
            Refused(PeerFaults.DatabaseUnreachable, "host", ExitCode.CannotConnect));
    }

    [Test]
    public void An_unknown_host_is_reported_as_an_unreachable_database() => Assert.That(
        () => PostgresDatabase.Open(Plan with { Host = "db.invalid" }),
        Refused(PeerFaults.DatabaseUnreachable, "host", ExitCode.CannotConnect));

    [Test]
    public void A_server_without_TLS_is_refused_where_TLS_is_asked_for() => Assert.That(
        () => PostgresDatabase.Open(Plan with { Tls = true }),
        Refused(InfrastructureFaults.DatabaseTlsFailed, "tls", ExitCode.CannotConnect));

    [Test]
    public void A_user_who_may_not_create_tables_is_reported_as_lacking_rights()
    {
        _server.Execute(_database, $"CREATE ROLE \"{_database}\" LOGIN PASSWORD '{Postgres.Password}'");

        Assert.That(() => PostgresDatabase.Open(Plan with { User = _database }),
            Refused(InfrastructureFaults.DatabaseRightsMissing, "user", ExitCode.BadInput));
    }

    [Test]
    public void A_database_that_may_only_be_read_is_refused()
    {
        _server.Execute("postgres", $"ALTER DATABASE \"{_database}\" SET default_transaction_read_only = on");

        Assert.That(() => PostgresDatabase.Open(Plan),
            Refused(InfrastructureFaults.DatabaseFailed, "host", ExitCode.CannotConnect));
    }

    [Test]
    public void A_server_that_does_not_wait_for_its_disk_is_refused()
    {
        Set("off");
        try
        {
            Assert.That(() => PostgresDatabase.Open(Plan),
                Refused(InfrastructureFaults.DatabaseNotDurable, "host", ExitCode.BadInput));
        }
        finally
        {
            Set("on");
        }

        // A new session sees the setting once the server has reloaded its configuration.
        void Set(string value)
        {
            _server.Execute("postgres", $"ALTER SYSTEM SET fsync = {value}");
            _server.Execute("postgres", "SELECT pg_reload_conf()");
            while (_server.Scalar("postgres", "SHOW fsync") is not string now || now != value)
                continue;
        }
    }

    [Test]
    public void A_password_that_others_can_read_is_refused()
    {
        using var folder = new Folder();
        var file = folder.Private("secret");
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead);

        Assert.That(() => PostgresDatabase.Open(Plan with { PasswordFile = file }),
            Refused(InfrastructureFaults.PasswordUnreadable, file, ExitCode.BadInput));
    }

    [Test]
    public void No_refusal_repeats_the_password()
    {
        using var folder = new Folder();
        var refused = Assert.Throws<FaultException>(() =>
            PostgresDatabase.Open(Plan with { PasswordFile = folder.Private("hunter2") }));

        Assert.That(refused!.ToString(), Does.Not.Contain("hunter2"));
    }

    [Test]
    public void Several_nodes_can_open_a_new_database_at_the_same_moment()
    {
        const int Nodes = 6;
        for (var attempt = 0; attempt < 5; attempt++)
        {
            var database = $"{_database}-{attempt}";
            _server.CreateDatabase(database);
            using var barrier = new Barrier(Nodes);
            var nodes = Enumerable.Range(0, Nodes).Select(_ => Task.Factory.StartNew(() =>
            {
                barrier.SignalAndWait();
                PostgresDatabase.Open(_server.Plan(database));
            }, TaskCreationOptions.LongRunning)).ToArray();

            Assert.That(() => Task.WaitAll(nodes), Throws.Nothing);
        }
    }

    [Test]
    public void Blobs_can_be_stored_read_and_removed()
    {
        var store = Sys.ActorOf(BlobStore.Props(PostgresDatabase.Open(Plan)));
        var (one, two) = (Bytes(1), Bytes(2));
        Put(store, one);
        store.Tell(new BlobProtocol.Prune([new("1", [])]), TestActor);
        Put(store, two);
        store.Tell(new BlobProtocol.Get(Digest.Of(two.AsSpan())), TestActor);
        Assert.That(ExpectMsg<BlobProtocol.Found>().Bytes, Is.EqualTo(two));
        store.Tell(new BlobProtocol.Get(Digest.Of(one.AsSpan())), TestActor);
        ExpectMsg<BlobProtocol.Missing>();
    }

    [Test]
    public void A_model_is_kept_while_its_job_or_another_job_needs_it() =>
        BlobStoreContract.KeepsWhatIsNeeded(this, PostgresDatabase.Open(Plan));

    [Test]
    public void A_store_whose_connection_was_cut_says_so_once_and_then_goes_on()
    {
        var store = Sys.ActorOf(BlobStore.Props(PostgresDatabase.Open(Plan)));
        Put(store, Bytes(1));
        _server.Execute("postgres",
            $"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{_database}'");
        NpgsqlConnection.ClearAllPools();

        store.Tell(new BlobProtocol.Get(Digest.Of(Bytes(1).AsSpan())), TestActor);
        ExpectMsg<BlobProtocol.BlobFailed>();
        store.Tell(new BlobProtocol.Get(Digest.Of(Bytes(1).AsSpan())), TestActor);
        ExpectMsg<BlobProtocol.Found>();
    }

    [Test]
    public void A_replaced_leader_can_neither_write_nor_delete()
    {
        var database = PostgresDatabase.Open(Plan);
        _server.Execute(_database, "CREATE TABLE journal (n int)");
        var (old, first) = database.Claim();
        Write(old);

        var (next, second) = database.Claim();

        Assert.That(second, Is.GreaterThan(first));
        Assert.That(old.ReadTerm(), Is.EqualTo(second));
        Write(next);
        foreach (var stale in (StateDatabase[])[old, database])
            Assert.That(() => Write(stale),
                Throws.InstanceOf<PostgresException>().With.Message.Contains("Another node leads this hub")
                    .And.Matches<Exception>(PostgresDatabase.IsStaleTermError));
        Assert.That(() => Execute(old, "DELETE FROM blobs"), Throws.InstanceOf<PostgresException>());
        Assert.That(_server.Scalar(_database, "SELECT count(*) FROM journal"), Is.EqualTo(2L));
    }

    [Test]
    public async Task Behind_a_pooler_only_the_newest_leader_writes([Values("session", "transaction")] string mode)
    {
        const string Pooler = "/usr/sbin/pgbouncer";
        Needs.RequireProgram(Pooler, "pgbouncer");
        using var folder = new Folder();
        var port = FreePorts.Reserve();
        var settings = folder.Private($"""
            [databases]
            * = host=127.0.0.1 port={_server.Port} user={Postgres.User} password='{Postgres.Password}'
            [pgbouncer]
            listen_addr = 127.0.0.1
            listen_port = {port}
            unix_socket_dir =
            auth_type = any
            pool_mode = {mode}
            ignore_startup_parameters = options
            {(Environment.IsPrivilegedProcess ? "user = postgres" : "")}
            """);
        using var pooler = new Fedactors.RunningProcess(Pooler, [settings]);
        await pooler.HearAsync("process up");
        var database = PostgresDatabase.Open(Plan with { Port = port });
        _server.Execute(_database, "CREATE TABLE journal (n int)");
        var (old, _) = database.Claim();
        Write(old);

        var (next, _) = database.Claim();

        Write(next);
        Assert.That(() => Write(old), Throws.Exception.Matches<Exception>(PostgresDatabase.IsStaleTermError));
        Write(next);
        Assert.That(_server.Scalar(_database, "SELECT count(*) FROM journal"), Is.EqualTo(3L));
    }

    [Test]
    public void A_tried_claim_leaves_the_leader_and_the_tables_as_they_were()
    {
        var database = PostgresDatabase.Open(Plan);
        PostgresDatabase.TryClaim(Plan);
        _server.Execute(_database, "CREATE TABLE journal (n int)");
        var (leader, term) = database.Claim();

        PostgresDatabase.TryClaim(Plan);

        Assert.That(leader.ReadTerm(), Is.EqualTo(term));
        Write(leader);
    }

    [Test]
    public void The_leaders_term_does_not_go_back_after_the_database_is_restored()
    {
        var database = PostgresDatabase.Open(Plan);
        _server.Execute(_database, "CREATE TABLE journal (n int)");
        var (_, heard) = database.Claim();
        _server.Execute(_database, "UPDATE leader SET term = 1");

        var (_, next) = database.Claim();

        Assert.That(next, Is.GreaterThanOrEqualTo(heard));
    }

    [Test]
    public void A_claim_waits_for_a_write_that_is_under_way_and_refuses_the_next()
    {
        var database = PostgresDatabase.Open(Plan);
        _server.Execute(_database, "CREATE TABLE journal (n int)");
        var (old, _) = database.Claim();
        using var connection = old.Connect();
        using var transaction = connection.BeginTransaction();
        using var insert = connection.CreateCommand();
        (insert.CommandText, insert.Transaction) = ("INSERT INTO journal VALUES (1)", transaction);
        insert.ExecuteNonQuery();

        var claim = Task.Run(database.Claim);
        while (_server.Scalar(_database, "SELECT count(*) FROM pg_locks WHERE NOT granted") is 0L)
            Assert.That(claim.IsCompleted, Is.False, "The claim did not wait for the write.");
        transaction.Commit();

        Assert.That(() => claim.Wait(TimeSpan.FromSeconds(60)), Is.True);
        Assert.That(() => Execute(old, "INSERT INTO journal VALUES (2)"), Throws.InstanceOf<PostgresException>());
        Assert.That(_server.Scalar(_database, "SELECT count(*) FROM journal"), Is.EqualTo(1L));
    }

    private static void Write(StateDatabase database) => Execute(database, "INSERT INTO journal VALUES (1)");

    private static void Execute(StateDatabase database, string sql)
    {
        using var connection = database.Connect();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    private void Put(IActorRef store, ImmutableArray<byte> bytes)
    {
        store.Tell(
            new BlobProtocol.Put(Digest.Of(bytes.AsSpan()), new(bytes.AsSpan()), new($"{bytes[0]}", [])), TestActor);
        ExpectMsg<BlobProtocol.Stored>();
    }

    private static ImmutableArray<byte> Bytes(byte content) => [.. Enumerable.Repeat(content, 1000)];

    private static NUnit.Framework.Constraints.Constraint Refused(FaultNumber number, string place,
        ExitCode exitCode) =>
        Throws.InstanceOf<FaultException>().With.Matches<FaultException>(refused =>
            refused.Faults.Single() is var fault && fault.Number == number && fault.Fix.Length > 0
                && refused.ExitCode == exitCode
            && fault.Where.EndsWith(place, StringComparison.Ordinal));

    private sealed class Folder : IDisposable
    {
        private readonly string _path = Directory.CreateTempSubdirectory("fedactors-").FullName;

        public string Private(string text)
        {
            var file = Path.Combine(_path, "password");
            File.WriteAllText(file, text);
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            return file;
        }

        public void Dispose() => Directory.Delete(_path, recursive: true);
    }
}
