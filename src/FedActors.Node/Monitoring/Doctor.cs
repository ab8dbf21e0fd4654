using System.Data.Common;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using FedActors.Core.Privacy;
using FedActors.Data;
using FedActors.Data.Faults;
using FedActors.Data.Networks;
using FedActors.Data.Processes;
using FedActors.Data.Scripts;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Hospital.Setup;
using FedActors.Learning.Networks;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Monitoring;
using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Monitoring;

/// <summary>
/// Checks a node before its start or while it runs: its file, identity, clock, folder, disk, journal or database
/// server, ports, patients, policy and ledger. The doctor changes no data. It may create the data folder, its lock file
/// and a database's tables.
/// </summary>
/// <param name="trainers">Opens a hospital's trainer.</param>
public sealed class Doctor(TimeProvider clock, TrainerFactory trainers)
{
    /// <summary>The name of the check that only a running node gets.</summary>
    public const string RunningNode = "running node";

    public const long LeastFreeBytes = 200L << 20;
    private const long FewFreeBytes = 2L << 30;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    // Synchronised clocks differ by less than this.
    private static readonly TimeSpan ClocksApart = TimeSpan.FromMinutes(5);

    private readonly List<Finding> _findings = [];

    /// <summary>systemd makes this file when it has synchronised the clock.</summary>
    public string ClockMark { get; init; } = "/run/systemd/timesync/synchronized";

    /// <param name="overrides">The values of the node's <c>--set</c>.</param>
    public async Task<IReadOnlyList<Finding>> ExamineAsync(string file, params IEnumerable<string> overrides)
    {
        var plan = Check(
            "node file", () => NodeFile.Read(file, overrides), read => $"a valid {Names.Of(read.Role)} file");
        if (plan is null)
            return _findings;
        using var identity = Check("identity", () => MemberIdentity.Open(plan.Identity), read =>
        {
            if (plan.FindFaults(read, clock.GetUtcNow()) is [_, ..] faults)
                throw new FaultException(faults);
            return $"'{read.Name}' in '{read.Members.List.Federation}', members file of version {read.Roster.Version} "
                + $"with {read.Roster.Hospitals.Length} hospitals, fingerprint {read.Roster.Federation}";
        });
        if (identity is not null)
            CheckExpiry(identity);
        CheckClock(identity);
        var isRunning = CheckFolder(plan);
        if (isRunning)
            Check(RunningNode, () => CompareWithStart(plan));
        if (plan.Hub is not null && plan.Storage.Postgresql is null)
            Add("clock against others", "not compared: a hub without a database server has no other clock to ask");
        if (plan.Storage.Postgresql is { } server)
            CheckServer(server);
        else if (plan.Hub?.Cluster is not { } cluster || cluster.Roles.Contains(ClusterRole.Coordinating))
            Check("journal", () => ExamineJournal(plan, isRunning));
        if (plan.Monitoring is { } monitoring)
            CheckPort("monitoring port", $"{monitoring.Address}", monitoring.Port, isRunning, "node.monitoring");
        if (plan.Hub is { } hub)
            CheckHub(plan, hub, identity, isRunning);
        if (plan.Hospital is { } hospital)
            await CheckHospitalAsync(plan, hospital, identity, isRunning);
        return _findings;
    }

    private void CheckExpiry(MemberIdentity identity)
    {
        const string Name = "members file expiry";
        var now = clock.GetUtcNow();
        var end = identity.Members.List.Expires;
        var left = string.Create(CultureInfo.InvariantCulture,
            $"expires on {end:u}, in {Math.Floor((end - now).TotalDays)} days");
        if (identity.ListNotices(now).FirstOrDefault() is not { } notice)
            Add(Name, left);
        else if (end < now)
            Fail(Name, notice);
        else
            Add(Name, Health.Warn, left, notice.Number, notice.Fix);
    }

