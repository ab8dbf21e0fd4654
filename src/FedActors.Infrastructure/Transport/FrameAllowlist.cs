using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Akka.Actor;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Identity;
using Google.Protobuf;
using ByteString = Google.Protobuf.ByteString;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// The single allowlist for frames between cluster nodes, specifying who may send which message to which actor. It must
/// be checked before Akka reads a frame, because Akka resolves a manifest to a .NET type before any serializer can
/// reject it, and its <c>untrusted-mode</c> lets <c>Kill</c> and most system messages through.
/// </summary>
/// <remarks>The field numbers come from Akka.NET's <c>WireFormats.proto</c>, <c>ContainerFormats.proto</c> and
/// <c>ClusterMessages.proto</c>. Gossip is unsigned, so only its size can be checked, and not its truth.</remarks>
internal static partial class FrameAllowlist
{
    private const int ClusterSerializer = 5, SelectionSerializer = 6, SingletonSerializer = 14;
    private const int AssociateCommand = 1, LastCommand = 5, ChildNameSelection = 2;

    private const string Daemon = "/system/cluster/core/daemon";
    private const string HeartbeatReceiver = "/system/cluster/heartbeatReceiver";
    private const string Singleton = $"/user/{HubCluster.SingletonName}";
    private const string Monitor = $"/user/{HubCluster.MonitorName}";
    private const string Anonymous = @"[\w$+~]+";
    private const string JoinManifest = "Akka.Cluster.InternalClusterAction+Join, Akka.Cluster";
    private const int MaxGossipEntryBytes = 320;

    // The lists in a gossip: addresses, roles, hashes, members and versions.
    private static readonly ImmutableArray<int> GossipLists = [1, 2, 3, 4, 8];
    private static readonly ImmutableArray<string> SelectableActors = [Daemon, HeartbeatReceiver, Singleton];

    private static readonly ImmutableArray<Rule> Rules =
    [
        // Joining and leaving.
        new(From: null, To: Role.Hub, Daemon, ClusterSerializer, [NameAction("InitJoin")]),
        new(From: Role.Hub, To: null, $@"{Daemon}/(join|first)SeedNodeProcess-\d+", ClusterSerializer,
            [NameAction("InitJoinAck"), NameAction("InitJoinNack")]),
        new(From: null, To: Role.Hub, Daemon, ClusterSerializer, [JoinManifest]) { SenderField = [1, 1] },
        new(From: Role.Hub, To: null, Daemon, ClusterSerializer, [NameAction("Welcome")]) { GossipField = 2 },
        new(From: null, To: null, Daemon, ClusterSerializer, [NameAction("ExitingConfirmed")]) { SenderField = [1] },

        // Gossip and failure detection.
        new(From: null, To: null, Daemon, ClusterSerializer, ["Akka.Cluster.GossipEnvelope, Akka.Cluster"])
        {
            SenderField = [1, 1],
            GossipField = 3,
        },
        new(From: null, To: null, Daemon, ClusterSerializer, ["Akka.Cluster.GossipStatus, Akka.Cluster"])
        {
            SenderField = [1, 1],
        },
        new(From: null, To: null, HeartbeatReceiver, ClusterSerializer, ["HB"]) { SenderField = [1] },
        new(From: null, To: null, $"{Daemon}/heartbeatSender", ClusterSerializer, ["HBR"]) { SenderField = [1, 1] },

        // The four messages of the leader's handover.
        new(From: Role.Hub, To: Role.Hub, Singleton, SingletonSerializer, ["A", "B", "C", "D"]),

        // A hospital's questions, the hub's answers, and the sessions of aggregators. All our other messages travel
        // inside signed envelopes.
        new(From: Role.Hospital, To: Role.Hub, $"/user/{HubCluster.GatewayName}", WireSerializer.Id,
            ["hello/1", "posted/1", "mail-wanted/1"]),
        new(From: Role.Hub, To: Role.Hospital, $"/temp/{Anonymous}", WireSerializer.Id,
            ["challenge/1", "version-refused/1", "heard/1", "mail/1", "broken/1", "not-leading/1"]),
        new(From: Role.Hub, To: Role.Hub, "/user/.+", WireSerializer.Id,
            ["hello/1", "challenge/1", "envelope/1", "pulse/1"]),

        // Whether a node is ready.
        new(From: Role.Hub, To: null, Monitor, WireSerializer.Id, ["readiness-wanted/1"]),
        new(From: null, To: Role.Hub, $"{Monitor}/{Anonymous}", WireSerializer.Id, ["readiness/1"]),
        new(From: Role.Hub, To: Role.Hub, Monitor, WireSerializer.Id, ["readiness/1"]),
    ];

