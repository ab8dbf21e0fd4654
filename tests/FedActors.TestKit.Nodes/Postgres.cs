using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Hocon;
using FedActors.Simulation.Rehearsals;
using Npgsql;

namespace FedActors.TestKit;

/// <summary>
/// A private PostgreSQL server from Debian's packages, on a free port, with password authentication. It stops when the
/// test or the process ends. PostgreSQL refuses to run as root, so root starts it as the package's user.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class Postgres : IDisposable
{
    public const string User = "fedactors";
    public const string Password = "only for tests";

    private const string Loopback = "127.0.0.1";

    private static readonly string? Binaries = LocalPostgres.FindBinFolder();

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-pg-").FullName;
    private readonly ManualResetEventSlim _isOver = new();
    private readonly string _host;
    private readonly string[] _machine;
    private Process _server;

    private Postgres(string host, string[] machine, Action<Postgres> createData)
    {
        (_host, _machine) = (host, machine);
        File.WriteAllText(PasswordFile, Password);
        File.SetUnixFileMode(PasswordFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        if (Environment.IsPrivilegedProcess)
            Run("chown", "-R", "postgres", _folder);
        createData(this);
        Port = FreePorts.Reserve();
        Restart();
    }

    public int Port { get; }

    /// <summary>Readable for its owner only.</summary>
    public string PasswordFile => Path.Combine(_folder, "password");

    /// <summary>The folder of the server's Unix socket, which works without a network.</summary>
    public string SocketFolder => _folder;

    /// <summary>The server's process.</summary>
    public int ProcessId => _server.Id;

    /// <summary>Whether the server runs and accepts writes.</summary>
    public bool IsPrimary => !_server.HasExited && Scalar("postgres", "SELECT pg_is_in_recovery()") is false;

    private string Data => Path.Combine(_folder, "data");

    // Nodes read this copy, because the data folder is deleted when the server becomes a replica.
    private string RootCertificate => Path.Combine(_folder, "root.crt");

    /// <summary>Starts a server and waits until it answers. Fails the test if PostgreSQL is not installed.</summary>
    public static Postgres Start()
    {
        RequireBinaries();
        return new Postgres(Loopback, [], server => server.CreateData());
    }

    /// <summary>Starts a server on a simulated machine. Other machines must connect with TLS.</summary>
    /// <param name="machine">The prefix that runs a command on that machine.</param>
    /// <param name="replicaHost">The address of a later replica, which shares the server's certificate.</param>
    public static Postgres Start(string host, string[] machine, string replicaHost)
    {
        RequireBinaries();
        return new Postgres(host, machine, server =>
        {
            server.CreateData();
            server.OpenToNetwork(host, replicaHost);
        });
    }

    /// <summary>Starts a synchronous replica of this server on another simulated machine.</summary>
    public Postgres StartReplica(string host, string[] machine)
    {
        var replica = new Postgres(host, machine, server => server.CopyData(this));
        MakeReplicationSynchronous();
        return replica;
    }

    /// <summary>Turns this replica into the primary, as a failover manager would.</summary>
    public void Promote() => Assert.That(Scalar("postgres", "SELECT pg_promote()"), Is.True);

    /// <summary>Restarts this stopped server as a synchronous replica, with a new copy of the primary's data.</summary>
    public void RestartAsReplicaOf(Postgres primary)
    {
        Directory.Delete(Data, recursive: true);
        CopyData(primary);
        _server.Dispose();
        Restart();
        primary.MakeReplicationSynchronous();
    }

    /// <summary>A node's settings for a database on this server.</summary>
    public PostgresOptions Plan(string database) =>
        new("node.conf: node.storage.postgresql", "127.0.0.1", Port, database, User, PasswordFile, false, "");

    /// <summary>The section <c>storage</c> of a node file.</summary>
    public string Section(string database, string host = "127.0.0.1") => $$"""
        storage { provider = postgresql, postgresql {
          host = "{{host}}", port = {{Port}}, database = "{{database}}", user = "{{User}}", password-file = "{{PasswordFile}}",
              tls = off } }
        """;

    /// <summary>The section <c>storage</c> of a node file that lists this server, then its replica.</summary>
    public string Section(string database, Postgres replica) => $$"""
        storage { provider = postgresql, postgresql {
          host = "{{_host}}:{{Port}},{{replica._host}}:{{replica.Port}}", root-certificate = "{{RootCertificate}}"
          database = "{{database}}", user = "{{User}}", password-file = "{{PasswordFile}}" } }
        """;

    public string ConnectionString(string database) => new NpgsqlConnectionStringBuilder
    {
        Host = _host == Loopback ? Loopback : SocketFolder,
        Port = Port,
        Database = database,
        Username = User,
        Password = Password,
        Pooling = false,
    }.ToString();

    public void CreateDatabase(string name) => Execute("postgres", $"CREATE DATABASE \"{name}\"");

    public void Execute(string database, string sql) => Scalar(database, sql);

    /// <summary>The first column of the first row.</summary>
    public object? Scalar(string database, string sql)
    {
        using var connection = new NpgsqlConnection(ConnectionString(database));
        connection.Open();
        using var command = new NpgsqlCommand(sql, connection);
        return command.ExecuteScalar();
    }

    /// <summary>Completes when the server next logs this text.</summary>
    public Task SaysNextAsync(string text)
    {
        var said = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _server.ErrorDataReceived += (_, line) =>
        {
            if (line.Data?.Contains(text, StringComparison.Ordinal) == true)
                said.TrySetResult();
        };
        return said.Task.WaitAsync(TimeSpan.FromMinutes(3));
    }

    /// <summary>Stops the server at once, as a power failure would. Its files remain.</summary>
    public void Kill()
    {
        AsServer("pg_ctl", "stop", "-m", "immediate", "-D", Data).WaitForExit();
        _server.WaitForExit();
    }

    /// <summary>
    /// The kernel ends the server when the thread that started it exits. Idle pool threads exit, so a dedicated thread
    /// starts the server.
    /// </summary>
    [MemberNotNull(nameof(_server))]
    public void Restart()
    {
        var begun = new TaskCompletionSource<Process>();
        new Thread(() =>
        {
            try
            {
                begun.SetResult(Launch());
                _isOver.Wait();
            }
            catch (InvalidOperationException e)
            {
                begun.SetException(e);
            }
        })
        { IsBackground = true }.Start();
        _server = begun.Task.GetAwaiter().GetResult();
    }

    public void Dispose()
    {
        if (!_server.HasExited)
            Kill();
        _isOver.Set();
        _server.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static void RequireBinaries()
    {
        Needs.RequireCategory(Needs.Programs);
        if (Binaries is null)
            Assert.Fail("There is no PostgreSQL server in /usr/lib/postgresql: install the package 'postgresql'.");
    }

    private void CreateData() =>
        RunAsServer("initdb", "--no-sync", "-A", "scram-sha-256", "-U", User, $"--pwfile={PasswordFile}", "-D", Data);

    private void CopyData(Postgres primary) => RunAsServer(
        "pg_basebackup", "--no-sync", "--checkpoint=fast", "--write-recovery-conf", "-D", Data, "-d",
        $"host={primary._host} port={primary.Port} user={User} password='{Password}' sslmode=disable");

    private void OpenToNetwork(params string[] hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts)
            names.AddIpAddress(IPAddress.Parse(host));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=database", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        var now = DateTimeOffset.UtcNow;
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        var keyFile = Path.Combine(Data, "server.key");
        File.WriteAllText(keyFile, key.ExportPkcs8PrivateKeyPem());
        File.SetUnixFileMode(keyFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        File.WriteAllText(RootCertificate, certificate.ExportCertificatePem());
        File.Copy(RootCertificate, Path.Combine(Data, "server.crt"));
        File.AppendAllLines(Path.Combine(Data, "postgresql.conf"), ["ssl = on"]);
        File.AppendAllLines(Path.Combine(Data, "pg_hba.conf"),
            ["hostssl all all samenet scram-sha-256", "host replication all samenet scram-sha-256"]);
        Run("chown", "-R", "postgres", _folder);
    }

    private void MakeReplicationSynchronous()
    {
        Execute("postgres", "ALTER SYSTEM SET synchronous_standby_names = '*'");
        Execute("postgres", "SELECT pg_reload_conf()");
        Assert.That(() => Scalar("postgres", "SELECT sync_state FROM pg_stat_replication"),
            Is.EqualTo("sync").After(1).Minutes.PollEvery(100).MilliSeconds);
    }

    private Process Launch()
    {
        var server = AsServer("postgres", "-D", Data, "-p", $"{Port}", "-c", $"listen_addresses={_host}", "-c",
            $"unix_socket_directories={_folder}");
        var begin = Stopwatch.StartNew();
        while (!Answers())
        {
            if (server.HasExited || begin.Elapsed > TimeSpan.FromSeconds(60))
                throw new InvalidOperationException("The PostgreSQL server of the tests does not answer.");
        }
        return server;
    }

    private bool Answers()
    {
        using var probe = AsServer("pg_isready", "-q", "-t", "5", "-h", _host, "-p", $"{Port}");
        probe.WaitForExit();
        return probe.ExitCode == 0;
    }

    private void RunAsServer(string program, params string[] arguments)
    {
        using var process = AsServer(program, arguments);
        process.WaitForExit();
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"PostgreSQL's program {program} failed.");
    }

    private Process AsServer(string program, params string[] arguments)
    {
        var command = Path.Combine(Binaries!, program);
        string[] user = Environment.IsPrivilegedProcess ? ["--reuid=postgres", "--regid=postgres", "--clear-groups"]
            : [];
        string[] words = [.. _machine, "setpriv", .. user, "--pdeathsig", "KILL", command, .. arguments];
        return Spawn(words[0], words[1..]);
    }

    private static void Run(string program, params string[] arguments)
    {
        using var process = Spawn(program, arguments);
        process.WaitForExit();
    }

    private static Process Spawn(string program, string[] arguments)
    {
        var process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = "/",
        })!;
        process.OutputDataReceived += (_, _) => { };
        process.ErrorDataReceived += (_, _) => { };
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }
}
