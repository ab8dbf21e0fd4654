using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using FedActors.Hub.SecureAggregators;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Cluster;

/// <summary>
/// One end of a session between two hub nodes. It sends messages in pieces and limits how many are unacknowledged, so
/// that a long vector cannot delay the cluster heartbeats on the same connection.
/// </summary>
internal sealed class FlowControlledSession(SessionEndpoint end, IActorRef peer, IActorRef self)
{
    private const int WindowSize = 32;
    private const int AckInterval = 8;

    private readonly Queue<SessionProtocol.Envelope> _due = new();
    private long _peerAcknowledged;
    private long _lastAckSent;

    public void Send(IWireMessage message)
    {
        foreach (var piece in Seal(conversation: 0, message))
            _due.Enqueue(piece);
        SendWithinWindow();
    }

    public SessionStep Open(SessionProtocol.Envelope piece)
    {
        var step = end.Open(piece);
        if (end.LastReceived - _lastAckSent >= AckInterval)
            SendHeartbeat();
        return step;
    }

    /// <summary>Reads a message from the other node.</summary>
    /// <param name="reason">Why it cannot be read.</param>
    public static bool TryRead(
        SessionStep.Complete whole, [NotNullWhen(true)] out IWireMessage? message,
        [NotNullWhen(false)] out string? reason)
    {
        if (whole.Manifest == ControlSerializer.Manifest)
            return ControlSerializer.TryRead(whole.Bytes, out message, out reason);
        var schema = ClusterSchema.Records.Find(whole.Manifest) is null ? WireSchema.Records : ClusterSchema.Records;
        return WireSerializer.TryRead(schema, whole.Manifest, whole.Bytes, out message, out reason);
    }

    /// <summary>Confirms the received pieces. Not signed: a forged pulse can only speed up the sender.</summary>
    public void SendHeartbeat()
    {
        _lastAckSent = end.LastReceived;
        peer.Tell(new SessionProtocol.Heartbeat(end.LastReceived), self);
    }

    public void OnHeartbeat(SessionProtocol.Heartbeat heartbeat)
    {
        _peerAcknowledged = Math.Max(_peerAcknowledged, heartbeat.Heard);
        SendWithinWindow();
    }

    private IReadOnlyList<SessionProtocol.Envelope> Seal(long conversation, IWireMessage message)
    {
        if (message is AggregationProtocol.IControlMessage control)
            return end.Seal(conversation, ControlSerializer.Manifest, ControlSerializer.Write(control));
        if (message is not AggregationProtocol.IAggregationMessage)
            return WireSerializer.Seal(end, conversation, message);
        var (manifest, codec) = ClusterSchema.Records.Of(message);
        return end.Seal(conversation, manifest, codec.ToBytes(message));
    }

    private void SendWithinWindow()
    {
        while (_due.TryPeek(out var next) && next.Number <= _peerAcknowledged + WindowSize)
            peer.Tell(_due.Dequeue(), self);
    }
}
