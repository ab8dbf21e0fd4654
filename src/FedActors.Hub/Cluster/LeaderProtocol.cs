namespace FedActors.Hub.Cluster;

/// <summary>
/// The messages between a hub node and its leader actor. In a cluster, the singleton speaks for the node.
/// <code>
///   node                                  leader
///      │ ── Lead ────────────────────────────▶ │   claims the lead in the database, and runs the jobs
///      │ ── Resign ──────────────────────────▶ │
///      │ ◀────────────────────── Resigned ──── │   now another node may lead
/// </code>
/// </summary>
public static class LeaderProtocol
{
    /// <summary>Node → leader. This node leads from now on.</summary>
    public sealed record Lead;

    /// <summary>
    /// Node → leader. This node leads no longer. The answer is <see cref="Resigned"/>, once the node no longer claims,
    /// writes or answers.
    /// </summary>
    public sealed record Resign;

    /// <summary>Leader → node.</summary>
    public sealed record Resigned;

    /// <summary>Anyone → leader. The answer is <see cref="Leading"/>, as soon as this node leads.</summary>
    public sealed record WhenLeading;

    /// <summary>Leader → requester.</summary>
    public sealed record Leading(long Term);
}
