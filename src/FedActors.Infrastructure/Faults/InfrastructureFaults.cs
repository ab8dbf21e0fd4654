using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Faults;

/// <summary>Configuration, database, identity and connection errors shared by nodes and clients.</summary>
public static class InfrastructureFaults
{
    /// <summary>A job, study, policy or dictionary file is not valid HOCON. It has a missing or extra brace, bracket or
    /// quote, or a misplaced comma.</summary>
    /// <remedy>Check the line given in the message. Within a list, put each section on its own lines, with no commas
    /// between sections.</remedy>
    public static readonly FaultNumber JobFileUnreadable = new(1002, ExitCode.BadInput);

    /// <summary>A configuration file exceeds one of these limits: 1,048,576 characters, 50,000 keys and list entries,
    /// or 64 levels of nested sections and lists. Each dot in a key counts as one level.</summary>
    /// <remedy>Split the file or reduce the nesting. Move long lists of patients into a data file.</remedy>
    public static readonly FaultNumber ConfigTooLarge = new(1061, ExitCode.BadInput);

    /// <summary>A configuration file uses a <c>${...}</c> substitution or includes another file. FedActors does not
    /// resolve references, because a file that refers to itself could bring down a node.</summary>
    /// <remedy>Write the value out in full. If you need a literal <c>${</c>, put it in quotes.</remedy>
    public static readonly FaultNumber ConfigRefers = new(1062, ExitCode.BadInput);

    /// <summary>The node file disables TLS for a database on another machine, which would send the journal over the
    /// network unencrypted.</summary>
    /// <remedy>Enable TLS on the database server and in the node file. Use <c>off</c> only for a server on the same
    /// machine.</remedy>
    public static readonly FaultNumber DatabaseUnencrypted = new(1080, ExitCode.BadInput);

    /// <summary>The address is in the wrong format. An address to connect to must be <c>host:port</c>, whereas an
    /// address to listen on is just the host.</summary>
    /// <remedy>Enter a host name or IPv4 address, with or without a port as the message indicates.</remedy>
    public static readonly FaultNumber AddressMalformed = new(1085, ExitCode.BadInput);

    /// <summary>The journal of this node or simulation was written by a version of FedActors before 4.0, or by a newer
    /// one. This version cannot convert it, so it is left untouched and the node or simulation does not
    /// start.</summary>
    /// <remedy>To continue, export or audit its jobs, use the version that wrote the journal. To use this version for a
    /// simulation, choose another <c>--out</c> or delete the earlier run with <c>--fresh</c>. A hub needs an empty data
    /// folder and, on PostgreSQL, an empty database, so export its models first and keep the old journal for audits. A
    /// hospital needs its data officer's consent, because with an empty journal it forgets the other hospitals' ledger
    /// heads and which hospitals were in its last aggregate without differential privacy. Once the officer agrees, move
    /// all <c>state.db*</c> files to an archive, but keep the ledger and the holdout key.</remedy>
    public static readonly FaultNumber JournalOfAnotherVersion = new(3009, ExitCode.BadInput);

    /// <summary>An identity folder, the office folder or a members file is missing or not readable by the current
    /// user.</summary>
    /// <remedy>Specify the folder created by <c>fedactors join</c> or <c>fedactors office init</c>. A node's identity
    /// folder must be owned by the user that runs the node.</remedy>
    public static readonly FaultNumber IdentityUnreadable = new(7012, ExitCode.BadInput);

    /// <summary>A members file is damaged, was modified after the office signed it, or belongs to another federation.
    /// The member keeps its previous file.</summary>
    /// <remedy>Get a fresh copy from the office and confirm its fingerprint by phone. If the file came from the hub,
    /// notify the office.</remedy>
    public static readonly FaultNumber MembersFileForged = new(7013, ExitCode.VerificationFailed);

    /// <summary>The certificate was not signed with the root certificate of this federation's office.</summary>
    /// <remedy>Join using an invitation from this federation's office.</remedy>
    public static readonly FaultNumber CertificateUntrusted = new(7014, ExitCode.BadInput);

    /// <summary>According to this machine's clock, the invitation's certificate has expired. Member certificates never
    /// cause this error, because they remain valid as long as the members file lists their key.</summary>
    /// <remedy>Check the clock first. Then ask the office for a new invitation and run <c>fedactors join</c> in the
    /// same folder, which keeps your existing key.</remedy>
    public static readonly FaultNumber CertificateOutOfDate = new(7015, ExitCode.BadInput);