    /// <summary>The address that a peer claims in its handshake; null if the frame is not a valid handshake.</summary>
    public static Address? ReadOrigin(ByteString frame)
    {
        try
        {
            var control = new ProtobufFields(frame).ReadMessage(2);
            if (control.ReadVarint(1) != AssociateCommand)
                return null;
            return ReadAddress(control.ReadMessage(2).ReadMessage(1), ClusterTransport.Scheme);
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Why a frame must not pass from one node to the other; null if it may. The reason never quotes the
    /// frame, so it is safe to log.</summary>
    public static string? FindRefusal(ByteString frame, ClusterNode from, ClusterNode to)
    {
        try
        {
            var fields = new ProtobufFields(frame);
            if (!fields.Contains(2))
                return CheckEnvelope(fields.ReadMessage(1), from, to);
            return fields.ReadMessage(2).ReadVarint(1) switch
            {
                0 or > LastCommand => "its command is unknown",
                AssociateCommand when ReadOrigin(frame) != from.Address => "its handshake claims another address",
                _ => fields.Contains(1) ? "it holds both a command and a message" : null,
            };
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidDataException)
        {
            return "it is malformed";
        }
    }

    /// <summary>The work that an allowed frame causes, in units of one short message. Akka's own messages weigh more,
    /// because gossip is slow to read, and a short question can draw a long answer.</summary>
    public static int EstimateCost(ByteString frame)
    {
        var payload = new ProtobufFields(frame).ReadMessage(1).ReadMessage(2).ReadMessage(2);
        return payload.ReadVarint(2) == WireSerializer.Id ? 1 + frame.Length / 1000 : 10 + frame.Length / 100;
    }

    private static string? CheckEnvelope(ProtobufFields container, ClusterNode from, ClusterNode to)
    {
        // Akka sends a bare acknowledgement when a connection replaces an earlier one.
        if (!container.Contains(2))
            return null;
        var envelope = container.ReadMessage(2);
        // Only system messages are numbered, and Akka would buffer them without a limit.
        if (envelope.ReadFixed64(5) != ulong.MaxValue)
            return "it belongs to a system message";
        if (envelope.Contains(4) && ReadPath(envelope.ReadMessage(4), from) is null)
            return "its sender is on another node";
        if (ReadPath(envelope.ReadMessage(1), to) is not { } recipient)
            return "its recipient is on another node";

        var payload = envelope.ReadMessage(2);
        if (payload.ReadVarint(2) != SelectionSerializer)
            return CheckMessage(payload, recipient, from, to);
        var selection = payload.ReadMessage(1);
        var selected = ReadSelectedPath(selection);
        if (recipient != "/" || payload.Contains(3) || !SelectableActors.Contains(selected))
            return "its actor selection is not allowed";
        return CheckMessage(selection.ReadMessage(1), selected, from, to);
    }

    private static string? CheckMessage(ProtobufFields payload, string recipient, ClusterNode from, ClusterNode to)
    {
        var serializer = payload.ReadVarint(2);
        var manifest = payload.ReadText(3);
        var rule = Rules.FirstOrDefault(rule => rule.Allows(from.Role, to.Role, recipient, serializer, manifest));
        if (rule is null)
            return "its message is not allowed for this sender and recipient";
        if (serializer == WireSerializer.Id)
            return CheckSessionMessage(manifest, payload.ReadBytes(1), from.Role == Role.Hospital ? from : to);

        var message = payload.ReadMessage(1);
        var sender = rule.SenderField.Aggregate(message, (parent, field) => parent.ReadMessage(field));
        if (!rule.SenderField.IsEmpty && ReadAddress(sender, from.Address.Protocol) != from.Address)
            return "it speaks for another node";
        if (rule.GossipField is { } gossip && HasLongEntry(message.ReadMessage(gossip)))
            return "its gossip has an entry that is too long";
        var isHospitalJoining = manifest == JoinManifest && from.Role == Role.Hospital;
        return isHospitalJoining && !HasOwnRoles(message, from) ? "it claims another node's role or name" : null;
    }

    private static bool HasOwnRoles(ProtobufFields join, ClusterNode hospital) =>
        join.ReadRepeated(2).Select(role => role.ToStringUtf8()).ToHashSet()
            .SetEquals([ClusterRole.Hospital, $"{HubCluster.NameRolePrefix}{hospital.Name}"]);

    // Entries refer to each other by index, so a long one would multiply the work of reading the others.
    private static bool HasLongEntry(ProtobufFields gossip) =>
        GossipLists.SelectMany(gossip.ReadRepeated).Any(entry => entry.Length > MaxGossipEntryBytes);

    // Works in both directions: a hospital neither asks in another's name nor receives another's mail.
    private static string? CheckSessionMessage(string manifest, ByteString bytes, ClusterNode party)
    {
        if (party.Role == Role.Hub)
            return null;
        if (!WireSerializer.TryRead(manifest, bytes.ToByteArray(), out var message, out _))
            return "its message cannot be read";
        IEnumerable<HospitalId> hospitals = message switch
        {
            SessionProtocol.ISessionQuestion question => [question.Hospital],
            SessionProtocol.Challenge challenge => [challenge.Hospital],
            SessionProtocol.Mail mail => mail.Messages.Select(envelope => envelope.Hospital),
            _ => [],
        };
        return hospitals.All(hospital => $"{hospital}" == party.Name) ? null : "it belongs to another hospital";
    }

    // Returns null unless the actor is on this node.
    private static string? ReadPath(ProtobufFields actor, ClusterNode node)
    {
        var match = ActorPathRegex().Match(actor.ReadText(1));
        return match.Groups["address"].Value == $"{node.Address}" ? match.Groups["path"].Value : null;
    }

    // Returns "" for a wildcard or a parent.
    private static string ReadSelectedPath(ProtobufFields selection)
    {
        var elements = selection.ReadRepeated(2).ConvertAll(bytes => new ProtobufFields(bytes));
        if (elements.Exists(element => element.ReadVarint(1) != ChildNameSelection))
            return "";
        return string.Concat(elements.Select(element => $"/{element.ReadText(2)}"));
    }

    private static Address? ReadAddress(ProtobufFields address, string protocol)
    {
        if (address.ReadText(1) != HubCluster.Name || address.ReadText(4) != protocol)
            return null;
        var node = HostPort.TryParse($"{address.ReadText(2)}:{address.ReadVarint(3)}");
        return node is null ? null : HubCluster.GetAddress(node);
    }

    private static string NameAction(string action) => $"Akka.Cluster.InternalClusterAction+{action}, Akka.Cluster";

    // For example, akka.ssl.tcp://fedactors@10.0.0.5:7074/user/hospitals#1234.
    [GeneratedRegex("""\A(?<address>[a-z.]+://[^/]+)(?<path>/[!$-~]{0,500})(#-?[0-9]{1,10})?\z""")]
    private static partial Regex ActorPathRegex();

    /// <param name="From">The role of the sending node; null for any.</param>
    /// <param name="To">The role of the receiving node; null for any.</param>
    /// <param name="Recipient">A regular expression for the whole path of the receiving actor.</param>
    private sealed record Rule(
        Role? From, Role? To, string Recipient, ulong Serializer, ImmutableArray<string> Manifests)
    {
        private readonly Regex _recipient = new($@"\A{Recipient}\z", RegexOptions.CultureInvariant);

        /// <summary>The field numbers that lead to the sender's address inside the message; empty if none is checked.
        /// </summary>
        public ImmutableArray<int> SenderField { get; init; } = [];

        /// <summary>The field that holds the cluster's state; null if there is none.</summary>
        public int? GossipField { get; init; }

        public bool Allows(Role from, Role to, string recipient, ulong serializer, string manifest) =>
            from == (From ?? from) && to == (To ?? to) && serializer == Serializer && Manifests.Contains(manifest)
            && _recipient.IsMatch(recipient);
    }
}
