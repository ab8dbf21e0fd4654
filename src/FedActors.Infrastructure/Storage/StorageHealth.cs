using System.Net.Sockets;
using Akka.Actor;
using Akka.Pattern;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Tracks the current error, if any, in a node's database. It is held in memory so that the node can report it even
/// when the journal cannot be read or written.
/// </summary>
public sealed class StorageHealth : IExtension
{
    private const int SqliteFull = 13;

    private volatile Fault? _fault;

    /// <summary>The current fault, or null if the last write succeeded.</summary>
    public Fault? CurrentFault => _fault;

    public static StorageHealth Of(ActorSystem system) => system.WithExtension<StorageHealth, Provider>();

    /// <summary>Records that a read or a write failed.</summary>
    public void RecordFailure(Exception cause)
    {
        // An open circuit breaker repeats the failure that opened it.
        if (_fault is null || cause.GetBaseException() is not OpenCircuitException)
            _fault = CreateFault(cause);
    }

    /// <summary>Records that a write succeeded.</summary>
    public void RecordSuccessfulWrite() => _fault = null;

    /// <summary>Records that a read succeeded. A full disk stays a fault, because it can still be read.</summary>
    public void RecordSuccessfulRead()
    {
        if (_fault?.Number != InfrastructureFaults.DiskLow)
            _fault = null;
    }

    /// <summary>The fault that operators see for a failed database.</summary>
    public static Fault CreateFault(Exception failure)
    {
        var faults = ListCauses(failure).Select(Classify).ToList();
        return faults.Find(fault => fault.Number != FileFaults.JournalFailed) ?? faults[0];
    }

    // Lists the innermost exceptions first. There are several if both a write and its rollback have failed.
    private static IEnumerable<Exception> ListCauses(Exception failure) => failure switch
    {
        AggregateException several => several.InnerExceptions.SelectMany(ListCauses).Append(failure),
        { InnerException: { } inner } => ListCauses(inner).Append(failure),
        _ => [failure],
    };

    private static Fault Classify(Exception cause) => cause switch
    {
        StandbyMissingException => new Fault(InfrastructureFaults.StandbyMissing, cause.Message, "node.storage",
            "Start the standby. The jobs will then continue automatically. To go on without it, empty "
                + "synchronous_standby_names on the primary."),
        SqliteException { SqliteErrorCode: SqliteFull }
            or PostgresException { SqlState: PostgresErrorCodes.DiskFull } => DiskFullFault,
        _ when cause.Message.Contains("No space left", StringComparison.OrdinalIgnoreCase)
            || cause.Message.Contains("disk is full", StringComparison.OrdinalIgnoreCase) => DiskFullFault,
        // The server is running but refused the command.
        PostgresException refused when !refused.IsTransient =>
            CreateJournalFault(refused.MessageText),
        NpgsqlException or SocketException or TimeoutException or OpenCircuitException => new Fault(
            PeerFaults.DatabaseUnreachable, "The hub's database is not responding.", "node.storage",
            "Start the database server, or repair the connection to it. The jobs will then continue automatically."),
        _ => CreateJournalFault(cause.Message),
    };

    private static Fault DiskFullFault =>
        new(InfrastructureFaults.DiskLow, "The disk of the hub's database is full.", "node.data",
        "Free up space on the disk. The jobs will then continue automatically.");

    private static Fault CreateJournalFault(string message) => new(FileFaults.JournalFailed,
        $"The hub's database cannot be read or written: {message.TrimEnd('.')}.", "node.storage",
        "Read the hub's log. The jobs will continue automatically once the database can be written.");

    private sealed class Provider : ExtensionIdProvider<StorageHealth>
    {
        public override StorageHealth CreateExtension(ExtendedActorSystem system) => new();
    }
}
