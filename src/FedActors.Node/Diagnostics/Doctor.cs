using System.Globalization;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;

namespace FedActors.Node.Diagnostics;

/// <summary>
/// Diagnoses a node before its start or while it runs: its file, identity, clock, folder, disk, journal or database
/// server, ports, patients, policy and ledger. The doctor changes no data. It may create the data folder, its lock file
/// and a database's tables.
/// </summary>
/// <param name="loadDatasets">Loads a hospital's datasets.</param>
public sealed class Doctor(TimeProvider clock, DatasetLoader loadDatasets)
{
    /// <summary>The name of the check that only a running node gets.</summary>
    public const string RunningNode = "running node";

    private readonly DoctorReport _report = new();

    /// <summary>systemd makes this file when it has synchronised the clock.</summary>
    public string ClockMark { get; init; } = "/run/systemd/timesync/synchronized";

    /// <param name="overrides">The values of the node's <c>--set</c>.</param>
    public async Task<IReadOnlyList<DoctorFinding>> ExamineAsync(string file, params IEnumerable<string> overrides)
    {
        var options = _report.Check(
            "node file", () => NodeFile.Read(file, overrides), read => $"a valid {EnumNames.Of(read.Role)} file");
        if (options is null)
            return _report.Findings;
        using var identity = _report.Check("identity", () => MemberIdentity.Open(options.Identity), read =>
        {
            if (options.FindFaults(read, clock.GetUtcNow()) is [_, ..] faults)
                throw new FaultException(faults);
            return $"'{read.Name}' in '{read.Members.List.Federation}', members file version {read.Roster.Version} "
                + $"with {read.Roster.Hospitals.Length} hospitals, fingerprint {read.Roster.Federation}";
        });
        if (identity is not null)
            CheckExpiry(identity);
        new ClockDiagnostics(_report, clock).CheckOwn(identity, ClockMark);

        var storage = new StorageDiagnostics(_report, options, clock);
        var isRunning = storage.CheckFolder();
        storage.CheckDisk();
        if (isRunning)
            _report.Check(RunningNode, () => CompareWithStart(options));
        storage.CheckJournal(isRunning);

        var ports = new PortDiagnostics(_report, isRunning);
        if (options.Monitoring is { } monitoring)
            ports.CheckPort("monitoring port", monitoring.Address, monitoring.Port, "node.monitoring");
        if (options.Hub is { } hub)
            ports.CheckHub(options, hub, identity);
        if (options.Hospital is { } hospital)
        {
            await new HospitalDiagnostics(_report, options, clock).CheckAsync(hospital, loadDatasets, isRunning);
            ports.CheckHospital(hospital);
            if (hospital.Console.Intranet is { } intranet)
                await new LoginDiagnostics(_report, intranet, clock).CheckAsync();
            await new HubAccessDiagnostics(_report, hospital, clock).CheckAsync(options, identity, isRunning);
        }
        return _report.Findings;
    }

    private void CheckExpiry(MemberIdentity identity)
    {
        const string Name = "members file expiry";
        var now = clock.GetUtcNow();
        var end = identity.Members.List.Expires;
        var left = string.Create(CultureInfo.InvariantCulture,
            $"expires on {end:u}, in {Math.Floor((end - now).TotalDays)} days");
        if (identity.ListNotices(now).FirstOrDefault() is not { } notice)
            _report.Add(Name, left);
        else if (end < now)
            _report.Fail(Name, notice);
        else
            _report.Add(Name, Health.Warn, left, notice.Number, notice.Fix);
    }

    private static string CompareWithStart(NodeOptions options)
    {
        var keys = string.Join(", ", StartupSettings.ListUnusedChanges(options));
        if (keys.Length > 0)
            throw new FaultException(new Fault(NodeFaults.RestartNeeded,
                $"The running node still uses the previous values of {keys}.", options.File, "Restart the node."));
        return "it uses this node file";
    }
}
