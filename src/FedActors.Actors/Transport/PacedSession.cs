using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using FedActors.Core.Identity;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Transport;

/// <summary>
/// One end of a line between two nodes of a hub. What is said goes out in pieces, a window of them at a time: a long
/// vector must not delay the cluster's heartbeats, which go the same way.
/// </summary>
internal sealed class PacedSession(SessionEndpoint end, IActorRef peer, IActorRef self)
{
    private const int WindowPieces = 32;
    private const int PulseEvery = 8;

    private readonly Queue<SessionProtocol.Envelope> _due = new();
    private long _heardThere;
    private long _pulsed;

    public void Say(long conversation, IWireMessage message)
    {
        var (manifest, bytes) = message is SupervisionProtocol.IControlMessage control
            ? (ControlSerializer.Manifest, ControlSerializer.Write(control))
            : (WireSerializer.ManifestOf(message), WireSerializer.Write(message));
        foreach (var piece in end.Seal(conversation, manifest, bytes))
            _due.Enqueue(piece);
        Flow();
    }

    public SessionStep Open(SessionProtocol.Envelope piece)
    {
        var step = end.Open(piece);
        if (end.Heard - _pulsed >= PulseEvery)
            Pulse();
        return step;
    }

    /// <summary>Reads what the other node said.</summary>
    /// <param name="reason">Why it cannot be read.</param>
    public static bool TryRead(
        SessionStep.Whole whole, [NotNullWhen(true)] out IWireMessage? message, [NotNullWhen(false)] out string? reason) =>
        whole.Manifest == ControlSerializer.Manifest
            ? ControlSerializer.TryRead(whole.Bytes, out message, out reason)
            : WireSerializer.TryRead(whole, out message, out reason);

    /// <summary>Says how much has come, in clear: who forges it can but hurry the other end.</summary>
    public void Pulse()
    {
        _pulsed = end.Heard;
        peer.Tell(new SessionProtocol.Pulse(end.Heard), self);
    }

    public void Heard(SessionProtocol.Pulse pulse)
    {
        _heardThere = Math.Max(_heardThere, pulse.Heard);
        Flow();
    }

    private void Flow()
    {
        while (_due.TryPeek(out var next) && next.Number <= _heardThere + WindowPieces)
            peer.Tell(_due.Dequeue(), self);
    }
}
