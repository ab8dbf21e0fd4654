using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Core.Faults;
using FedActors.Core.Hub;
using FedActors.Core.Rounds;
using static FedActors.Actors.Operations.Palette.OperatorRequest;

namespace FedActors.Actors.Operations.Palette;

// The commands about hospitals and the nodes of the hub.
public static partial class OperatorPalette
{
    private static async Task<OperatorReply> HospitalsAsync(
        OperatorHub hub, ListHospitals request, CancellationToken cancel)
    {
        var (hospitals, now) = ((await hub.CurrentViewAsync(cancel)).Hospitals, hub.Clock.GetUtcNow());
        return ListOf("hospitals", hospitals.Select(Document),
            TextTable.Of(["HOSPITAL", "STATE", "LAST HEARD", "VERSION"], hospitals.Select(one => (string[])
                [one.Hospital.ToString(), State(one), RoundReport.Ago(one.LastHeard, now), one.Version])));
    }

    private static async Task<OperatorReply> HospitalAsync(
        OperatorHub hub, ShowHospital request, CancellationToken cancel)
    {
        var view = await hub.CurrentViewAsync(cancel);
        var one = view.Hospitals.FirstOrDefault(known => known.Hospital.ToString() == request.Name)
            ?? throw new FaultException(new Fault(FaultNumber.UnknownHospital,
                $"There is no hospital named '{request.Name}'.",
                "", $"The hospitals are: {string.Join(", ", view.Hospitals.Select(known => known.Hospital))}."));
        var document = Document(one);
        var lines = new List<string>
        {
            $"{one.Hospital}: {State(one)}, last heard {RoundReport.Ago(one.LastHeard, hub.Clock.GetUtcNow())}",
        };
        if (one.Suspended is { } why)
            lines.Add($"Suspended: {why}");
        if (!view.Jobs.IsEmpty)
        {
            var job = await hub.JobAsync(request.Job, cancel);
            var records = await hub.RecordsAsync(job.Job.Name, cancel);
            var included = records.Committed.Count(record => record.Included.Contains(one.Hospital));
            var lost = records.Committed.SelectMany(record => record.Dropped)
                .Concat(records.Failures.SelectMany(failure => failure.Dropped))
                .Where(drop => drop.Hospital == one.Hospital)
                .GroupBy(drop => drop.Reason).OrderBy(reason => reason.Key).ToArray();
            document["job"] = job.Job.Name;
            document["included"] = included;
            document["lost"] = new JsonObject(
                lost.Select(reason => KeyValuePair.Create($"{reason.Key}", (JsonNode?)reason.Count())));
            var choice = await NameChoiceAsync(hub, request.Job, job, cancel);
            lines.Add($"{choice}Job {job.Job.Name}: included in {included} of {records.Committed.Length} committed rounds");
            lines.AddRange(lost.Select(reason => $"Dropped {reason.Count()} times: {reason.Key}. "
                + RoundWords.Of(reason.Key).What));
        }
        return new OperatorReply(document, string.Join('\n', lines));
    }

    private static JsonObject Document(Scheduling.HospitalView one) => new()
    {
        ["hospital"] = one.Hospital.ToString(),
        ["attached"] = one.IsAttached,
        ["suspended"] = one.Suspended,
        ["lastHeard"] = one.LastHeard?.ToString("O", CultureInfo.InvariantCulture),
        ["version"] = one.Version,
    };

    private static string State(Scheduling.HospitalView one) =>
        one.Suspended is not null ? "suspended" : one.IsAttached ? "attached" : "away";

    private static OperatorReply Cluster(OperatorHub hub)
    {
        var nodes = hub.Nodes();
        return ListOf("nodes",
            nodes.Select(node => new JsonObject
            {
                ["address"] = node.Address,
                ["roles"] = new JsonArray([.. node.Roles.Select(role => JsonValue.Create(role))]),
                ["status"] = node.Status,
                ["leads"] = node.IsLeader,
                ["version"] = node.Version,
            }),
            nodes.IsEmpty ? "This node has not joined the hub's other nodes yet. Its log shows why." :
            TextTable.Of(["NODE", "ROLES", "STATUS", "VERSION", ""], nodes.Select(node => (string[])
                [node.Address, string.Join(", ", node.Roles), node.Status, node.Version,
                    node.IsLeader ? "leads" : ""])));
    }
}
