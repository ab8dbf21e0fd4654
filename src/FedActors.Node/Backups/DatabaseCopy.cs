using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Backups;

/// <summary>Copies a node's database as it is at one moment, while the node goes on writing.</summary>
internal static class DatabaseCopy
{
    /// <summary>The name of the SQLite file in a data folder.</summary>
    public const string FileName = "state.db";

    private static string UserRoots =>
        Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".postgresql", "root.crt");

    /// <summary>Writes nothing if the node has no SQLite file yet.</summary>
    /// <exception cref="IOException">PostgreSQL's program is missing, or has failed.</exception>
    /// <exception cref="SqliteException">The file cannot be read.</exception>
    public static void Write(NodeOptions node, string copy)
    {
        if (node.Storage.Postgresql is { } server)
        {
            Run("pg_dump", server, "--format=custom", "--compress=0", $"--file={copy}",
                $"--exclude-schema={JournalMigration.CopySchema}");
            return;
        }
        var file = Path.Combine(node.Data, FileName);
        if (!File.Exists(file))
            return;
        var settings = new SqliteConnectionStringBuilder { DataSource = file, Pooling = false };
        using var connection = new SqliteConnection(settings.ToString());
        connection.Open();
        // Unlike a copy of the pages, this leaves out deleted rows, such as the sums of ended jobs.
        connection.Execute("VACUUM INTO $copy", ("$copy", copy));
    }

    /// <summary>Connects as a backup does, but reads only one table's definition.</summary>
    /// <exception cref="IOException">PostgreSQL's program is missing, or has failed.</exception>
    public static void TryDump(PostgresOptions server) =>
        Run("pg_dump", server, "--schema-only", $"--table={JournalFormat.Table}");

    /// <summary>Fills an empty database on a server, in one transaction.</summary>
    /// <exception cref="IOException">PostgreSQL's program is missing, or has failed.</exception>
    public static void Load(string copy, PostgresOptions server) =>
        Run("pg_restore", server, "--single-transaction", "--no-owner", "--no-privileges", "--dbname=", copy);

    /// <summary>The journal format of a copy; null if the node had no journal. It needs no server.</summary>
    /// <exception cref="IOException">PostgreSQL's program is missing, or cannot read the copy.</exception>
    /// <exception cref="SqliteException">The copy cannot be read.</exception>
    public static long? ReadFormat(string copy, StorageProvider storage)
    {
        if (storage != StorageProvider.Postgresql)
            return JournalFormat.ReadFileVersion(copy);
        var script = $"{copy}.sql";
        Run(new ProcessStartInfo(
            "pg_restore", ["--data-only", $"--table={JournalFormat.Table}", $"--file={script}", copy]));
        // The table's only row follows its COPY statement.
        var rows = File.ReadLines(script).SkipWhile(line => !line.StartsWith("COPY ", StringComparison.Ordinal));
        return long.TryParse(rows.ElementAtOrDefault(1), CultureInfo.InvariantCulture, out var format) ? format : null;
    }

    // The login travels in the environment, because every user can read a command line.
    private static void Run(string program, PostgresOptions server, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, ["--no-password", .. arguments]);
        start.Environment["PGHOST"] = string.Join(',', server.ListServers().Select(one => one.Host));
        start.Environment["PGPORT"] = string.Join(',', server.ListServers().Select(one => one.Port));
        // A standby may lack the newest commits.
        start.Environment["PGTARGETSESSIONATTRS"] = "read-write";
        start.Environment["PGDATABASE"] = server.Database;
        start.Environment["PGUSER"] = server.User;
        start.Environment["PGSSLMODE"] = server.Tls ? "verify-full" : "disable";
        if (server.PasswordFile.Length > 0)
            start.Environment["PGPASSWORD"] = PrivateFile.ReadPassword(server.PasswordFile);
        if (server.RootCertificate.Length > 0)
            start.Environment["PGSSLROOTCERT"] = server.RootCertificate;
        if (!server.Tls || start.Environment.ContainsKey("PGSSLROOTCERT") || File.Exists(UserRoots))
            Run(start);
        else
            RunWithSystemRoots(start);
    }

    // The node's own driver trusts the machine's roots, but PostgreSQL's programs need them in a file.
    private static void RunWithSystemRoots(ProcessStartInfo start)
    {
        using var store = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, store.Certificates.ExportCertificatePems());
            start.Environment["PGSSLROOTCERT"] = file;
            Run(start);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static void Run(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        try
        {
            using var process = Process.Start(start)!;
            process.BeginOutputReadLine();
            // Further lines can quote a row.
            var firstLine = process.StandardError.ReadToEnd().Split('\n')[0];
            process.WaitForExit();
            if (process.ExitCode != 0)
                throw new IOException(firstLine);
        }
        catch (Win32Exception)
        {
            throw new IOException(
                $"The program {start.FileName} is not on the PATH. Install PostgreSQL's client programs.");
        }
    }
}
