using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Faults;

/// <summary>Faults of files of settings, databases, identities and connections. Nodes and clients share them.</summary>
public static class InfrastructureFaults
{
    /// <summary>A job, study, policy or dictionary file is not valid HOCON. A brace, bracket or quote is missing or
    /// extra, or a comma is in the wrong place.</summary>
    /// <remedy>Check the line that the message names. Inside a list, put each section on its own lines, without commas
    /// between sections.</remedy>
    public static readonly FaultNumber JobFileUnreadable = new(1002, ExitCode.BadInput);

    /// <summary>A configuration file is too large. The limits are 1,048,576 characters, 50,000 keys and list entries,
    /// and 64 nested sections and lists. Each dot in a key counts as one nested section.</summary>
    /// <remedy>Split the file or use fewer nested sections. Move long lists of patients into a data file.</remedy>
    public static readonly FaultNumber ConfigTooLarge = new(1061, ExitCode.BadInput);

    /// <summary>A configuration file refers to another value with <c>${...}</c> or includes another file. FedActors
    /// does not follow references, because a file that refers to itself could stop a node.</summary>
    /// <remedy>Write the value itself. If you need the characters <c>${</c>, put them in quotes.</remedy>
    public static readonly FaultNumber ConfigRefers = new(1062, ExitCode.BadInput);

    /// <summary>The node file turns TLS off for a database on another machine. The journal would cross the network
    /// unencrypted.</summary>
    /// <remedy>Turn TLS on at the database server and in the node file. Use <c>off</c> only for a server on the same
    /// machine.</remedy>
    public static readonly FaultNumber DatabaseUnencrypted = new(1080, ExitCode.BadInput);

    /// <summary>The address has the wrong form. A key for an address to connect to needs <c>host:port</c>. A key for an
    /// address to listen on needs the host only.</summary>
    /// <remedy>Write a host name or an IPv4 address, with or without a port as the message says.</remedy>
    public static readonly FaultNumber AddressMalformed = new(1085, ExitCode.BadInput);

    /// <summary>An older or a newer version of FedActors wrote the journal of this node or simulation, in another
    /// format. The node or the simulation does not start, and the journal stays unchanged. Nothing converts a
    /// journal.</summary>
    /// <remedy>To continue, export or audit its jobs, use the version that wrote the journal. To use this version: - A
    /// simulation needs another <c>--out</c>. <c>--fresh</c> deletes the earlier run instead. - A hub needs an empty
    /// data folder, and on PostgreSQL an empty database. Export its models first, and keep the old journal for audits.
    /// - A hospital needs the consent of its data officer. With an empty journal, it forgets which hospitals were in
    /// its last sum without differential privacy, and the ledger heads of other hospitals. Move all files
    /// <c>state.db*</c> into an archive. Keep the ledger and the holdout key.</remedy>
    public static readonly FaultNumber JournalOfAnotherVersion = new(3009, ExitCode.BadInput);

    /// <summary>An identity folder, the office's folder or a members file is missing, or this user may not read
    /// it.</summary>
    /// <remedy>Name the folder that <c>fedactors join</c> or <c>fedactors office init</c> made. The user that runs a
    /// node must own its identity folder.</remedy>
    public static readonly FaultNumber IdentityUnreadable = new(7012, ExitCode.BadInput);

    /// <summary>A members file is damaged, was changed after the office signed it, or belongs to another federation.
    /// The member keeps its earlier file. The exit code is 6.</summary>
    /// <remedy>Get the file again from the office, and compare the fingerprint by telephone. If the file came from the
    /// hub, tell the office.</remedy>
    public static readonly FaultNumber MembersFileForged = new(7013, ExitCode.VerificationFailed);

    /// <summary>The root of this federation's office has not signed the certificate.</summary>
    /// <remedy>Join with an invitation from this federation's office.</remedy>
    public static readonly FaultNumber CertificateUntrusted = new(7014, ExitCode.BadInput);