    /// <summary>The server presented a certificate that belongs to this federation but not to the hub.</summary>
    /// <remedy>Check the hub address. If it is correct, notify the office, because this member may be impersonating the
    /// hub.</remedy>
    public static readonly FaultNumber CertificateWrongUsage = new(7016, ExitCode.BadInput);

    /// <summary>The office has revoked this key or admitted a different key under the same name. The old key will never
    /// be admitted again.</summary>
    /// <remedy>Ask the office for the reason. To rejoin, move the identity folder aside and join with a new
    /// invitation.</remedy>
    public static readonly FaultNumber CertificateRevoked = new(7017, ExitCode.BadInput);

    /// <summary>The private key file is missing, unreadable or does not contain a P-256 key.</summary>
    /// <remedy>Restore the key from a backup. If it is lost, ask the office for a new invitation and join
    /// again.</remedy>
    public static readonly FaultNumber KeyUnreadable = new(7018, ExitCode.BadInput);

    /// <summary>The node does not start because other users on this machine can read its private key.</summary>
    /// <remedy>Run <c>chmod 600</c> on the file. If anyone else may have read the key, have the certificate
    /// replaced.</remedy>
    public static readonly FaultNumber KeyReadableByOthers = new(7019, ExitCode.BadInput);

    /// <summary>This private key does not match the member's entry in the members file.</summary>
    /// <remedy>Restore the key that <c>fedactors join</c> created, or join again with a new invitation.</remedy>
    public static readonly FaultNumber KeyOfAnother = new(7020, ExitCode.BadInput);

    /// <summary>The identity folder belongs to a member whose role does not match <c>node.role</c>.</summary>
    /// <remedy>Use this node's own identity folder, or correct <c>node.role</c>.</remedy>
    public static readonly FaultNumber IdentityOfAnotherRole = new(7021, ExitCode.BadInput);

    /// <summary>The folder is already in use: <c>fedactors office init</c> found an existing federation there, or
    /// <c>fedactors join</c> found another member's identity.</summary>
    /// <remedy>Choose another folder.</remedy>
    public static readonly FaultNumber FolderTaken = new(7024, ExitCode.BadInput);

    /// <summary>The office did not admit the request because the file contains no requests, none of them has the given
    /// code, or the request lacks a valid signature.</summary>
    /// <remedy>Use a file produced by <c>fedactors members pull</c> or <c>fedactors join</c>. An invalid signature
    /// means that someone has altered a name or key, so raise it with the hub operator.</remedy>
    public static readonly FaultNumber RequestMalformed = new(7025, ExitCode.VerificationFailed);

    /// <summary>The name is taken by a member with a different role, the key belongs to another member, or the
    /// federation already has a hub.</summary>
    /// <remedy>Give each member a separate name and identity folder. To change a person's role, revoke their membership
    /// first.</remedy>
    public static readonly FaultNumber NameTaken = new(7026, ExitCode.BadInput);

    /// <summary>The office cannot revoke this name because it is unknown or belongs to the hub. This error also occurs
    /// if the office tries to write a members file before the hub has been admitted.</summary>
    /// <remedy>Check the name. Admit the hub's request first, or together with the others.</remedy>
    public static readonly FaultNumber UnknownMember = new(7027, ExitCode.BadInput);

    /// <summary>The members file is older than one this member has already seen, so the member keeps the newer one. A
    /// node stores a copy of the latest file it has used as <c>newest-members</c> in its data folder, and does not
    /// start with an older one.</summary>
    /// <remedy>Get the latest file from the office and run <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber MembersFileOlder = new(7031, ExitCode.BadInput);

    /// <summary>The members file has forked: the new file does not list this member's current file as a predecessor, or
    /// it omits a revocation. This happens when the office works from an old copy of its folder, which can readmit
    /// revoked members. The member keeps its current file.</summary>
    /// <remedy>Take the file mentioned in the message and the hub's <c>identity/members.json</c> to the office, and run
    /// <c>fedactors office catch-up</c> there with both. Send the resulting file to the hub with
    /// <c>fedactors members push</c>. If nobody has restored or copied the office folder, its key may have been stolen;
    /// see [membership.md](../deploy/membership.md#the-offices-key-is-lost).</remedy>
    public static readonly FaultNumber MembersFileForks = new(7032, ExitCode.VerificationFailed);

