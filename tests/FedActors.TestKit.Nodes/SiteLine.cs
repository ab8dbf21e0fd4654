using System.Security.Cryptography;
using FedActors.Hospital.Connection;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.TestKit;

/// <summary>A hospital's session with its hub, without the hospital.</summary>
public sealed class SiteLine : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly HubClient _hub;
    private readonly ECDsa _tlsKey;
    private readonly SigningKey _key;
    private readonly SessionEndpoint _end;
    private readonly HospitalId _hospital;

    private SiteLine(HubClient hub, ECDsa tlsKey, SigningKey key, SessionEndpoint end, HospitalId hospital) =>
        (_hub, _tlsKey, _key, _end, _hospital) = (hub, tlsKey, key, end, hospital);

    /// <summary>Every sent message, as an eavesdropper would record it.</summary>
    public List<SessionProtocol.Envelope> Sent { get; } = [];

    public static async Task<SiteLine> Attach(Office office, string site)
    {
        var identity = office.Open(site);
        var me = new HospitalId(site);
        var (tlsKey, key) =
            (PrivateFile.Read(office.KeyOf(site)), SigningKey.Wrap(PrivateFile.Read(office.KeyOf(site))));
        var hub = new HubClient(identity, [identity.HubAddress], new ProxyOptions(null, "", ""), TimeProvider.System);
        var nonce = Digest.Of(Guid.NewGuid().ToByteArray());
        var challenge =
            (SessionProtocol.Challenge)await hub.AskAsync(new SessionProtocol.SessionHello(me, nonce), Timeout,
            default);
        var session = SessionProtocol.ComputeSessionId(me, nonce, challenge.HubNonce);
        var end = new SessionEndpoint(session, me, isHospital: true, key, identity.Roster.Coordinator, 1 << 20);
        var line = new SiteLine(hub, tlsKey, key, end, me);
        var attach = new SessionProtocol.Attach(nonce);
        await line.Say(WireSerializer.ManifestOf(attach), WireSerializer.Write(attach));
        return line;
    }

    /// <summary>Returns when the hub has answered within this session: the hub did not restart, and did not forget the
    /// hospital.</summary>
    public async Task ProveAlive(string afterWhat)
    {
        var wanted = new SessionProtocol.MailRequested(_hospital, _end.Session, _end.LastReceived, TimeSpan.Zero);
        var answer = await _hub.AskAsync(
            wanted with { Signature = _key.Sign(wanted.ComputeHash()) }, Timeout, CancellationToken.None);
        Assert.That(answer, Is.InstanceOf<SessionProtocol.Mail>(), $"after {afterWhat}");
    }

    /// <summary>Signs and sends these bytes, whatever they are.</summary>
    public async Task Say(string manifest, byte[] bytes)
    {
        var pieces = _end.Seal(0, manifest, bytes);
        Sent.AddRange(pieces);
        await _hub.AskAsync(new SessionProtocol.Posted(_hospital, [.. pieces]), Timeout, CancellationToken.None);
    }

    public ValueTask DisposeAsync()
    {
        _hub.Dispose();
        _tlsKey.Dispose();
        _key.Dispose();
        return ValueTask.CompletedTask;
    }
}
