using System.Collections.Immutable;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Connection;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;

namespace FedActors.Hospital.Admin.Consoles;

/// <summary>What the console shows of the node that serves it.</summary>
public interface IRunningHospital
{
    /// <summary>The node file as it was at the start.</summary>
    HospitalNode Started { get; }

    MemberIdentity Identity { get; }

    StudyLogFile StudyLog { get; }

    /// <summary>The hospital's policy as it is now, and its ledger. Null if it has none.</summary>
    HospitalPrivacyOptions? Privacy { get; }

    /// <summary>The newest check of the datasets: that of the node's start, or a later one.</summary>
    LastCheck Datasets { get; }

    /// <summary>Whether the hub answers.</summary>
    HubConnectivity Connectivity { get; }

    /// <summary>Checks all rows of these datasets now, and keeps the outcome as <see cref="Datasets"/>.</summary>
    Task CheckDatasetsAsync(HospitalNode node);

    /// <summary>Why the node cannot do its work; empty if it can.</summary>
    Task<ImmutableArray<Fault>> CheckHealthAsync(CancellationToken cancellationToken);

    /// <summary>Runs the checks of <c>fedactors doctor</c>.</summary>
    Task<IReadOnlyList<DoctorFinding>> ExamineAsync();
}

/// <summary>What a check of all rows has found in each dataset.</summary>
public sealed record LastCheck(DateTimeOffset At, ImmutableArray<CheckedDataset> All);