    /// <summary>A hospital lost its session with the hub five times in quick succession, and both sides log this
    /// warning. It usually means that two nodes are running with the same key and keep taking over each other's
    /// session, so a round may receive its update from either one. A very poor connection or a node that restarts every
    /// few seconds has the same effect.</summary>
    /// <remedy>Stop one of the two nodes. If they hold different patients, rerun the jobs from that period. If the
    /// hospital runs only one node and it is healthy, the key may have been stolen, so run
    /// <c>fedactors hospitals suspend</c> and revoke the key.</remedy>
    public static readonly FaultNumber KeyUsedTwice = new(7041, ExitCode.BadInput);

    /// <summary>Two nodes cannot start a session because they use different protocol versions. A hospital keeps
    /// retrying. If the other node is an aggregator, the leader adds up the sealed vectors itself.</summary>
    /// <remedy>Install the same version of FedActors on all nodes.</remedy>
    public static readonly FaultNumber PeerOfAnotherVersion = new(7042, ExitCode.BadInput);

    /// <summary>According to this machine's clock, the certificate is not valid yet. The clock can be wrong for a short
    /// time after booting.</summary>
    /// <remedy>Correct the clock and restart the node; a service manager restarts it automatically. If the office's
    /// clock was wrong, the office must correct it and sign a new members file.</remedy>
    public static readonly FaultNumber CertificateNotYetValid = new(7043, ExitCode.NotReady);

    /// <summary>A node rejected a cluster connection because the peer's certificate is invalid, the hub does not list
    /// that hospital, or the peer claimed another node's address. The node keeps running.</summary>
    /// <remedy>If the peer should be a member, add it to <c>node.hub.cluster.hospitals</c> on every hub node and give
    /// it its own <c>cluster.self</c>. Otherwise, block its address in the firewall.</remedy>
    public static readonly FaultNumber ClusterPeerRefused = new(7044, ExitCode.Failed);

    /// <summary>A cluster member sent a frame that FedActors never sends. The node discarded it unread, closed the
    /// connection and keeps running.</summary>
    /// <remedy>Check that both nodes run the same version. If they do, treat the frame as an attack: remove the sender
    /// from <c>node.hub.cluster.hospitals</c> and ask the office to revoke its key.</remedy>
    public static readonly FaultNumber ClusterFrameRefused = new(7045, ExitCode.Failed);

    /// <summary>One cluster node is getting no response from another, either because that node has stopped or because
    /// the link between them is blocked. A member hospital that cannot reach every seed node counts as offline for
    /// jobs, while the hub keeps running. If the link between two seed nodes is blocked, the younger node
    /// stops.</summary>
    /// <remedy>Run <c>fedactors cluster show</c>. If both nodes are running, make sure the firewall lets each one reach
    /// the other's <c>cluster.self</c> address. A hospital rejoins automatically once the link is restored.</remedy>
    public static readonly FaultNumber ClusterLinkBroken = new(7046, ExitCode.CannotConnect);

    /// <summary><c>fedactors doctor</c> found less than 2 GiB of free disk space for the data folder. Below 200 MiB,
    /// the node is not ready. This error also appears in <c>job list</c>, <c>rounds explain</c> and the management
    /// endpoint's <c>/readyz</c> when a job is waiting because the hub's database disk is full.</summary>
    /// <remedy>Free up disk space. A node stops working when it cannot write its journal, but data that it has
    /// acknowledged is kept.</remedy>
    public static readonly FaultNumber DiskLow = new(7100, ExitCode.Failed);

    /// <summary><c>fedactors doctor</c> could not open a mutual TLS connection from the hospital to the hub. This is a
    /// warning if the hub did not respond, or if the running node has not heard from it for a minute, in which case the
    /// hospital's <c>/readyz</c> reports it too. It is a failure if either side rejected the other's certificate, the
    /// hub's host name does not resolve, or a proxy blocks the connection.</summary>
    /// <remedy>Check that the hub is running and that the firewall allows connections from this machine. The hospital
    /// keeps retrying in the meantime. If a certificate was rejected, look up the reason in the hub's log and check
    /// that the hub has the latest members file. If the hub has moved, run <c>fedactors members import</c> with the
    /// latest file and restart the node.</remedy>
    public static readonly FaultNumber HubUnreachable = new(7101, ExitCode.CannotConnect);

