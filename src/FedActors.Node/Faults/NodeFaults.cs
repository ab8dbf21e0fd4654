using FedActors.Protocol.Faults;

namespace FedActors.Node.Faults;

/// <summary>Errors in a node's configuration, startup, ports, health and backups.</summary>
internal static class NodeFaults
{
    /// <summary>The file passed to <c>fedactors config validate</c> has no <c>node</c>, <c>job</c> or <c>policy</c>
    /// section.</summary>
    /// <remedy>Check the path. You can find example files in the <c>hocon/</c> folder.</remedy>
    public static readonly FaultNumber ConfigOfNoKind = new(1060, ExitCode.BadInput);

    /// <summary>The hub has several nodes, but its journal is configured as a local file on one of them.</summary>
    /// <remedy>Configure all hub nodes to use the same PostgreSQL database.</remedy>
    public static readonly FaultNumber HubNeedsServer = new(1082, ExitCode.BadInput);

    /// <summary>The node file assigns the same port to two purposes. A hub needs separate ports for hospitals,
    /// operators and its other nodes. By default, the operator port is the hospital port plus 1.</summary>
    /// <remedy>Choose a different port for the key identified in the message. The examples in <c>hocon/</c> use ports
    /// 7071 to 7074.</remedy>
    public static readonly FaultNumber PortTakenTwice = new(1084, ExitCode.BadInput);

    /// <summary>The node cannot listen on its port, either because another program is using it or because the address
    /// does not belong to this machine.</summary>
    /// <remedy>Stop the other program, or set <c>node.hub.listen</c> to one of this machine's addresses. If the message
    /// refers to the management endpoint, change <c>node.hub.management.port</c> or
    /// <c>node.hospital.management.port</c>.</remedy>
    public static readonly FaultNumber PortInUse = new(7023, ExitCode.Failed);

    /// <summary>A hub that is reachable from other machines requires TLS 1.3, which .NET servers do not support on
    /// macOS or Windows 10.</summary>
    /// <remedy>Run the hub on Linux. Demos and rehearsals use only the loopback interface and do not need TLS
    /// 1.3.</remedy>
    public static readonly FaultNumber Tls13Missing = new(7104, ExitCode.BadInput);

    /// <summary><c>doctor</c> found that the node file has changed since the node started. A running node reloads only
    /// <c>datasets</c>, <c>opted-out</c>, its policy and its members file.</summary>
    /// <remedy>Restart the node.</remedy>
    public static readonly FaultNumber RestartNeeded = new(8117, ExitCode.BadInput);

    /// <summary>The address in <c>node.webhook</c> did not accept a notification, or the node cannot read its pending
    /// items. The node retries every minute.</summary>
    /// <remedy>Check the address, the proxy in <c>HTTPS_PROXY</c> and the receiving service. Until this is fixed,
    /// nobody is notified of pending studies or stuck jobs.</remedy>
    public static readonly FaultNumber WebhookFailed = new(8303, ExitCode.Failed);

    /// <summary><c>fedactors backup</c> did not create a backup because the file already exists, a folder is not
    /// writable, or <c>pg_dump</c> is missing or failed.</summary>
    /// <remedy>Run the command as the node's user, and make sure <c>pg_dump</c> is at least as new as the server. See
    /// [backup.md](../deploy/backup.md).</remedy>
    public static readonly FaultNumber BackupFailed = new(8400, ExitCode.Failed);

    /// <summary>The backup is missing, damaged or truncated, the passphrase is wrong, or this version cannot open the
    /// backup's content. Nothing was changed.</summary>
    /// <remedy>Check the passphrase, then try another copy of the file or an earlier backup. If the message names
    /// another version of FedActors, restore the backup with that version.</remedy>
    public static readonly FaultNumber BackupUnreadable = new(8401, ExitCode.VerificationFailed);

    /// <summary>The restore was refused because the node is running, already has state or a conflicting ledger, uses
    /// a different kind of database, or is not the member that the backup belongs to. Nothing was replaced.</summary>
    /// <remedy>Stop the node. Add <c>--replace</c> to move its existing state aside, or <c>--keep-database</c> to keep
    /// a PostgreSQL database that is still intact.</remedy>
    public static readonly FaultNumber RestoreRefused = new(8402, ExitCode.BadInput);

    /// <summary>A restore was interrupted or could not write to a file or the database. Nothing was deleted, but the
    /// node will not start.</summary>
    /// <remedy>Fix the cause and run the command again.</remedy>
    public static readonly FaultNumber RestoreFailed = new(8403, ExitCode.Failed);
}
