using System.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using static FedActors.Infrastructure.Transport.SessionProtocol;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// One end of a session. It splits outgoing messages into numbered, signed pieces, and verifies and reassembles
/// incoming ones, dropping any piece that the other end did not sign.
/// </summary>
/// <param name="isHospital">Whether this end started the session, as a hospital does.</param>
/// <param name="cap">The size limit in bytes for a message from the other end.</param>
public sealed class SessionEndpoint(
    Digest session, HospitalId hospital, bool isHospital, SigningKey key, SigningPublicKey peer, int cap)
{
    private ArrayBufferWriter<byte> _reassemblyBuffer = new();
    private int _nextPart;

    public Digest Session => session;

    /// <summary>Number of the last piece that was sent.</summary>
    public long LastSent { get; private set; }

    /// <summary>Number of the last piece that was received.</summary>
    public long LastReceived { get; private set; }

    /// <summary>The message in signed pieces, to be sent in this order.</summary>
    /// <param name="message">The pieces use this array. Do not change it afterwards.</param>
    public IReadOnlyList<Envelope> Seal(long conversation, string manifest, byte[] message)
    {
        var parts = Math.Max(1, (message.Length + MaxChunkBytes - 1) / MaxChunkBytes);
        var pieces = new Envelope[parts];
        for (var part = 0; part < parts; part++)
        {
            var from = part * MaxChunkBytes;
            var bytes = ByteString.Wrap(message.AsMemory(from, Math.Min(MaxChunkBytes, message.Length - from)));
            var piece = new Envelope(
                session, hospital, isHospital, ++LastSent, conversation, manifest, part, parts, bytes);
            pieces[part] = piece with { Signature = key.Sign(piece.ComputeHash()) };
        }
        return pieces;
    }

    /// <summary>Checks a received piece and adds it to the current message.</summary>
    public SessionStep Open(Envelope piece)
    {
        if (piece.Session != session || piece.Hospital != hospital || piece.IsUp == isHospital)
            return new SessionStep.SessionRefused("It belongs to another session.");
        if (!peer.Verify(piece.ComputeHash(), piece.Signature))
            return new SessionStep.SessionRefused("The other end did not sign it.");
        if (piece.Number <= LastReceived)
            return new SessionStep.NoMessage();
        if (piece.Number != LastReceived + 1)
            return new SessionStep.SessionBroken($"Pieces {LastReceived + 1} to {piece.Number - 1} did not arrive.");
        LastReceived = piece.Number;
        if (piece.Part != _nextPart || piece.Part >= piece.Parts || piece.Bytes.Length > MaxChunkBytes)
            return new SessionStep.SessionBroken($"Expected piece {_nextPart}, but got {piece.Part} of {piece.Parts}.");
        if (_reassemblyBuffer.WrittenCount + piece.Bytes.Length > cap)
            return new SessionStep.SessionBroken($"The message is longer than {cap} bytes.");
        if (piece.Parts == 1)
            return new SessionStep.Complete(piece.Conversation, piece.Manifest, piece.Bytes.Span.ToArray());
        _reassemblyBuffer.Write(piece.Bytes.Span);
        if (++_nextPart < piece.Parts)
            return new SessionStep.NoMessage();
        var bytes = _reassemblyBuffer.WrittenSpan.ToArray();
        _reassemblyBuffer = new();
        _nextPart = 0;
        return new SessionStep.Complete(piece.Conversation, piece.Manifest, bytes);
    }
}

/// <summary>The outcome of receiving one piece of a session message.</summary>
public abstract record SessionStep
{
    private SessionStep() { }

    /// <summary>The piece completes a message.</summary>
    public sealed record Complete(long Conversation, string Manifest, byte[] Bytes) : SessionStep;

    /// <summary>The piece is a duplicate, or its message needs more pieces.</summary>
    public sealed record NoMessage : SessionStep;

    /// <summary>The piece is not from the other end of this session. It is dropped and changes nothing.</summary>
    public sealed record SessionRefused(string Reason) : SessionStep;

    /// <summary>The other end sent a piece out of order, or too many bytes. A new session is needed.</summary>
    public sealed record SessionBroken(string Reason) : SessionStep;
}