    /// <summary>The certificate of an invitation has expired, according to this machine's clock. A member's certificate
    /// never gives this fault: it counts while the members file lists its key.</summary>
    /// <remedy>First check the clock. Then ask the office for a new invitation, and run <c>fedactors join</c> in the
    /// same folder. The key stays the same.</remedy>
    public static readonly FaultNumber CertificateOutOfDate = new(7015, ExitCode.BadInput);

    /// <summary>A server shows a certificate of this federation that is not the hub's.</summary>
    /// <remedy>Check the hub's address. If it is right, tell the office: this member may be posing as the hub.</remedy>
    public static readonly FaultNumber CertificateWrongUsage = new(7016, ExitCode.BadInput);

    /// <summary>The office has revoked this key, or has admitted another key for this name. The office never admits the
    /// old key again.</summary>
    /// <remedy>Ask the office for the reason. To return, move the identity folder away, and join with a new
    /// invitation.</remedy>
    public static readonly FaultNumber CertificateRevoked = new(7017, ExitCode.BadInput);

    /// <summary>The private key file is missing, cannot be read, or does not contain a P-256 key.</summary>
    /// <remedy>Restore the key from a backup. If it is lost, ask the office for a new invitation, and join
    /// again.</remedy>
    public static readonly FaultNumber KeyUnreadable = new(7018, ExitCode.BadInput);

    /// <summary>Other users of this machine can read the private key. The node does not start.</summary>
    /// <remedy>Run <c>chmod 600</c> on the file. If another user may have read the key, have the certificate
    /// replaced.</remedy>
    public static readonly FaultNumber KeyReadableByOthers = new(7019, ExitCode.BadInput);

    /// <summary>The members file does not have this private key under the member's name.</summary>
    /// <remedy>Restore the key that <c>fedactors join</c> made, or join again with a new invitation.</remedy>
    public static readonly FaultNumber KeyOfAnother = new(7020, ExitCode.BadInput);

    /// <summary>The identity folder belongs to a member with another role than <c>node.role</c>.</summary>
    /// <remedy>Use this node's own identity folder, or correct <c>node.role</c>.</remedy>
    public static readonly FaultNumber IdentityOfAnotherRole = new(7021, ExitCode.BadInput);

    /// <summary><c>fedactors office init</c> found a federation in the folder, or <c>fedactors join</c> found the
    /// identity of another member.</summary>
    /// <remedy>Choose another folder.</remedy>
    public static readonly FaultNumber FolderTaken = new(7024, ExitCode.BadInput);

    /// <summary>The file holds no requests, no request has the given code, or a request lacks a valid signature. The
    /// office has not admitted this request.</summary>
    /// <remedy>Give a file from <c>fedactors members pull</c> or <c>fedactors join</c>. A wrong signature means that
    /// somebody has changed a name or a key: ask the hub's operator.</remedy>
    public static readonly FaultNumber RequestMalformed = new(7025, ExitCode.VerificationFailed);

    /// <summary>The name belongs to a member with another role, the key belongs to another member, or the federation
    /// already has a hub.</summary>
    /// <remedy>Give each member its own name and its own identity folder. To change a person's role, revoke the person
    /// first.</remedy>
    public static readonly FaultNumber NameTaken = new(7026, ExitCode.BadInput);

    /// <summary>The office cannot revoke this name, because it is unknown or is the hub's. Or the office cannot write a
    /// members file, because the hub is not admitted yet.</summary>
    /// <remedy>Check the name. Admit the hub's request before all others, or together with them.</remedy>
    public static readonly FaultNumber UnknownMember = new(7027, ExitCode.BadInput);

    /// <summary>A members file is older than one that this member already knows. The member keeps the newer file. A
    /// node does not start with an older file than it has used before. It keeps a copy of that file as
    /// <c>newest-members</c> in its data folder.</summary>
    /// <remedy>Get the newest file from the office, and run <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber MembersFileOlder = new(7031, ExitCode.BadInput);

