using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Gateway;

/// <summary>
/// Accepts new sessions by answering a caller's hello with a challenge, and rejects a replay of a session's first
/// piece.
/// </summary>
/// <param name="key">Signs this node's messages.</param>
/// <param name="nonce">A random value that is new at each start.</param>
/// <param name="term">The leader's term; 0 if there is none.</param>
internal sealed class SessionAcceptor(SigningKey key, Digest nonce, long term)
{
    /// <summary>After so many sessions, a caller gets a new challenge. No old session fits the new challenge, so the
    /// caller's used nonces can be forgotten.</summary>
    public const int NonceLimit = 4096;

    private static readonly string AttachManifest = WireSerializer.ManifestOf(new SessionProtocol.Attach(default));

    private readonly Dictionary<HospitalId, HashSet<Digest>> _used = [];
    private readonly Dictionary<HospitalId, Digest> _renewed = [];

    public long Term => term;

    public SessionProtocol.Challenge Answer(SessionProtocol.SessionHello hello)
    {
        var challenge = new SessionProtocol.Challenge(hello.Hospital, hello.Nonce, NonceFor(hello.Hospital), term);
        return challenge with { Signature = key.Sign(challenge.ComputeHash()) };
    }

    /// <summary>
    /// Begins a session if the piece holds the session's unused nonce, signed by the caller. Otherwise returns null.
    /// </summary>
    /// <param name="peer">The caller's key.</param>
    /// <param name="cap">The size limit in bytes for a message from the caller.</param>
    public SessionEndpoint? Begin(SessionProtocol.Envelope piece, SigningPublicKey peer, int cap)
    {
        if (piece.Manifest != AttachManifest || piece.Parts != 1)
            return null;
        var end = new SessionEndpoint(piece.Session, piece.Hospital, isHospital: false, key, peer, cap);
        if (!_used.TryGetValue(piece.Hospital, out var used))
            _used[piece.Hospital] = used = [];
        if (!WireSerializer.TryRead(piece.Manifest, piece.Bytes.Span.ToArray(), out var message, out _)
            || message is not SessionProtocol.Attach attach
            || SessionProtocol.ComputeSessionId(piece.Hospital, attach.Nonce, NonceFor(piece.Hospital)) != piece.Session
            || used.Contains(attach.Nonce) || end.Open(piece) is not SessionStep.Complete)
            return null;
        used.Add(attach.Nonce);
        if (used.Count == NonceLimit)
        {
            _renewed[piece.Hospital] = Digest.Of(NonceFor(piece.Hospital).ToBytes());
            used.Clear();
        }
        return end;
    }

    private Digest NonceFor(HospitalId caller) => _renewed.GetValueOrDefault(caller, nonce);
}
