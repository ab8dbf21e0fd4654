using System.Collections.Immutable;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Api;

/// <summary>Builds the replies that several commands have in common.</summary>
internal static class Replies
{
    /// <summary>Sends the change of a job to the scheduler, and says whether it has changed anything.</summary>
    public static async Task<HubReply> ChangeJobAsync(
        OperatorHub hub, object change, CancellationToken cancellationToken)
    {
        var (job, wasNew) = await hub.AskAsync<SchedulerProtocol.CommandAccepted>(change, cancellationToken);
        return new JobChanged(job, wasNew);
    }

    /// <summary>As <see cref="ChangeJobAsync"/>, for a hospital.</summary>
    public static async Task<HubReply> ChangeHospitalAsync(
        OperatorHub hub, SchedulerProtocol.Suspend change, CancellationToken cancellationToken)
    {
        var (hospital, wasNew) = await hub.AskAsync<SchedulerProtocol.CommandAccepted>(change, cancellationToken);
        return new HospitalChanged(hospital, wasNew);
    }

    public static ImmutableArray<string> ListNames(IEnumerable<HospitalId> hospitals) =>
        [.. hospitals.Select(hospital => $"{hospital}")];

    public static string ReasonOrDefault(string? reason) =>
        string.IsNullOrEmpty(reason) ? SchedulerState.NoReason : UntrustedText.Sanitize(reason);
}
