using FedActors.Infrastructure.Api;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Infrastructure.Commands;

/// <summary>Formats the status of hospitals and hub nodes for display.</summary>
internal static class ConnectionText
{
    public static string Format(HospitalListing listing, DateTimeOffset now)
    {
        var rows = listing.Hospitals.Select(string[] (status) =>
            [status.Name, FormatState(status), TimeText.Ago(status.LastHeard, now), status.Version]);
        return TerminalTable.Of(["HOSPITAL", "STATE", "LAST HEARD", "VERSION"], rows);
    }

    public static string Write(OperatorRequest request, HospitalChanged changed)
    {
        var outcome = (request, changed.New) switch
        {
            (SuspendHospital, true) => "suspended. No aggregation will invite it",
            (SuspendHospital, false) => "already suspended. Nothing was changed",
            (_, true) => "resumed. The next aggregation can invite it",
            (_, false) => "not suspended. Nothing was changed",
        };
        return $"'{changed.Hospital}' is {outcome}.";
    }

    public static IEnumerable<string> ListLines(HospitalStatus hospital, DateTimeOffset now)
    {
        yield return $"{hospital.Name}: {FormatState(hospital)}, last heard {TimeText.Ago(hospital.LastHeard, now)}";
        if (hospital.Suspended is { } why)
            yield return $"Suspended: {why}";
        if (hospital.Lost is null)
            yield break;
        yield return $"Job {hospital.Job}: included in {hospital.Included} of {hospital.Committed} aggregations";
        foreach (var (reason, count) in hospital.Lost)
            yield return $"Dropped {count} times: {reason}. {ExplanationText.DescribeReason(reason).What}";
    }

    public static IEnumerable<string> ListLines(NodeListing listing)
    {
        var rows = listing.Nodes.Select(string[] (node) =>
        [
            node.Name, node.Address, string.Join(", ", node.Roles), node.Leads ? $"{node.Status}, leader" : node.Status,
            node.Ready ? "yes" : "no", node.Version,
        ]);
        yield return TerminalTable.Of(["NAME", "ADDRESS", "ROLES", "STATUS", "READY", "VERSION"], rows);
        foreach (var node in listing.Nodes.Where(node => !node.Ready))
        {
            var place = node.Address.Length > 0 ? $" at {node.Address}" : "";
            yield return $"\n{node.Name}{place} is not ready. {node.Reason}";
        }
        if (!listing.Nodes.Any(node => node.Leads))
            yield return "This node sees no leader. A majority of the seed nodes must be running and able to reach "
                + "each other.";
    }

    private static string FormatState(HospitalStatus hospital)
    {
        if (hospital.Suspended is not null)
            return "suspended";
        return hospital.Attached ? "connected" : "offline";
    }
}
