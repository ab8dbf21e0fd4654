using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// The readiness messages between a hub node and the monitor on any cluster node. The answers are unsigned, and are
/// used only to inform operators and the choice of a leader.
/// <code>
///   hub node                               monitor
///      │ ── ReadinessRequested ─────────────▶ │
///      │ ◀──────────────── ReadinessReport ── │
/// </code>
/// </summary>
public static class NodeProtocol
{
    /// <summary>Hub node → monitor.</summary>
    public sealed record ReadinessRequested : IWireMessage;

    /// <summary>Monitor → hub node. A leader also sends it unasked, to say why it leaves the cluster.</summary>
    /// <param name="Faults">Why the node cannot do its work; empty if it is ready.</param>
    public sealed record ReadinessReport(ImmutableArray<Fault> Faults) : IWireMessage;
}
