using System.ComponentModel;
using System.Diagnostics;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Faults;

namespace FedActors.Simulation.Rehearsals;

/// <summary>A PostgreSQL server on loopback, started from the locally installed binaries. It uses a separate temporary
/// folder, because PostgreSQL refuses to run as root, and another user may lack access to the rehearsal's
/// folder.</summary>
internal sealed class LocalPostgres : IAsyncDisposable
{
    /// <summary>The database that <c>initdb</c> creates. Its owner is the user <c>fedactors</c>.</summary>
    public const string Database = "postgres";

    private const string HowToInstall = "Install PostgreSQL with 'sudo apt install postgresql', 'brew install "
        + "postgresql@17', or, without root, 'conda install -c conda-forge postgresql'. If you have it, put the folder "
        + "of initdb on the PATH. On Windows, use WSL. Or leave out --cluster.";

    // The shell ends when its input closes. So server and folder go away even if this process is killed.
    private const string Script = """
        trap '' HUP INT TERM PIPE
        programs=$1 port=$2
        folder=$(mktemp -d /tmp/fedactors-postgres-XXXXXX) && cd "$folder" || exit 1
        trap '"$programs/pg_ctl" stop -D data -m immediate > /dev/null 2>&1; rm -rf "$folder"' EXIT
        read -r password && echo "$password" > password
        "$programs/initdb" -D data -U fedactors -A scram-sha-256 --pwfile=password -E UTF8 --no-sync > log || exit 1
        if ! "$programs/pg_ctl" start -D data -w -t 3600 -l log -o "-h 127.0.0.1 -p $port -k $folder" > /dev/null; then
            tail -n 4 log >&2
            exit 1
        fi
        echo "$folder"
        read -r _
        """;

    // Where Debian, Red Hat and Homebrew keep the versions of PostgreSQL.
    private static readonly Dictionary<string, string> VersionFolders = new()
    {
        ["/usr/lib/postgresql"] = "*",
        ["/usr"] = "pgsql-*",
        ["/opt/homebrew/opt"] = "postgresql*",
        ["/usr/local/opt"] = "postgresql*",
    };

    private readonly Process _shell;

    /// <summary>Begins to start the server.</summary>
    /// <exception cref="FaultException">FA-8004: PostgreSQL is not installed.</exception>
    public LocalPostgres(int port, string password)
    {
        var programs = FindBinFolder()
            ?? throw CreateUnavailableFault("A cluster needs a PostgreSQL server, and none is installed.");
        var start = new ProcessStartInfo("/bin/sh", ["-c", Script, "sh", programs, $"{port}"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = "/",
            UserName = Environment.IsPrivilegedProcess ? "nobody" : "",
            Environment = { ["LC_ALL"] = "C" },
        };
        try
        {
            _shell = Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw CreateUnavailableFault($"Could not start PostgreSQL: {e.Message}.");
        }
        _shell.StandardInput.WriteLine(password);
    }

    /// <summary>The folder of the server's programs; null if none is installed.</summary>
    public static string? FindBinFolder()
    {
        var onPath = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        var versions = VersionFolders.Where(location => Directory.Exists(location.Key))
            .SelectMany(location =>
                Directory.GetDirectories(location.Key, location.Value).OrderDescending(StringComparer.Ordinal));
        var folders = onPath.Where(Path.IsPathRooted).Concat(versions.Select(version => Path.Combine(version, "bin")));
        if (folders.Select(folder => Path.Combine(folder, "postgres")).FirstOrDefault(File.Exists) is not { } server)
            return null;
        // The PATH may have links to only some of the programs.
        return Path.GetDirectoryName(File.ResolveLinkTarget(server, returnFinalTarget: true)?.FullName ?? server);
    }

    /// <summary>Waits until the server answers, and returns its folder.</summary>
    /// <exception cref="FaultException">FA-8004: the server has not started.</exception>
    public async Task<string> WaitUntilReadyAsync(CancellationToken cancellationToken)
    {
        if (await _shell.StandardOutput.ReadLineAsync(cancellationToken) is { } folder)
            return folder;
        var reason = await _shell.StandardError.ReadToEndAsync(cancellationToken);
        throw new FaultException(new Fault(SimulationFaults.PostgresUnavailable,
            $"PostgreSQL did not start: {reason.Trim().ReplaceLineEndings(" ")}", FindBinFolder()!,
            "Fix the cause. When started by root, the server runs as the user nobody, who must be able to read this "
                + "folder."));
    }

    public async ValueTask DisposeAsync()
    {
        _shell.StandardInput.BaseStream.Close();
        await _shell.WaitForExitAsync();
        _shell.Dispose();
    }

    private static FaultException CreateUnavailableFault(string what) =>
        new(new Fault(SimulationFaults.PostgresUnavailable, what, "--cluster", HowToInstall));
}