    /// <summary>The database server rejected the login because the password is wrong or missing, the user does not
    /// exist, or <c>pg_hba.conf</c> has no entry for the user.</summary>
    /// <remedy>Put the user's password in <c>password-file</c>, and allow the user to connect from this machine in
    /// <c>pg_hba.conf</c>.</remedy>
    public static readonly FaultNumber DatabaseLoginRefused = new(7131, ExitCode.BadInput);

    /// <summary>The server has no database with this name. A node creates its own tables, but not the database
    /// itself.</summary>
    /// <remedy>Create the database with the node's user as its owner, or correct the name.</remedy>
    public static readonly FaultNumber DatabaseMissing = new(7132, ExitCode.BadInput);

    /// <summary>The database user can log in but lacks permission to create or write to tables.</summary>
    /// <remedy>Make the user the owner of the database.</remedy>
    public static readonly FaultNumber DatabaseRightsMissing = new(7133, ExitCode.BadInput);

    /// <summary>The database server does not wait for writes to reach the disk. A power failure could therefore lose
    /// acknowledged data, including rounds already announced to the hospitals.</summary>
    /// <remedy>Enable <c>fsync</c> and <c>full_page_writes</c> in <c>postgresql.conf</c>. Each node sets
    /// <c>synchronous_commit</c> itself.</remedy>
    public static readonly FaultNumber DatabaseNotDurable = new(7134, ExitCode.BadInput);

    /// <summary>The node requires TLS, but the database server does not offer it, or its certificate is untrusted or
    /// was issued for a different host name.</summary>
    /// <remedy>Set <c>root-certificate</c> to the root of the server's certificate chain, and <c>host</c> to the name
    /// in the certificate. For a server on the same machine, you can set <c>tls = off</c> instead.</remedy>
    public static readonly FaultNumber DatabaseTlsFailed = new(7135, ExitCode.CannotConnect);

    /// <summary>The password file is missing, empty or readable by other users on this machine.</summary>
    /// <remedy>Put the password on the first line of the file, and make the file readable only by its owner. If other
    /// users had access to it, change the password.</remedy>
    public static readonly FaultNumber PasswordUnreadable = new(7136, ExitCode.BadInput);

    /// <summary>The database rejected a command for some other reason, such as being read-only, out of disk space or
    /// over its connection limit.</summary>
    /// <remedy>Check the database server's log. The node needs a writable database.</remedy>
    public static readonly FaultNumber DatabaseFailed = new(7137, ExitCode.CannotConnect);

    /// <summary>The database's synchronous standby does not confirm commits. A failover could lose them, so the node
    /// waits.</summary>
    /// <remedy>Start the standby, and the jobs continue. To go on without it, empty <c>synchronous_standby_names</c>
    /// on the primary and reload its configuration.</remedy>
    public static readonly FaultNumber StandbyMissing = new(7138, ExitCode.CannotConnect);

    /// <summary>The database server is older than PostgreSQL 13, or a connection pooler keeps the node's settings from
    /// it.</summary>
    /// <remedy>Update the server. For PgBouncer, set <c>ignore_startup_parameters = options</c>.</remedy>
    public static readonly FaultNumber DatabaseUnsupported = new(7139, ExitCode.BadInput);

    /// <summary>The proxy between the hospital and the hub requires a login, or rejected the user name and password it
    /// was given.</summary>
    /// <remedy>Set <c>node.hospital.proxy.user</c> and <c>node.hospital.proxy.password-file</c>, which take precedence
    /// over credentials in <c>HTTPS_PROXY</c>, and restart the node. If the proxy accepts only Basic authentication,
    /// you must also [allow an unencrypted password](../deploy/network.md#proxies). Because failed logins can lock the
    /// account, the node waits about 30 seconds before retrying and backs off to as much as 15 minutes.</remedy>
    public static readonly FaultNumber ProxyLoginNeeded = new(7170, ExitCode.CannotConnect);

