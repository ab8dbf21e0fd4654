using System.Collections.Immutable;
using FedActors.Data;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Consoles;
using FedActors.Hospital.Records;
using FedActors.Hospital.Sessions;
using FedActors.Hospital.Setup;
using FedActors.Node.Monitoring;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Monitoring;

namespace FedActors.Node.Hosting;

/// <summary>Shows a hospital's node to its console.</summary>
internal sealed class RunningHospital(
    HospitalRole role, MemberIdentity identity, NodeHealth health, TrainerFactory trainers, TimeProvider clock)
    : IRunningHospital
{
    public HospitalNode Started => role.Started;

    public MemberIdentity Identity => identity;

    public StudyBookFile Book => role.Book;

    public SitePrivacy? Privacy => role.Privacy;

    public ImmutableArray<CheckedDataset> Datasets => role.Datasets;

    public HubContact Contact => role.Contact;

    public async Task<ImmutableArray<CheckedDataset>> CheckDatasetsAsync(HospitalNode node)
    {
        var loaded = HospitalPatients.Load(node, trainers).Loaded;
        await loaded.Data.DisposeAsync();
        return loaded.Datasets;
    }

    public Task<ImmutableArray<Fault>> CheckHealthAsync(CancellationToken cancel) => health.CheckAsync(cancel);

    public async Task<IReadOnlyList<Finding>> ExamineAsync() =>
        await new Doctor(clock, trainers).ExamineAsync(Started.File);
}
