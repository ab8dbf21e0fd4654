using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Randomness;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// The session messages between a hospital's HubConnection and the hub's hospital gateway, whose envelopes carry all
/// other messages between the two. The hospital initiates every exchange, as an HTTPS request or a message to the hub's
/// cluster, so the hub never connects to a hospital.
/// <code>
///   hub connection                           gateway
///      │ ── SessionHello ────────────────────▶ │
///      │ ◀───────────────────── Challenge ──── │   signed; both random numbers name the session
///      │ ◀───────────── or VersionRefused ──── │
///      │ ── Posted (first: Attach) ──────────▶ │   signed messages, numbered without a gap
///      │ ◀────────────────── Acknowledged ──── │
///      │ ── MailRequested ───────────────────▶ │   the hub waits until it has a message
///      │ ◀────────────────────────── Mail ──── │   signed messages, repeated until the next question confirms them
///      │ ◀──────── Broken or NotLeading ────── │   in reply to any question
/// </code>
/// TLS proves that a peer belongs to the federation, while the signature proves who sent a message, on any connection.
/// Hub nodes use the same envelopes between themselves, and acknowledge them with <see cref="Heartbeat"/>.
/// </summary>
public static class SessionProtocol
{
    /// <summary>The largest chunk in one <see cref="Envelope"/>, in bytes. Akka drops frames over 128,000 bytes, and
    /// arrays above 85,000 are slow to collect.</summary>
    public const int MaxChunkBytes = 80_000;

    /// <summary>A hospital asks this, and the hub answers it.</summary>
    public interface ISessionQuestion : IWireMessage
    {
        HospitalId Hospital { get; }
    }

    /// <summary>An answer of the hub that names its members file. A hospital fetches a newer file before it reads on.
    /// </summary>
    public abstract record WithMembers : IWireMessage
    {
        /// <summary>The file's version.</summary>
        public int MembersVersion { get; init; }
    }

    /// <summary>Hospital → hub. Starts a session. Not signed, because the answer gives the sender nothing.</summary>
    /// <param name="Nonce">Random, new for each session.</param>
    public sealed record SessionHello(HospitalId Hospital, Digest Nonce) : ISessionQuestion
    {
        /// <summary>The version of the hospital's software.</summary>
        public string Version { get; init; } = "";

        /// <summary>The sender's <see cref="ProtocolVersion"/>. Null if the sender names none.</summary>
        public int? Protocol { get; init; } = ProtocolVersion.Current;
    }

    /// <summary>Hub → hospital. The answer to a <see cref="SessionHello"/> with another protocol version.</summary>
    /// <param name="Protocol">The hub's <see cref="ProtocolVersion"/>.</param>
    public sealed record VersionRefused(int Protocol) : IWireMessage;

    /// <summary>Hospital → hub. Messages, in the order of their numbers.</summary>
    public sealed record Posted(HospitalId Hospital, ImmutableArray<Envelope> Messages) : ISessionQuestion;

    /// <summary>Hub → hospital. All messages up to this number have arrived.</summary>
    public sealed record Acknowledged(long Number) : IWireMessage;

    /// <summary>
    /// Hospital → hub. All messages up to <paramref name="Heard"/> have arrived. The hub sends the next ones, and waits
    /// for them if there are none.
    /// </summary>
    /// <param name="Wait">How long the hub waits at most. The hub may choose a shorter time.</param>
    public sealed record MailRequested(HospitalId Hospital, Digest Session, long Heard, TimeSpan Wait)
        : ISessionQuestion
    {
        /// <summary>The hospital's software. A hub that starts again hears no <see cref="SessionHello"/>.</summary>
        public string Version { get; init; } = "";

        /// <summary>The hospital's signature of <see cref="ComputeHash"/>.</summary>
        public Signature Signature { get; init; }

        public Digest ComputeHash() =>
            new CanonicalWriter("FA/mail/v1").Hospital(Hospital).Digest(Session).Int64(Heard).ToDigest();
    }

