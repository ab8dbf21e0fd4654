using FedActors.Protocol.Faults;

namespace FedActors.Node.Faults;

/// <summary>Faults of a node's file, start, ports, health and backups.</summary>
internal static class NodeFaults
{
    /// <summary><c>fedactors config validate</c> read a file that has no <c>node</c>, <c>job</c> or <c>policy</c>
    /// section.</summary>
    /// <remedy>Check the path. The folder <c>hocon/</c> contains example files.</remedy>
    public static readonly FaultNumber ConfigOfNoKind = new(1060, ExitCode.BadInput);

    /// <summary>The hub has several nodes, but its journal is set to be a file on one of them.</summary>
    /// <remedy>Configure the same PostgreSQL database on all nodes of the hub.</remedy>
    public static readonly FaultNumber HubNeedsServer = new(1082, ExitCode.BadInput);

    /// <summary>The node file uses one port for two purposes. A hub needs separate ports for hospitals, for operators
    /// and for its other nodes. By default, the operators' port is the hospitals' port plus 1.</summary>
    /// <remedy>Write another port at the key that the message names. The files in <c>hocon/</c> use 7071 to
    /// 7074.</remedy>
    public static readonly FaultNumber PortTakenTwice = new(1084, ExitCode.BadInput);

    /// <summary>The node cannot listen on its port. Another program uses the port, or the address does not belong to
    /// this machine.</summary>
    /// <remedy>Stop the other program, or set <c>node.hub.listen</c> to an address of this machine. If the message is
    /// about the management endpoint, set another port in <c>node.hub.management.port</c> or
    /// <c>node.hospital.management.port</c>.</remedy>
    public static readonly FaultNumber PortInUse = new(7023, ExitCode.Failed);

    /// <summary>A hub that other machines can reach needs TLS 1.3. .NET has no such server on macOS or Windows 10.
    /// </summary>
    /// <remedy>Run the hub on Linux. A demo or a rehearsal stays on loopback, and needs no TLS 1.3.</remedy>
    public static readonly FaultNumber Tls13Missing = new(7104, ExitCode.BadInput);

    /// <summary><c>doctor</c> found that the node file has changed since the node started. The node reads only
    /// <c>datasets</c>, <c>opted-out</c>, its policy and its members file again.</summary>
    /// <remedy>Restart the node.</remedy>
    public static readonly FaultNumber RestartNeeded = new(8117, ExitCode.BadInput);

    /// <summary>The address in <c>node.webhook</c> did not accept a message, or the node cannot read what waits. The
    /// node tries again each minute.</summary>
    /// <remedy>Check the address, the proxy in <c>HTTPS_PROXY</c>, and the receiver. Until then, nobody hears of
    /// waiting studies or stuck jobs.</remedy>
    public static readonly FaultNumber WebhookFailed = new(8303, ExitCode.Failed);

    /// <summary><c>fedactors backup</c> wrote no file. The file exists, a folder cannot be written, or <c>pg_dump</c>
    /// is missing or has failed.</summary>
    /// <remedy>Run the command as the node's user. <c>pg_dump</c> must be at least as new as the server. See
    /// [backup.md](../deploy/backup.md).</remedy>
    public static readonly FaultNumber BackupFailed = new(8400, ExitCode.Failed);

    /// <summary>The backup is missing, damaged or cut off, or the passphrase is wrong. Nothing was changed.</summary>
    /// <remedy>Check the passphrase. Then try another copy of the file, or an earlier backup.</remedy>
    public static readonly FaultNumber BackupUnreadable = new(8401, ExitCode.VerificationFailed);

    /// <summary>The node is running, has state or a contradicting ledger already, or is another member than that of the
    /// backup. Nothing was replaced.</summary>
    /// <remedy>Stop the node. <c>--replace</c> moves its state aside. <c>--keep-database</c> keeps a PostgreSQL
    /// database that has survived.</remedy>
    public static readonly FaultNumber RestoreRefused = new(8402, ExitCode.BadInput);

    /// <summary>A restore was interrupted, or could not write a file or the database. Nothing was deleted. The node
    /// does not start.</summary>
    /// <remedy>Remove the cause, and repeat the command.</remedy>
    public static readonly FaultNumber RestoreFailed = new(8403, ExitCode.Failed);
}