    // Without another machine, two checks are possible: whether this clock is behind the office's, and whether a
    // service keeps it in step.
    private void CheckClock(MemberIdentity? identity)
    {
        var now = clock.GetUtcNow();
        if (identity is not null && now < identity.Members.List.Issued - ClocksApart)
            Add("clock", Health.Fail,
                string.Create(CultureInfo.InvariantCulture,
                $"this machine's time is {now:u}, but the members file was made later, at "
                    + $"{identity.Members.List.Issued.ToUniversalTime():u}"),
                HospitalFaults.ClockOff, "Set this machine's clock. Certificates are checked against it.");
        else if (File.Exists(ClockMark))
            Add("clock", "synchronised by systemd-timesyncd");
        else
            Add("clock", Health.Warn, "systemd-timesyncd does not synchronise this clock", HospitalFaults.ClockOff,
                "Run chrony or systemd-timesyncd. If chrony already runs, you can ignore this warning.");
    }

    // If this clock is behind by more than Certificates.Slack, it rejects new certificates.
    private void Compare(string whose, TimeSpan ahead)
    {
        var check = $"clock against {whose}";
        var apart = ahead.Duration();
        var what = apart < TimeSpan.FromSeconds(1)
            ? "both clocks agree"
            : $"this clock is {(ahead > TimeSpan.Zero ? "behind" : "ahead")} by "
                + (apart < TimeSpan.FromMinutes(2) ? $"{apart.TotalSeconds:F0} s" : $"{apart.TotalMinutes:F0} minutes");
        if (apart <= ClocksApart)
            Add(check, what);
        else
            Add(check, apart > Certificates.Slack ? Health.Fail : Health.Warn, what, HospitalFaults.ClockOff,
                "Find out which of the two machines has the wrong time, and set its clock. Certificates "
                    + "are checked against it.");
    }

    private bool CheckFolder(NodePlan plan)
    {
        var isRunning = false;
        try
        {
            PrivateFile.MakeFolder(plan.Data);
            using var held = FolderLock.Hold(plan.Data);
            isRunning = held is null;
            Add("data folder", isRunning ? $"{plan.Data}: in use by a running node"
                : $"{plan.Data}: writable, and no node is using it");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Fail("data folder", new Fault(FileFaults.OutputUnwritable,
                $"The folder cannot be written: {e.Message.TrimEnd('.')}.",
                plan.Data, "Set node.data to a folder that this user may write."));
        }
        if (!Directory.Exists(plan.Data))
            return isRunning;
        var free = new DriveInfo(Path.GetFullPath(plan.Data)).AvailableFreeSpace;
        var what = string.Create(CultureInfo.InvariantCulture,
            $"{free / (double)(1 << 30):F1} GiB free for the data folder");
        const string fix = "Free some disk space. If the disk is full, the node stops its work until there is space. "
            + "No data are lost.";
        if (free < FewFreeBytes)
            Add("disk", free < LeastFreeBytes ? Health.Fail : Health.Warn, what, RuntimeFaults.DiskLow, fix);
        else
            Add("disk", what);
        return isRunning;
    }

    private static string CompareWithStart(NodePlan plan) =>
        string.Join(", ", StartedSettings.ListUnusedChanges(plan)) is { Length: > 0 } keys
            ? throw new FaultException(new Fault(NodeFaults.RestartNeeded,
                $"The running node still uses the former values of {keys}.", plan.File, "Restart the node."))
            : "it uses this node file";