    /// <summary>The members file has expired. A hospital with an expired file accepts no messages from the hub and
    /// therefore releases nothing, while the hub or a person with one can run only the <c>members</c> commands. Nodes
    /// still start, but <c>/readyz</c> and <c>doctor</c> fail.</summary>
    /// <remedy>Have the office run <c>fedactors office admit</c> without a request, and the hub operator run
    /// <c>fedactors members push</c>. Hospitals then resume automatically. If the hub withholds the new file, get it
    /// from the office and run <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber MembersFileExpired = new(7200, ExitCode.Refused);

    /// <summary>The members file expires within 30 days. Running nodes repeat this warning daily, and users see it with
    /// every command.</summary>
    /// <remedy>Have the office run <c>fedactors office admit</c>, with or without requests, and the hub operator run
    /// <c>fedactors members push</c>.</remedy>
    public static readonly FaultNumber MembersFileExpiresSoon = new(7201, ExitCode.Done);

    /// <summary>The member has asked to join but has not yet received a members file that admits it. A node waits and
    /// starts automatically once it is admitted, whereas a user's command exits with code 3.</summary>
    /// <remedy>Ask the hub operator to pull the pending requests and the office to admit them. To give the hub its
    /// first members file, use <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber NotAdmitted = new(7202, ExitCode.NotReady);

    /// <summary>The file is not an invitation, the invitation has expired, or the office has no record of it as an open
    /// invitation. In the last case, it was cancelled by a newer invitation or a revocation, the office was restored
    /// from a copy, or the invitation is forged.</summary>
    /// <remedy>Ask the office for a new invitation. If the office never invited this name, ask the hub operator where
    /// the request came from.</remedy>
    public static readonly FaultNumber InvitationUnusable = new(7203, ExitCode.BadInput);

    /// <summary>The same invitation was used with two different keys, so either the member joined from two folders or
    /// the invitation was stolen. If both requests are still pending, the office admits neither. The hub also returns
    /// this error for an invitation that the office has cancelled.</summary>
    /// <remedy>Compare the codes by phone, and admit the genuine request with
    /// <c>fedactors office admit --code CODE</c>. If the wrong key has already been admitted, revoke it and invite the
    /// member again.</remedy>
    public static readonly FaultNumber InvitationUsedTwice = new(7204, ExitCode.Refused);

    /// <summary>The passphrase for a person's or the office's encrypted key is missing or wrong. This error also occurs
    /// if a new passphrase is empty, does not match its confirmation or is being set on a node's key. Nothing was
    /// changed.</summary>
    /// <remedy>Enter the passphrase in a terminal or notebook. In a script, set <c>FEDACTORS_PASSPHRASE</c> or point
    /// <c>FEDACTORS_PASSPHRASE_FILE</c> at a file. A lost passphrase cannot be recovered, so a person who loses theirs
    /// must move their identity folder aside and join with a new invitation.</remedy>
    public static readonly FaultNumber PassphraseWrong = new(7205, ExitCode.BadInput);

    /// <summary>A member accepted a newer members file but cannot save it to its identity folder. The new file applies
    /// only until the program exits.</summary>
    /// <remedy>Give the node's user write access to the identity folder and free up disk space, then run
    /// <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber MembersFileNotStored = new(7207, ExitCode.Failed);

    /// <summary>The node file given on the command line does not exist.</summary>
    /// <remedy>Check the path. For example files, see <c>hocon/coordinator.conf</c> and
    /// <c>hocon/hospital.conf</c>.</remedy>
    public static readonly FaultNumber NodeFileMissing = new(7010, ExitCode.BadInput);

    /// <summary>The node file is not valid HOCON or is not readable by the current user.</summary>
    /// <remedy>Check the line given in the message. Within a list, put each section on its own lines.</remedy>
    public static readonly FaultNumber NodeFileUnreadable = new(7011, ExitCode.BadInput);

    /// <summary>The node does not start because its node file exposes the management endpoint to other machines. The
    /// endpoint has no TLS, so its token would cross the network unencrypted.</summary>
    /// <remedy>Set the address to <c>127.0.0.1</c>. From another machine, use an identity with the role
    /// <c>operator</c>. For health probes and metrics, configure <c>node.monitoring</c>.</remedy>
    public static readonly FaultNumber EndpointNotProtected = new(7091, ExitCode.BadInput);

