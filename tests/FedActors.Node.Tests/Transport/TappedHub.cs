using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using FedActors.Hub.Gateway;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Hosting;
using FedActors.Node.Roles;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Simulation.Rehearsals;
using Microsoft.Extensions.DependencyInjection;
using Envelope = FedActors.Infrastructure.Transport.SessionProtocol.Envelope;
using static FedActors.Infrastructure.Transport.SessionProtocol;

namespace FedActors.Node.Tests.Transport;

/// <summary>A second port of a real hub, with the hub's key. It sees all that the hospitals exchange with the hub,
/// after TLS, and can change the hub's offers.</summary>
internal sealed class TappedHub : IAsyncDisposable
{
    private readonly MemberIdentity _identity;
    private readonly int _port = FreePorts.Reserve();
    private HubPort? _login;

    private TappedHub(MemberIdentity identity) => _identity = identity;

    /// <summary>The setting that sends a hospital to this port.</summary>
    public string Setting => $"hub = [\"127.0.0.1:{_port}\"]";

    /// <summary>Each request, in the order of arrival.</summary>
    public ConcurrentQueue<SessionProtocol.ISessionQuestion> Requests { get; } = new();

    /// <summary>Each piece of a message, in both directions.</summary>
    public ConcurrentQueue<Envelope> Pieces { get; } = new();

    public Func<RoundProtocol.Offered, RoundProtocol.Offered> Change { get; set; } = same => same;

    /// <summary>Gets each request on its arrival. The hub's answer waits for the returned task.</summary>
    public Func<SessionProtocol.ISessionQuestion, Task> HoldAnswer { get; set; } = _ => Task.CompletedTask;

    public static async Task<TappedHub> OpenAsync(Office office, NodeHost hub)
    {
        var tap = new TappedHub(office.Open(LocalFederation.Hub));
        var gateway = await hub.System.ActorSelection("/user/hospitals").ResolveOne(TimeSpan.FromMinutes(1));
        var relay = hub.System.ActorOf(Props.Create<Relay>(tap, gateway));
        var files = hub.Services.GetRequiredService<HubRole>().Files!;
        tap._login = await HubPort.OpenAsync(
            IPAddress.Loopback, tap._port, tap._identity, relay, files, TimeProvider.System, hub.System.Log);
        return tap;
    }

    public static IWireMessage? Read(Envelope piece) =>
        piece.Parts == 1 ? WireSerializer.Read(piece.Manifest, piece.Bytes.Span.ToArray()) : null;

    public async ValueTask DisposeAsync()
    {
        await _login!.DisposeAsync();
        _identity.Dispose();
    }

    private async Task<object> AskAsync(IActorRef gateway, SessionProtocol.ISessionQuestion question)
    {
        Requests.Enqueue(question);
        foreach (var piece in (question as Posted)?.Messages ?? [])
            Pieces.Enqueue(piece);
        var hold = HoldAnswer(question);
        var answer = await gateway.Ask<object>(question, TimeSpan.FromMinutes(1));
        await hold;
        return answer is Mail mail ? mail with { Messages = [.. mail.Messages.Select(Pass)] } : answer;
    }

    private Envelope Pass(Envelope piece)
    {
        Pieces.Enqueue(piece);
        if (Read(piece) is not RoundProtocol.Offered offered)
            return piece;
        var changed = piece with { Bytes = new(WireSerializer.Write(Change(offered))) };
        return changed with { Signature = _identity.SiteKey.Sign(changed.ComputeHash()) };
    }

    private sealed class Relay : ReceiveActor
    {
        public Relay(TappedHub tap, IActorRef gateway) =>
            Receive<SessionProtocol.ISessionQuestion>(question => { tap.AskAsync(gateway, question).PipeTo(Sender); });
    }
}