    private static string ExamineJournal(NodePlan plan, bool isRunning)
    {
        var file = Path.Combine(plan.Data, "state.db");
        if (!File.Exists(file))
            return "none yet; the node creates the journal at its first start";
        try
        {
            JournalFormat.CheckFile(file);
            using var connection = new SqliteConnection(
                new SqliteConnectionStringBuilder
                {
                    DataSource = file,
                    Mode = SqliteOpenMode.ReadWrite,
                    Pooling = false
                }.ToString());
            connection.Open();
            var mode = Ask(connection, "PRAGMA journal_mode");
            var synchronous = Ask(connection, "PRAGMA synchronous");
            if (mode is not "wal" || synchronous is not 2L)
                throw new FaultException(new Fault(FileFaults.JournalFailed,
                    $"The journal has journal_mode = {mode} and synchronous = {synchronous}. With these settings, "
                        + "a power failure could lose committed data.",
                    file,
                    "Start the node, which corrects the settings. If this error comes back, another program "
                        + "changes the file."));
            var check = isRunning ? "ok" : Ask(connection, "PRAGMA quick_check(1)");
            return check is "ok"
                ? "SQLite in WAL mode, every commit is flushed"
                    + (isRunning ? "; contents not checked while the node runs" : ", contents checked")
                : throw new FaultException(new Fault(FileFaults.JournalFailed, $"The journal is damaged: {check}",
                    file, "Restore the whole folder from a backup."));
        }
        catch (SqliteException e)
        {
            throw new FaultException(new Fault(FileFaults.JournalFailed,
                $"The journal cannot be read: {e.Message.TrimEnd('.')}.",
                file, "Check whether another program uses the file, and whether this user may write it."));
        }
    }

    // Connects as the node does at its start, and refuses a server that does not wait for its disk.
    private void CheckServer(PostgresPlan server) => Check("journal", () =>
    {
        var database = PostgresDatabase.Open(server);
        using var connection = database.Connect();
        // The connection is open by now, so only the time of the query itself counts.
        var asked = clock.GetUtcNow();
        var said = new DateTimeOffset((DateTime)Ask(connection, "SELECT clock_timestamp()")!);
        Compare("the database's", Ahead(asked, said, clock.GetUtcNow()));
        return Ask(connection, "SHOW synchronous_commit") is "on"
            ? $"PostgreSQL {Ask(connection, "SHOW server_version")} at {server.Host}:{server.Port}, database "
                + $"'{server.Database}', every commit is flushed"
            : throw new FaultException(new Fault(RuntimeFaults.DatabaseNotDurable,
                "The server ignores this user's setting synchronous_commit = on. A power failure could lose "
                    + "committed data.", server.Place,
                "Connect the node directly to the server. A connection pooler may drop start-up options."));
    });

    private void CheckHub(NodePlan plan, HubPlan hub, MemberIdentity? identity, bool isRunning)
    {
        if (hub.Cluster is { } cluster)
            CheckCluster(cluster, isRunning);
        // A node that is only an aggregator has no hospitals' port, but it has a management port.
        var mayLead = hub.Cluster is null || hub.Cluster.Roles.Contains(ClusterRole.Coordinating);
        if (identity is not null)
        {
            var address = hub.Address ?? identity.HubAddress;
            if (mayLead && hub.PortTakenTwice(address, plan.File) is { } taken)
                Fail("ports", taken);
            if (mayLead)
                CheckPort("hospitals' port", hub.ListenBeside(address), address.Port, isRunning);
            if (hub.Management is { } management)
                CheckManagement(management.Listen, hub.ManagementPortBeside(address), isRunning, "node.hub");
        }
    }

    private void CheckCluster(ClusterPlan cluster, bool isRunning) => CheckPort("cluster port",
        cluster.Listen.Length > 0 ? cluster.Listen : cluster.Self.Host, cluster.Self.Port, isRunning);