    /// <summary>The hub's management endpoint refused a command that came without its token. The hub writes a new token
    /// to <c>management.token</c> in its data folder at each start, and <c>fedactors</c> reads it if your account may.
    /// </summary>
    /// <remedy>Run the command as the hub's user or with <c>sudo</c>. Alternatively, set <c>FEDACTORS_NODE_TOKEN</c> to
    /// the file's content. An SSH tunnel must use the same port number at both ends.</remedy>
    public static readonly FaultNumber TokenMissing = new(7089, ExitCode.Refused);

    /// <summary>The node file lists exactly two nodes that can lead the hub, or lists none even though <c>self</c> is
    /// set. A two-node hub is less reliable than a single node: when either node fails, the other has no majority and
    /// the hub stops.</summary>
    /// <remedy>List either one node or at least three. If the hub has a single node and no other node joins it, remove
    /// the <c>cluster</c> section.</remedy>
    public static readonly FaultNumber HubOfTwoNodes = new(1081, ExitCode.BadInput);

    /// <summary><c>self</c> is missing, or its address is not listed in <c>nodes</c>.</summary>
    /// <remedy>Set <c>self</c> to this node's address, exactly as it appears in <c>nodes</c>.</remedy>
    public static readonly FaultNumber NodeNotOfHub = new(1083, ExitCode.BadInput);

    /// <summary>A node that cannot lead the hub (a member hospital or an aggregator) needs its own address in
    /// <c>self</c>, but the address is missing or belongs to a node that can lead.</summary>
    /// <remedy>Set <c>self</c> to the <c>host:port</c> at which other nodes reach this one. In <c>nodes</c>, list only
    /// the nodes that can lead.</remedy>
    public static readonly FaultNumber NodeOfItsOwn = new(7160, ExitCode.BadInput);

    /// <summary><c>fedactors</c> cannot reach the hub's management endpoint because the hub is not running, the
    /// endpoint is disabled, or another program is using the port. If the hub is unresponsive, the command reports this
    /// error after 30 seconds.</summary>
    /// <remedy>Specify your identity folder with <c>--identity</c>, and check the network and <c>HTTPS_PROXY</c>.
    /// Alternatively, run the command on the hub machine and pass the address with <c>--node</c> or the
    /// <c>FEDACTORS_NODE</c> environment variable. You can find the port in the hub's log.</remedy>
    public static readonly FaultNumber EndpointUnreachable = new(7090, ExitCode.CannotConnect);

    /// <summary>The command was sent to a node that is not the hub's leader, and only the leader accepts job and
    /// hospital commands. Nothing was changed.</summary>
    /// <remedy>Send the command to the node given in the message. You can run <c>fedactors cluster show</c> on any
    /// node. If it shows no leader, either a majority of the hub nodes are offline or a new leader is taking
    /// over.</remedy>
    public static readonly FaultNumber NodeNotLeading = new(7102, ExitCode.NotReady);

    /// <summary>The node shut itself down because it could not continue. This happens when a hub node is removed by the
    /// other nodes or replaced while suspended, when a leader loses its database and hands over, when a member loses
    /// its hub, or when a node cannot join the cluster within a minute.</summary>
    /// <remedy>Restart the node, which systemd does automatically. If it stops again immediately, read the warnings
    /// that precede this error. At a hospital, run <c>fedactors doctor --config node.conf</c> to contact the hub, whose
    /// log then shows the reason.</remedy>
    public static readonly FaultNumber NodeEnded = new(7103, ExitCode.Failed);

    /// <summary>The caller's role is not permitted to run this command. Commands from the hub's own machine have the
    /// operator role. The hub records the refusal in its journal.</summary>
    /// <remedy>Use <c>--identity</c> or <c>FEDACTORS_IDENTITY</c> to specify the identity folder of a person with the
    /// required role.</remedy>
    public static readonly FaultNumber RoleRefused = new(7206, ExitCode.Refused);

    /// <summary>The hub responded to a hospital or a command with an HTTP status of 500 or above and gave no
    /// reason.</summary>
    /// <remedy>Check the hub's log, which records the cause of every status 500 as [FA-9001](#fa-9001-unexpected). If
    /// there is no such entry, another program is answering at this address. Hospitals retry automatically.</remedy>
    public static readonly FaultNumber EndpointFailed = new(7180, ExitCode.Failed);
}