    /// <summary>A members file does not continue the file that this member has: it does not name that file as a
    /// predecessor, or it lacks a revocation. This is a fork. It begins when the office continues from an old copy of
    /// its folder, which may admit revoked members. The member keeps its file.</summary>
    /// <remedy>Carry the file that the message names to the office, and also <c>identity/members.json</c> of the hub.
    /// There, run <c>fedactors office catch-up</c> with both. Give its new file to the hub with <c>fedactors members
    /// push</c>. If nobody has restored or copied the office's folder, its key may be stolen: see
    /// [membership.md](../deploy/membership.md#the-offices-key-is-lost).</remedy>
    public static readonly FaultNumber MembersFileForks = new(7032, ExitCode.VerificationFailed);

    /// <summary>A hospital has lost its session with the hub five times in quick succession. Usually two nodes run with
    /// the same key, and each takes the session from the other. A round then gets the update of either node. A node
    /// that restarts every few seconds, or a very bad connection, has the same effect. Hub and hospital both log this
    /// warning.</summary>
    /// <remedy>Stop one of the two nodes. If their patients differ, repeat the jobs that ran meanwhile. If the hospital
    /// runs only one node, and this node is healthy, the key may be stolen. Then run <c>fedactors hospitals
    /// suspend</c>, and revoke the key.</remedy>
    public static readonly FaultNumber KeyUsedTwice = new(7041, ExitCode.BadInput);

    /// <summary>Two nodes use different versions of the protocol, so they begin no session. A hospital keeps trying. If
    /// the other node is an aggregator, the leading node adds the sealed vectors itself.</summary>
    /// <remedy>Install the same version of FedActors on all nodes.</remedy>
    public static readonly FaultNumber PeerOfAnotherVersion = new(7042, ExitCode.BadInput);

    /// <summary>The certificate is not valid yet, according to this machine's clock. After a boot, the clock can be
    /// wrong for a moment.</summary>
    /// <remedy>Set the clock, and start the node again. A service manager does that by itself. If the office's clock
    /// was wrong, the office sets it, and signs a new members file.</remedy>
    public static readonly FaultNumber CertificateNotYetValid = new(7043, ExitCode.NotReady);

    /// <summary>A node refused a connection in the cluster. The peer's certificate is not valid, the hub does not list
    /// that hospital, or the peer claimed an address that belongs to another node. The node keeps running.</summary>
    /// <remedy>If the peer should be a member, add it to <c>node.hub.cluster.hospitals</c> on every hub node, and give
    /// it a <c>cluster.self</c> of its own. Otherwise, block its address in the firewall.</remedy>
    public static readonly FaultNumber ClusterPeerRefused = new(7044, ExitCode.Failed);

    /// <summary>A member of the cluster sent a frame that FedActors never sends, so the node discarded it unread and
    /// closed the connection. The node keeps running.</summary>
    /// <remedy>Check that both nodes run the same version. If they do, treat the frame as an attack: remove the sender
    /// from <c>node.hub.cluster.hospitals</c>, and ask the office to revoke its key.</remedy>
    public static readonly FaultNumber ClusterFrameRefused = new(7045, ExitCode.Failed);

    /// <summary>One node of the cluster gets no answer from another, because that node has stopped or the link between
    /// them is blocked. A member hospital that cannot reach every seed node is offline for jobs, and the hub keeps
    /// running. If the link between two seed nodes is blocked, the younger one stops.</summary>
    /// <remedy>Run <c>fedactors cluster show</c>. If both nodes are running, open each node's <c>cluster.self</c> to
    /// the other in the firewall. A hospital rejoins by itself once the link works.</remedy>
    public static readonly FaultNumber ClusterLinkBroken = new(7046, ExitCode.CannotConnect);

    /// <summary><c>fedactors doctor</c> found less than 2 GiB of free disk space for the data folder. Below 200 MiB the
    /// node is not ready. <c>job list</c> and <c>rounds explain</c> also show this number if a job waits because the
    /// disk of the hub's database is full. So does the path <c>/readyz</c> of the management endpoint.</summary>
    /// <remedy>Free disk space. A node stops working when it cannot write its journal. Acknowledged data is
    /// kept.</remedy>
    public static readonly FaultNumber DiskLow = new(7100, ExitCode.Failed);

