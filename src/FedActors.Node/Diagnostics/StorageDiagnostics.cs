using System.Data.Common;
using System.Globalization;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Monitoring;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Backups;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Diagnostics;

/// <summary>Checks a node's data folder, its free disk space, and that its journal makes each commit durable.</summary>
internal sealed class StorageDiagnostics(DoctorReport report, NodeOptions nodeOptions, TimeProvider clock)
{
    public const long MinFreeBytes = 200L << 20;
    private const long LowFreeBytes = 2L << 30;

    /// <returns>Whether a running node holds the folder's lock.</returns>
    public bool CheckFolder()
    {
        var isRunning = false;
        try
        {
            PrivateFile.EnsureFolder(nodeOptions.Data);
            using var held = FolderLock.TryAcquire(nodeOptions.Data);
            isRunning = held is null;
            report.Add("data folder", isRunning ? $"{nodeOptions.Data}: in use by a running node"
                : $"{nodeOptions.Data}: writable, and no node is using it");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            report.Fail("data folder", new Fault(FileFaults.OutputUnwritable,
                $"The folder cannot be written: {e.Message.TrimEnd('.')}.",
                nodeOptions.Data, "Set node.data to a folder that this user can write to."));
        }
        return isRunning;
    }

    public void CheckDisk()
    {
        if (!Directory.Exists(nodeOptions.Data))
            return;
        var free = new DriveInfo(Path.GetFullPath(nodeOptions.Data)).AvailableFreeSpace;
        var what = string.Create(CultureInfo.InvariantCulture,
            $"{free / (double)(1 << 30):F1} GiB free for the data folder");
        const string fix = "Free up disk space. If the disk is full, the node stops working until there is space. No "
            + "data are lost.";
        if (free < LowFreeBytes)
            report.Add("disk", free < MinFreeBytes
                ? Health.Fail
                : Health.Warn, what, InfrastructureFaults.DiskLow, fix);
        else
            report.Add("disk", what);
    }

    public void CheckJournal(bool isRunning)
    {
        if (nodeOptions.Storage.Postgresql is { } server)
        {
            if (report.Check("journal", () => PostgresDatabase.Open(server), open => Examine(open, server)) is not null)
                CheckBackup(server);
            return;
        }
        if (nodeOptions.Hub is not null)
            report.Add("clock against others",
                "not compared: a hub without a database server has no other clock to ask");
        if (nodeOptions.Hub?.Cluster is not { } cluster || cluster.Roles.Contains(ClusterRole.Coordinating))
            report.Check("journal", () => ExamineSqlite(isRunning));
    }

    private string ExamineSqlite(bool isRunning)
    {
        var file = Path.Combine(nodeOptions.Data, "state.db");
        if (!File.Exists(file))
            return "none yet; the node creates the journal at its first start";
        try
        {
            JournalFormat.RequireCompatibleFile(file);
            using var connection = new SqliteConnection(
                new SqliteConnectionStringBuilder
                {
                    DataSource = file,
                    Mode = SqliteOpenMode.ReadWrite,
                    Pooling = false
                }.ToString());
            connection.Open();
            var mode = Query(connection, "PRAGMA journal_mode");
            var synchronous = Query(connection, "PRAGMA synchronous");
            if (mode is not "wal" || synchronous is not 2L)
                throw new FaultException(new Fault(FileFaults.JournalFailed,
                    $"The journal has journal_mode = {mode} and synchronous = {synchronous}. With these settings, "
                        + "a power failure could lose committed data.",
                    file,
                    "Start the node, which corrects the settings. If this error persists, another program is changing "
                        + "the file."));
            if (isRunning)
                return "SQLite in WAL mode, every commit is flushed; contents not checked while the node runs";
            var check = Query(connection, "PRAGMA quick_check(1)");
            if (check is not "ok")
                throw new FaultException(new Fault(FileFaults.JournalFailed, $"The journal is damaged: {check}",
                    file, "Restore the whole folder from a backup."));
            return "SQLite in WAL mode, every commit is flushed, contents checked";
        }
        catch (SqliteException e)
        {
            throw new FaultException(new Fault(FileFaults.JournalFailed,
                $"The journal cannot be read: {e.Message.TrimEnd('.')}.",
                file, "Check whether another program is using the file, and whether this user can write to it."));
        }
    }

    private string Examine(StateDatabase database, PostgresOptions server)
    {
        if (nodeOptions.Hub is not null)
            PostgresDatabase.TryClaim(server);
        using var connection = database.Connect();
        // The connection is open by now, so only the time of the query itself counts.
        var asked = clock.GetUtcNow();
        var said = new DateTimeOffset((DateTime)Query(connection, "SELECT clock_timestamp()")!);
        new ClockDiagnostics(report, clock).Compare("the database's", asked, said);
        try
        {
            database.RequireStandby();
        }
        catch (DbException e)
        {
            throw new FaultException(StorageHealth.CreateFault(e));
        }
        return $"PostgreSQL {Query(connection, "SHOW server_version")} at {server.DescribeServers()}, database "
            + $"'{server.Database}', every commit is flushed";
    }

    private void CheckBackup(PostgresOptions server)
    {
        try
        {
            DatabaseCopy.TryDump(server);
            report.Add("backup", "pg_dump can read the database");
        }
        catch (IOException e)
        {
            report.Add("backup", Health.Fail, $"A backup would fail: {e.Message}", NodeFaults.BackupFailed,
                "Install PostgreSQL's client programs, in the server's version or a later one.");
        }
    }

    private static object? Query(DbConnection connection, string sql)
    {
        using var command = connection.Command(sql);
        return command.ExecuteScalar();
    }
}
