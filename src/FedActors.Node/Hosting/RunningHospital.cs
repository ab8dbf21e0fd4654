using System.Collections.Immutable;
using FedActors.Hospital.Admin.Consoles;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Node.Diagnostics;
using FedActors.Node.Monitoring;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;

namespace FedActors.Node.Hosting;

/// <summary>Shows a hospital's node to its console.</summary>
internal sealed class RunningHospital(
    HospitalRole role, MemberIdentity identity, NodeHealth health, DatasetLoader loadDatasets, TimeProvider clock)
    : IRunningHospital
{
    public HospitalNode Started => role.Started;

    public MemberIdentity Identity => identity;

    public StudyLogFile StudyLog => role.StudyLog;

    public HospitalPrivacyOptions? Privacy => role.Privacy;

    public LastCheck Datasets { get; private set; } = new(clock.GetUtcNow(), role.Datasets);

    public HubConnectivity Connectivity => role.Connectivity;

    public async Task CheckDatasetsAsync(HospitalNode node)
    {
        var loaded = HospitalPatients.Load(node, loadDatasets).Loaded;
        await loaded.Data.DisposeAsync();
        Datasets = new LastCheck(clock.GetUtcNow(), loaded.Datasets);
    }

    public Task<ImmutableArray<Fault>> CheckHealthAsync(CancellationToken cancellationToken) =>
        health.CheckAsync(cancellationToken);

    public async Task<IReadOnlyList<DoctorFinding>> ExamineAsync() =>
        await new Doctor(clock, loadDatasets).ExamineAsync(Started.File);
}