    /// <summary><c>fedactors doctor</c> at a hospital could not connect to the hub with TLS and both certificates. It
    /// is a warning if the hub did not answer or if the running node has not heard from the hub for a minute. It is a
    /// failure if the hub or the hospital rejected the other's certificate, if the hub's name has no address, or if a
    /// proxy forbids the connection. The path <c>/readyz</c> of a hospital shows this number if the node has not heard
    /// from the hub for a minute.</summary>
    /// <remedy>Check that the hub is running and that the firewall allows connections from this machine. The hospital
    /// keeps trying. If a certificate was rejected, check that the hub has the newest members file. The hub's log gives
    /// the reason. If the hub has moved, run <c>fedactors members import</c> with the newest file, and restart the
    /// node.</remedy>
    public static readonly FaultNumber HubUnreachable = new(7101, ExitCode.CannotConnect);

    /// <summary>The database server refused the login. The password is wrong or missing, the user does not exist, or
    /// <c>pg_hba.conf</c> has no entry for the user.</summary>
    /// <remedy>Write the user's password in <c>password-file</c>, and allow the user to connect from this machine in
    /// <c>pg_hba.conf</c>.</remedy>
    public static readonly FaultNumber DatabaseLoginRefused = new(7131, ExitCode.BadInput);

    /// <summary>The server has no database with this name. A node creates its tables, but not its database.</summary>
    /// <remedy>Create the database with the node's user as its owner, or correct the name.</remedy>
    public static readonly FaultNumber DatabaseMissing = new(7132, ExitCode.BadInput);

    /// <summary>The database user can log in but may not create or write tables.</summary>
    /// <remedy>Make the user the owner of the database.</remedy>
    public static readonly FaultNumber DatabaseRightsMissing = new(7133, ExitCode.BadInput);

    /// <summary>The database server does not wait until data is written to its disk. A power failure could delete
    /// acknowledged data, including rounds that hospitals were already told about.</summary>
    /// <remedy>Turn on <c>fsync</c> and <c>full_page_writes</c> in <c>postgresql.conf</c>. Each node sets
    /// <c>synchronous_commit</c> itself.</remedy>
    public static readonly FaultNumber DatabaseNotDurable = new(7134, ExitCode.BadInput);

    /// <summary>The node requires TLS, but the database server does not offer it, or its certificate is not trusted or
    /// has another host name.</summary>
    /// <remedy>Set <c>root-certificate</c> to the root of the server's certificate, and <c>host</c> to the name in the
    /// certificate. For a server on the same machine, you can set <c>tls = off</c> instead.</remedy>
    public static readonly FaultNumber DatabaseTlsFailed = new(7135, ExitCode.CannotConnect);

    /// <summary>The password file is missing or empty, or other users of this machine can read it.</summary>
    /// <remedy>Write the password in the first line of the file, and allow only its owner to read the file. If other
    /// users could read it, change the password.</remedy>
    public static readonly FaultNumber PasswordUnreadable = new(7136, ExitCode.BadInput);

    /// <summary>The database refused a command for another reason. For example, it is read-only, its disk is full, or
    /// it has too many connections.</summary>
    /// <remedy>Check the database server's log. The node needs a database that it can write to.</remedy>
    public static readonly FaultNumber DatabaseFailed = new(7137, ExitCode.CannotConnect);

    /// <summary>The proxy between the hospital and the hub demands a login, or refuses the user and password that it
    /// got.</summary>
    /// <remedy>Set <c>node.hospital.proxy.user</c> and <c>node.hospital.proxy.password-file</c>, and restart the node.
    /// They win over a login in <c>HTTPS_PROXY</c>. The node waits about 30 seconds before its next try, and later up
    /// to 15 minutes, because wrong logins can lock the account.</remedy>
    public static readonly FaultNumber ProxyLoginNeeded = new(7170, ExitCode.CannotConnect);