    /// <summary>Hub → hospital. The next messages; empty if there are none yet.</summary>
    public sealed record Mail(ImmutableArray<Envelope> Messages) : WithMembers;

    /// <summary>Hub → hospital. This node does not lead the hub.</summary>
    public sealed record NotLeading : IWireMessage;

    /// <summary>Hub → hospital. The hub's nonce. Both nonces together identify the session.</summary>
    /// <param name="HubNonce">Random, new for each start of the hub.</param>
    /// <param name="Term">Grows with each change of the hub's leader. A replaced leader has a lower term.</param>
    public sealed record Challenge(HospitalId Hospital, Digest Nonce, Digest HubNonce, long Term) : WithMembers
    {
        /// <summary>The hub's signature of <see cref="ComputeHash"/>.</summary>
        public Signature Signature { get; init; }

        /// <summary>
        /// The hub's time. Sites compare their clocks with it. It is not signed, because a false time can only
        /// stop the session or delay a deletion.
        /// </summary>
        public DateTimeOffset? At { get; init; }

        /// <summary>The version of the hub's software.</summary>
        public string Version { get; init; } = "";

        /// <summary>The sender's <see cref="ProtocolVersion"/>. Null if the sender names none.</summary>
        public int? Protocol { get; init; } = ProtocolVersion.Current;

        public Digest ComputeHash() =>
            new CanonicalWriter("FA/challenge/v2").Hospital(Hospital).Digest(Nonce).Digest(HubNonce).Int64(
                Term).ToDigest();
    }

    /// <summary>Both ways. One chunk of one message.</summary>
    /// <param name="Number">Counts the chunks in each direction, from 1 and without gaps.</param>
    /// <param name="Conversation">Identifies the sender or receiver at the hub; 0 for the session itself.</param>
    /// <param name="Manifest">Names the message's kind.</param>
    /// <param name="Part">The index of this chunk in its message, from 0.</param>
    /// <param name="Parts">The number of chunks in the message.</param>
    /// <param name="Bytes">At most <see cref="MaxChunkBytes"/>.</param>
    public sealed record Envelope(
        Digest Session, HospitalId Hospital, bool IsUp, long Number, long Conversation, string Manifest, int Part,
        int Parts, ByteString Bytes) : IWireMessage
    {
        /// <summary>The sender's signature of <see cref="ComputeHash"/>.</summary>
        public Signature Signature { get; init; }

        public Digest ComputeHash() => new CanonicalWriter("FA/envelope/v1")
            .Digest(Session).Hospital(Hospital).Int32(IsUp ? 1 : 0).Int64(Number).Int64(Conversation).Text(Manifest)
            .Int32(Part).Int32(Parts)
            .Bytes(Bytes).ToDigest();
    }

    /// <summary>Hub → hospital. There is no such session: the hub restarted, or something
    /// was lost on the way.</summary>
    public sealed record Broken(Digest Session) : IWireMessage;

    /// <summary>Hub → hospital, within a conversation. Upload the <see cref="Payload"/> that your message has named.
    /// </summary>
    public sealed record FileRequested(Digest File) : IWireMessage;

    /// <summary>Hospital → hub. The first message of a session. Contains the hospital's nonce.</summary>
    public sealed record Attach(Digest Nonce) : IWireMessage;

    /// <summary>
    /// Between two nodes of a hub, every second. All messages up to <paramref name="Heard"/> have arrived.
    /// </summary>
    public sealed record Heartbeat(long Heard) : IWireMessage;

    public static Digest GenerateNonce(IRandomSource random)
    {
        Span<byte> nonce = stackalloc byte[Digest.Size];
        random.Fill(nonce);
        return new Digest(nonce);
    }

    /// <summary>The session that the two nonces name.</summary>
    public static Digest ComputeSessionId(HospitalId hospital, Digest nonce, Digest hubNonce) =>
        new CanonicalWriter("FA/line/v1").Hospital(hospital).Digest(nonce).Digest(hubNonce).ToDigest();
}