    // A frozen node still holds its folder, and the system still accepts connections for it.
    private void CheckManagement(IPAddress listen, int port, bool isRunning, string section)
    {
        if (!isRunning)
        {
            CheckPort("management port", $"{listen}", port, isRunning, $"{section}.management.port to another port");
            return;
        }
        var endpoint = new IPEndPoint(listen, port);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            Timeout = TimeSpan.FromSeconds(15),
        };
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{endpoint}/livez");
        try
        {
            http.Send(request).Dispose();
            Add("management port", $"{port}: the node answers");
        }
        catch (HttpRequestException)
        {
            // The node is still starting, or it was started with another file.
            Add("management port", $"{port}: the running node does not listen here yet");
        }
        catch (TaskCanceledException)
        {
            Add("management port", Health.Fail, $"The node runs, but does not answer on {endpoint}.",
                RuntimeFaults.EndpointUnreachable, "Read the node's log. If the node is frozen, start it again.");
        }
    }

    private void CheckPort(string check, string host, int port, bool isRunning,
        string orElse = "node.hub.listen to an address of this machine") => Check(check, () =>
        {
            if (isRunning)
                return $"{port}: not checked while the node runs";
            try
            {
                var address = IPAddress.TryParse(host, out var known) ? known : Dns.GetHostAddresses(host).First();
                using var listener = new TcpListener(address, port);
                listener.Start();
                return $"{host}:{port} is free";
            }
            catch (Exception e) when (e is SocketException or InvalidOperationException)
            {
                throw new FaultException(new Fault(NodeFaults.PortInUse,
                    $"This node cannot listen on {host}:{port}: {e.Message.TrimEnd('.')}.",
                    $"port {port}", $"Stop the program that uses the port, or set {orElse}."));
            }
        });

    private async Task CheckHospitalAsync(
        NodePlan plan, HospitalPlan hospital, MemberIdentity? identity, bool isRunning)
    {
        var patients = CheckDatasets(plan.AsHospital());
        var book = Check(
            "studies", new StudyBookFile(plan.Data).ReadOrThrow, read => $"{read.Studies.Count()} have arrived");
        foreach (var study in book?.Studies ?? [])
            CheckStudy(plan.AsHospital(), study);
        if (book?.FindOldCopy(clock.GetUtcNow()) is { } oldCopy)
            Fail("old copy", [oldCopy]);
        if (book?.Incidents.Open is [_, ..] incidents)
            Fail("incidents", [.. incidents.Select(incident => incident.ToFault())]);
        foreach (var note in patients?.Notes ?? [])
            Add("note", note);
        foreach (var environment in hospital.Environments)
            await CheckEnvironmentAsync(environment);
        if (hospital.Privacy is { } privacy)
            CheckPrivacy(privacy, patients, book, isRunning);
        else
            Add("privacy", "no policy and no ledger, so the hospital declines every job with noise");
        Check("release record", () => $"intact, {new ReleaseFile(plan.Data, clock).Verify(_ => { }).Entries} entries");
        if (hospital.Cluster is { } cluster)
            CheckCluster(cluster, isRunning);
        if (hospital.Management is { } management)
            CheckManagement(management.Listen, management.Port!.Value, isRunning, "node.hospital");
        if (isRunning)
            CheckContact(new HubContact(plan.Data));
        // Problems with the identity were already reported above.
        if (identity is null || identity.CheckCertificate(clock.GetUtcNow()) is not null)
            return;
        foreach (var hub in hospital.ChooseHubs(identity.Members.List.Hubs))
            await CheckHubAsync(hub, hospital, identity);
    }

    private async Task CheckEnvironmentAsync(PythonEnvironment environment)
    {
        var check = $"environment {environment.Name}";
        var report = await EnvironmentCheck.RunAsync(environment, CancellationToken.None);
        var isForScripts = environment.Name != "default" && EnvironmentRules.FindObstacle(environment) is null;
        if (report.Fault is not null && isForScripts)
            Add(check, "for scripts only, because it lacks PyTorch or a reader of images");
        else if (report.Fault is { } fault)
            Fail(check, fault);
        else if (EnvironmentCheck.HasSandbox)
            Add(check, $"{report.Versions}, in the sandbox");
        else
            Add(check, Health.Warn, $"{report.Versions}, WITHOUT a sandbox", NetworkFaults.EnvironmentUnfit,
                "On Linux, install bubblewrap and allow user namespaces. Then remove sandbox = optional.");
    }

    private void CheckStudy(HospitalNode plan, StudyEntry study)
    {
        var check = $"study {study.Plan.Name}";
        var verdict = study.FindVerdict(clock.GetUtcNow());
        if (verdict == Protocol.Studies.Verdict.Pending || study.Amendment is not null)
            Add(check, "has a version that the data officer has not approved");
        if (verdict != Protocol.Studies.Verdict.Approved)
            return;
        var approval = study.Approval!;
        if (File.Exists(Path.Combine(HospitalPatients.LocateSnapshots(plan).Path, $"{approval.Snapshot}.rows")))
            Add(check, $"its jobs use the {approval.Patients} patients of {approval.At:yyyy-MM-dd}");
        else
            Add(check, Health.Fail, "its snapshot is missing", DataFaults.SnapshotLost,
                "Restore the folder snapshots, or run 'fedactors study renew'.");
        if (OptOutList.FindChange(plan, approval) is { } change)
            Add(check, Health.Warn, change.What, change.Number, change.Fix);
    }

    private LoadedTrainer? CheckDatasets(HospitalNode plan)
    {
        try
        {
            var loaded = HospitalPatients.Load(plan, trainers, isOnScreen: true).Loaded;
            foreach (var dataset in loaded.Datasets)
            {
                if (dataset.Faults.IsEmpty)
                    Add("patients", $"{dataset.Trained} available for training in dataset {dataset.Name} today. A "
                        + "study uses the snapshot of its approval");
                else
                    Fail("patients", dataset.Faults);
            }
            return loaded;
        }
        catch (FaultException refused)
        {
            Fail("patients", refused.Faults);
            return null;
        }
    }

    private async Task CheckHubAsync(HostPort hub, HospitalPlan hospital, MemberIdentity identity)
    {
        try
        {
            using var client = new HubClient(identity, [hub], hospital.Proxy, clock);
            var me = new HospitalId(identity.Name);
            if (hospital.Cluster is not null && (await client.ProbeAsync(hub)).Cluster is null)
                throw new HubException(ClusterHubClient.ExplainUnlisted(me, hub));
            var asked = clock.GetUtcNow();
            var answer =
                await client.AskAsync(new SessionProtocol.SessionHello(me, Digest.Of(Guid.NewGuid().ToByteArray())),
                Timeout, CancellationToken.None);
            if (ProtocolVersion.CheckAnswer(answer) is { } mismatch)
            {
                Add("access to the hub", Health.Fail, mismatch.What, mismatch.Number, mismatch.Fix);
                return;
            }
            Add("access to the hub", $"{hub} is the hub and accepts this site");
            if (answer is SessionProtocol.Challenge { At: { } said })
                Compare("the hub's", Ahead(asked, said, clock.GetUtcNow()));
            if (answer is SessionProtocol.Challenge { MembersVersion: var version }
                && version < identity.Roster.Version)
                Add("members file of the hub", Health.Warn,
                    $"the hub has version {version}, and this hospital has version {identity.Roster.Version}",
                    HospitalFaults.MembersDiffer, "Ask the hub's operator to run 'fedactors members push'.");
        }
        catch (HubException trouble) when (trouble.Fault.Number == JobFaults.HubNotReady)
        {
            Add("access to the hub", Health.Warn, $"{hub} accepts this site, but does not lead the hub",
                JobFaults.HubNotReady, "Nothing, if another node of the hub leads. Otherwise try again in a moment.");
        }
        catch (HubException trouble)
        {
            var fault = trouble.Fault;
            // A hub that is away can come back by itself. A refusal or an unknown name needs a person.
            var isAway = fault.Number == RuntimeFaults.HubUnreachable && trouble is { IsFinal: false, WasCut: false }
                && trouble.InnerException is not HttpRequestException
                {
                    HttpRequestError: HttpRequestError.NameResolutionError,
                };
            Add("access to the hub", isAway ? Health.Warn : Health.Fail,
                $"{hub}: {fault.What}", fault.Number, $"{fault.Fix} The hospital keeps trying.");
        }
        catch (FaultException refused)
        {
            Fail("proxy", refused.Faults);
        }
    }

    /// <summary>
    /// By how much the other clock is ahead of this one. If both agree, the other machine's time lies between question
    /// and answer.
    /// </summary>
    internal static TimeSpan Ahead(DateTimeOffset asked, DateTimeOffset said, DateTimeOffset answered)
    {
        if (said < asked)
            return said - asked;
        if (said > answered)
            return said - answered;
        return TimeSpan.Zero;
    }

    private void CheckContact(HubContact contact)
    {
        if (contact.FindFault(clock.GetUtcNow()) is { } fault)
            Add("connection to the hub", Health.Warn, fault.What, fault.Number, fault.Fix);
        else
            Add("connection to the hub", "the node is in contact with the hub");
    }

    private void CheckPrivacy(PrivacyFiles files, LoadedTrainer? patients, StudyBook? book, bool isRunning)
    {
        var policy = Check(
            "policy file", () => PolicyFile.Read(files.Policy), read => $"for the patients of '{read.Scope}'");
        if (policy is null)
            return;
        // Only jobs with noise use the nominal number.
        if (patients is { Trained: > 0 } && !policy.Modes.IsEmpty
            && policy.Misjudges(patients.Trained) is { } misjudged)
            Add("policy file", Health.Warn, misjudged.What, misjudged.Number, misjudged.Fix);
        // A running node holds the ledger's lock, so the ledger is only read then.
        Check("privacy ledger", () =>
        {
            var reading = LedgerReading.Of(files.Ledger);
            var refusal = reading.Damage;
            if (reading.Ledger is { Scope: var scope } && scope != policy.Scope)
                refusal ??= new PrivacyRefusal.LedgerOfAnotherScope(policy.Scope, scope);
            if (refusal is null && book?.Scope?.Scope.FindChange(reading.Ledger!) is { } change)
                throw new FaultException(change);
            if (refusal is null && book?.FindUnreconciled(reading.Ledger!.ReconciledAt) is { } unreconciled)
                throw new FaultException(unreconciled);
            if (!isRunning && refusal is null)
                PrivacyLedgerFile.Open(files.Ledger, policy.Scope, isFlushed: true, out refusal)?.Dispose();
            if (refusal is null)
                return isRunning ? "intact, in use by the running node" : "intact, and no other process is using it";
            throw new FaultException(refusal.ToFault(files.Ledger));
        });
    }

    private void Check(string check, Func<string> examine) => Check(check, examine, what => what);

    // Adds a finding for each fault that is thrown. Returns the value for later checks, or null if it cannot be read.
    private T? Check<T>(string check, Func<T> read, Func<T, string> examine) where T : class
    {
        T? value = null;
        try
        {
            value = read();
            Add(check, examine(value));
        }
        catch (FaultException refused)
        {
            Fail(check, refused.Faults);
        }
        return value;
    }

    private void Fail(string check, params IEnumerable<Fault> faults)
    {
        foreach (var fault in faults)
            Add(check, Health.Fail, fault.Where.Length == 0 ? fault.What : $"{fault.What} ({fault.Where})",
                fault.Number, fault.Fix);
    }

    private void Add(string check, string what) => _findings.Add(new Finding(check, Health.Ok, what, "", ""));

    private void Add(string check, Health health, string what, FaultNumber number, string fix) =>
        _findings.Add(new Finding(check, health, what, number.Code(), fix));

    private static object? Ask(DbConnection connection, string sql)
    {
        using var command = connection.Command(sql);
        return command.ExecuteScalar();
    }
}