    /// <summary>The members file has expired. A hospital with such a file takes no message from the hub, so it releases
    /// nothing. If the hub or a person has such a file, they can run only the <c>members</c> commands. Nodes still
    /// start, but <c>/readyz</c> and <c>doctor</c> fail.</summary>
    /// <remedy>The office runs <c>fedactors office admit</c> without a request, and the hub's operator runs
    /// <c>fedactors members push</c>. Hospitals then continue by themselves. If the hub withholds the file, get it from
    /// the office and run <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber MembersFileExpired = new(7200, ExitCode.Refused);

    /// <summary>The members file expires within 30 days. This is a warning. A running node repeats it every day, and a
    /// person sees it with each command.</summary>
    /// <remedy>The office runs <c>fedactors office admit</c>, with or without requests. The hub's operator runs
    /// <c>fedactors members push</c>.</remedy>
    public static readonly FaultNumber MembersFileExpiresSoon = new(7201, ExitCode.Done);

    /// <summary>The member has asked to join, but has not seen a members file that admits it. A node waits, and starts
    /// by itself after the admission. A person's command ends with exit code 3.</summary>
    /// <remedy>Ask the hub's operator to pull the requests, and the office to admit them. The hub gets its first file
    /// with <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber NotAdmitted = new(7202, ExitCode.NotReady);

    /// <summary>The file is no invitation, or the invitation has expired. Or the office has no such open invitation: a
    /// newer invitation or a revocation has cancelled it, the office was restored from a copy, or it is
    /// forged.</summary>
    /// <remedy>Ask the office for a new invitation. If the office never invited this name, ask the hub's operator where
    /// the request comes from.</remedy>
    public static readonly FaultNumber InvitationUnusable = new(7203, ExitCode.BadInput);

    /// <summary>Two different keys have used one invitation. Either the member joined in two folders, or somebody has
    /// stolen the invitation. If both requests are still waiting, the office admits neither. The hub also gives
    /// this answer to an invitation that the office has cancelled.</summary>
    /// <remedy>Compare the codes by telephone. Admit the member's request with <c>fedactors office admit --code
    /// CODE</c>. If the wrong key is already admitted, revoke it and invite the member again.</remedy>
    public static readonly FaultNumber InvitationUsedTwice = new(7204, ExitCode.Refused);

    /// <summary>The key of a person or of the office is encrypted, and the passphrase is missing or wrong. Or a new
    /// passphrase is empty, was repeated wrongly, or is meant for a node's key. Nothing was changed.</summary>
    /// <remedy>Type it at a terminal or in a notebook. A script sets <c>FEDACTORS_PASSPHRASE</c>, or names a file in
    /// <c>FEDACTORS_PASSPHRASE_FILE</c>. Nobody can recover a lost passphrase. A person then moves their identity
    /// folder away, and joins with a new invitation.</remedy>
    public static readonly FaultNumber PassphraseWrong = new(7205, ExitCode.BadInput);

    /// <summary>A member has accepted a newer members file, but cannot write it into its identity folder. The file
    /// counts until the program ends.</summary>
    /// <remedy>Let the user that runs the node write the identity folder, and free some disk space. Then run
    /// <c>fedactors members import</c>.</remedy>
    public static readonly FaultNumber MembersFileNotStored = new(7207, ExitCode.Failed);

    /// <summary>The node file named on the command line does not exist.</summary>
    /// <remedy>Check the path. <c>hocon/coordinator.conf</c> and <c>hocon/hospital.conf</c> are example files.</remedy>
    public static readonly FaultNumber NodeFileMissing = new(7010, ExitCode.BadInput);

    /// <summary>The node file is not valid HOCON, or the current user may not read it.</summary>
    /// <remedy>Check the line that the message names. Inside a list, put each section on its own lines.</remedy>
    public static readonly FaultNumber NodeFileUnreadable = new(7011, ExitCode.BadInput);

    /// <summary>The node file makes the management endpoint available to other machines. The endpoint has no login, so
    /// any caller could control the hub. The node does not start.</summary>
    /// <remedy>Write <c>127.0.0.1</c>. To connect from another machine, use <c>ssh -L</c>. For probes and metrics,
    /// set <c>node.monitoring</c>.</remedy>
    public static readonly FaultNumber EndpointNotProtected = new(7091, ExitCode.BadInput);

