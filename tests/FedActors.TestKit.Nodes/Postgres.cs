using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.Versioning;
using FedActors.Runtime.Hocon;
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

    private static readonly string? Binaries = LocalPostgres.FindBinFolder();

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-pg-").FullName;
    private readonly ManualResetEventSlim _isOver = new();
    private Process _server;

    private Postgres()
    {
        File.WriteAllText(PasswordFile, Password);
        File.SetUnixFileMode(PasswordFile, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        if (Environment.IsPrivilegedProcess)
            Run("chown", "-R", "postgres", _folder);
        AsServer("initdb", "--no-sync", "-A", "scram-sha-256", "-U", User, $"--pwfile={PasswordFile}", "-D",
            Data).WaitForExit();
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

    private string Data => Path.Combine(_folder, "data");

    /// <summary>Starts a server and waits until it answers. Fails the test if PostgreSQL is not installed.</summary>
    public static Postgres Start()
    {
        Needs.RequireCategory(Needs.Programs);
        if (Binaries is null)
            Assert.Fail("There is no PostgreSQL server in /usr/lib/postgresql: install the package 'postgresql'.");
        return new Postgres();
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

    public string ConnectionString(string database) => new NpgsqlConnectionStringBuilder
    {
        Host = "127.0.0.1",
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

    private Process Launch()
    {
        var server = AsServer("postgres", "-D", Data, "-p", $"{Port}", "-c", "listen_addresses=127.0.0.1", "-c",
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
        using var probe = AsServer("pg_isready", "-q", "-t", "5", "-h", "127.0.0.1", "-p", $"{Port}");
        probe.WaitForExit();
        return probe.ExitCode == 0;
    }

    private static Process AsServer(string program, params string[] arguments)
    {
        var command = Path.Combine(Binaries!, program);
        string[] user = Environment.IsPrivilegedProcess ? ["--reuid=postgres", "--regid=postgres", "--clear-groups"]
            : [];
        return Spawn("setpriv", [.. user, "--pdeathsig", "KILL", command, .. arguments]);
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
