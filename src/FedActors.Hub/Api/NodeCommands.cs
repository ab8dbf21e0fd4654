using FedActors.Hub.Adding;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using static FedActors.Hub.Api.Replies;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's commands about hospitals and about its own nodes.</summary>
internal static class NodeCommands
{
    public static async Task<OperatorReply> ListHospitalsAsync(
        OperatorHub hub, ListHospitals request, CancellationToken cancel)
    {
        var hospitals = (await hub.CurrentViewAsync(cancel)).Hospitals;
        var now = hub.Clock.GetUtcNow();
        return new OperatorReply(new HospitalListing([.. hospitals.Select(Describe)]),
            TerminalTable.Of(["HOSPITAL", "STATE", "LAST HEARD", "VERSION"], hospitals.Select(one => (string[])
                [one.Hospital.ToString(), State(one), RoundReport.Ago(one.LastHeard, now), one.Version])));
    }

    public static async Task<OperatorReply> ShowHospitalAsync(
        OperatorHub hub, ShowHospital request, CancellationToken cancel)
    {
        var view = await hub.CurrentViewAsync(cancel);
        var one = view.Hospitals.FirstOrDefault(known => known.Hospital.ToString() == request.Name)
            ?? throw new FaultException(new Fault(JobFaults.UnknownHospital,
                $"There is no hospital named '{request.Name}'.",
                "", $"The hospitals are: {string.Join(", ", view.Hospitals.Select(known => known.Hospital))}."));
        var document = Describe(one);
        var lines = new List<string>
        {
            $"{one.Hospital}: {State(one)}, last heard {RoundReport.Ago(one.LastHeard, hub.Clock.GetUtcNow())}",
        };
        if (one.Suspended is { } why)
            lines.Add($"Suspended: {why}");
        if (!view.Jobs.IsEmpty)
        {
            var job = await hub.JobAsync(request.Job, cancel);
            var records = await hub.RecordsAsync(job, cancel);
            var included = records.Committed.Count(record => record.Included.Contains(one.Hospital));
            var lost = records.Committed.SelectMany(record => record.Dropped)
                .Concat(records.Failures.SelectMany(failure => failure.Dropped))
                .Where(drop => drop.Hospital == one.Hospital)
                .GroupBy(drop => drop.Reason).OrderBy(reason => reason.Key).ToArray();
            document = document with
            {
                Job = job.Job.Name,
                Included = included,
                Lost = lost.ToDictionary(reason => $"{reason.Key}", reason => reason.Count()),
            };
            var choice = await RoundCommands.DescribeChoiceAsync(hub, request.Job, job, cancel);
            lines.Add($"{choice}Job {job.Job.Name}: "
                + $"included in {included} of {records.Committed.Length} committed rounds");
            lines.AddRange(lost.Select(reason => $"Dropped {reason.Count()} times: {reason.Key}. "
                + RoundWords.Describe(reason.Key).What));
        }
        return new OperatorReply(document, string.Join('\n', lines));
    }

    public static Task<OperatorReply> SuspendAsync(
        OperatorHub hub, SuspendHospital request, CancellationToken cancel) =>
        ChangeHospitalAsync(hub, new SchedulerProtocol.Suspend(request.Name, ReasonOrDefault(request.Reason)),
            changed: $"'{request.Name}' is suspended. No round will invite it.",
            unchanged: $"'{request.Name}' is already suspended. Nothing was changed.", cancel);

    public static Task<OperatorReply> ResumeAsync(OperatorHub hub, ResumeHospital request, CancellationToken cancel) =>
        ChangeHospitalAsync(hub, new SchedulerProtocol.Suspend(request.Name, null),
            changed: $"'{request.Name}' is resumed. The next round can invite it.",
            unchanged: $"'{request.Name}' is not suspended. Nothing was changed.", cancel);

    public static Task<OperatorReply> ShowClusterAsync(OperatorHub hub, ShowCluster request, CancellationToken cancel)
    {
        var nodes = hub.Nodes();
        var documents = nodes.Select(node =>
            new NodeListing.Node(node.Address, node.Roles, node.Status, node.IsLeader, node.Version));
        var rows = nodes.Select(node => (string[])
            [node.Address, string.Join(", ", node.Roles), node.Status, node.Version, node.IsLeader ? "leads" : ""]);
        var text = TerminalTable.Of(["NODE", "ROLES", "STATUS", "VERSION", ""], rows);
        if (!nodes.Any(node => node.IsLeader))
            text += "\nThis node sees no leader. A majority of the seed nodes must run, and reach each other.";
        return Task.FromResult(new OperatorReply(new NodeListing([.. documents]), text));
    }

    private static HospitalStatus Describe(HospitalView one) =>
        new($"{one.Hospital}", one.IsAttached, one.Suspended, one.LastHeard, one.Version);

    private static string State(HospitalView one)
    {
        if (one.Suspended is not null)
            return "suspended";
        return one.IsAttached ? "attached" : "away";
    }
}