    /// <summary>The node file lists exactly two nodes that may lead the hub, or lists none although <c>self</c> has an
    /// address. With two nodes, the hub stops when either of them fails, because the other one has no majority. Two
    /// nodes therefore stop more often than one.</summary>
    /// <remedy>List one node, or three or more. If the hub has one node and no other node joins it, remove the
    /// <c>cluster</c> section.</remedy>
    public static readonly FaultNumber HubOfTwoNodes = new(1081, ExitCode.BadInput);

    /// <summary><c>self</c> is missing, or its address is not in the list <c>nodes</c>.</summary>
    /// <remedy>Set <c>self</c> to this node's address, written as in <c>nodes</c>.</remedy>
    public static readonly FaultNumber NodeNotOfHub = new(1083, ExitCode.BadInput);

    /// <summary>A node that cannot lead the hub needs its own address in <c>self</c>: a hospital that is a member, or
    /// an aggregator. The address is missing, or it belongs to a node that can lead.</summary>
    /// <remedy>Set <c>self</c> to the <c>host:port</c> at which other nodes reach this node. List only nodes that may
    /// lead in <c>nodes</c>.</remedy>
    public static readonly FaultNumber NodeOfItsOwn = new(7160, ExitCode.BadInput);

    /// <summary><c>fedactors</c> cannot reach the hub's management endpoint. The hub is not running, the endpoint is
    /// turned off, or another program uses the port. If the hub is frozen, the command reports this error after 30
    /// seconds. The exit code is 5.</summary>
    /// <remedy>Name your identity folder with <c>--identity</c>, and check the network and <c>HTTPS_PROXY</c>. Or run
    /// the command on the hub's machine. The hub's log shows the port. Give the address with <c>--node</c> or in the
    /// environment variable <c>FEDACTORS_NODE</c>.</remedy>
    public static readonly FaultNumber EndpointUnreachable = new(7090, ExitCode.CannotConnect);

    /// <summary>The command was sent to a node that is not the leader of the hub. Only the leader accepts commands for
    /// jobs and hospitals. Nothing was changed. The exit code is 3.</summary>
    /// <remedy>Send the command to the node that the message names. <c>fedactors cluster show</c> works at every node.
    /// If it shows no leader, most of the hub's nodes are away or a new leader is taking over.</remedy>
    public static readonly FaultNumber NodeNotLeading = new(7102, ExitCode.NotReady);

    /// <summary>The node stopped by itself because it could not continue. A hub's node was removed by the other nodes
    /// or was replaced while it was suspended, a leader lost its database and handed over, or a member lost its hub. A
    /// node also stops if it cannot join the cluster within a minute.</summary>
    /// <remedy>Start the node again. systemd does this automatically. If the node stops again at once, read the
    /// warnings above this one. At a hospital, run <c>fedactors doctor --config node.conf</c>, which calls the hub. The
    /// hub's log then gives the reason.</remedy>
    public static readonly FaultNumber NodeEnded = new(7103, ExitCode.Failed);

    /// <summary>The caller's role may not run this command. The hub's own machine has the role operator. The hub
    /// journals the refusal. The exit code is 2.</summary>
    /// <remedy>Name the identity folder of a person with the right role, with <c>--identity</c> or
    /// <c>FEDACTORS_IDENTITY</c>.</remedy>
    public static readonly FaultNumber RoleRefused = new(7206, ExitCode.Refused);

    /// <summary>The hub answered a hospital or a command with an HTTP status of 500 or more, and gave no
    /// reason.</summary>
    /// <remedy>Read the hub's log. It names the cause of each status 500 as [FA-9001](#fa-9001-unexpected). If the log
    /// has no such line, another program answers at this address. A hospital tries again by itself.</remedy>
    public static readonly FaultNumber EndpointFailed = new(7180, ExitCode.Failed);
}
