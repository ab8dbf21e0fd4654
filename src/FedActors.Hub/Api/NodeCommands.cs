using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using static FedActors.Hub.Api.Replies;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's commands for hospitals and for its own nodes.</summary>
internal static class NodeCommands
{
    public static async Task<HubReply> ListHospitalsAsync(
        OperatorHub hub, ListHospitals request, CancellationToken cancellationToken)
    {
        var hospitals = (await hub.GetCurrentViewAsync(cancellationToken)).Hospitals;
        return new HospitalListing([.. hospitals.Select(Describe)]);
    }

    public static async Task<HubReply> ShowHospitalAsync(
        OperatorHub hub, ShowHospital request, CancellationToken cancellationToken)
    {
        var view = await hub.GetCurrentViewAsync(cancellationToken);
        var one = view.Hospitals.FirstOrDefault(known => known.Hospital.ToString() == request.Name)
            ?? throw new FaultException(new Fault(JobFaults.UnknownHospital,
                $"There is no hospital named '{request.Name}'.",
                "", $"The hospitals are: {string.Join(", ", view.Hospitals.Select(known => known.Hospital))}."));
        if (view.Jobs.IsEmpty)
            return Describe(one);
        var job = await hub.GetJobAsync(request.Job, cancellationToken);
        var records = await hub.GetRecordsAsync(job, cancellationToken);
        var lost = records.Committed.SelectMany(record => record.Dropped)
            .Concat(records.Failures.SelectMany(failure => failure.Dropped))
            .Where(drop => drop.Hospital == one.Hospital).OrderBy(drop => drop.Reason);
        return Describe(one) with
        {
            Job = job.Name,
            Committed = records.Committed.Length,
            Included = records.Committed.Count(record => record.Included.Contains(one.Hospital)),
            Lost = lost.CountBy(drop => $"{drop.Reason}").ToDictionary(),
        };
    }

    public static Task<HubReply> SuspendAsync(
        OperatorHub hub, SuspendHospital request, CancellationToken cancellationToken) =>
        ChangeHospitalAsync(
            hub, new SchedulerProtocol.Suspend(request.Name, ReasonOrDefault(request.Reason)), cancellationToken);

    public static Task<HubReply> ResumeAsync(
        OperatorHub hub, ResumeHospital request, CancellationToken cancellationToken) =>
        ChangeHospitalAsync(hub, new SchedulerProtocol.Suspend(request.Name, null), cancellationToken);

    public static async Task<HubReply> ShowClusterAsync(
        OperatorHub hub, ShowCluster request, CancellationToken cancellationToken)
    {
        var nodes = await hub.InspectNodes().WaitAsync(cancellationToken);
        return new NodeListing([.. nodes.Select(DescribeNode)]);
    }

    public static HospitalStatus Describe(HospitalView view) =>
        new($"{view.Hospital}", view.IsAttached, view.Suspended, view.LastHeard, view.Version);

    // A member hospital has written its own reasons.
    private static NodeListing.Node DescribeNode(HubNode node) => new(
        node.Name, node.Address, node.Roles, node.Status, node.IsLeader, node.Version, Ready: node.Faults.IsEmpty,
        Reason: UntrustedText.Sanitize(string.Join(' ', node.Faults)));
}
