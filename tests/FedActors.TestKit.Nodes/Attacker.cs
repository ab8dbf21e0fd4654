using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport.DotNetty;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;

namespace FedActors.TestKit;

/// <summary>
/// An attacker who has a site's identity folder. The hub admits its actor system, which uses Akka's default serializers
/// and sends frames of any length.
/// </summary>
public sealed class Attacker : IAsyncDisposable
{
    private readonly ECDsa _key;
    private readonly TaskCompletionSource _cut = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="node">The hub's address in its cluster.</param>
    public Attacker(MemberIdentity identity, HostPort node)
    {
        _key = PrivateFile.Read(identity.Folder.KeyFile);
        Hub = $"akka.ssl.tcp://{HubCluster.Name}@{node}";
        var config = ConfigurationFactory.ParseString("""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              loggers = []
              coordinated-shutdown.exit-clr = off
              actor {
                provider = remote
                serializers.wire = "FedActors.Infrastructure.Transport.WireSerializer, FedActors.Infrastructure"
                serialization-bindings { "FedActors.Protocol.Identity.IWireMessage, FedActors.Protocol" = wire }
              }
              remote {
                retry-gate-closed-for = 100ms
                flush-wait-on-shutdown = 0s
                dot-netty.tcp {
                  enable-ssl = on
                  hostname = "127.0.0.1"
                  port = 0
                  maximum-frame-size = 4000000b
                  send-buffer-size = 8000000b
                  receive-buffer-size = 8000000b
                }
              }
            }
            """);
        var tls = new DotNettySslSetup(identity.Certificate.CopyWithPrivateKey(_key), suppressValidation: true);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), tls);
        System = ActorSystem.Create(HubCluster.Name, setup);
        System.EventStream.Subscribe(System.ActorOf(Props.Create<Watch>(_cut)), typeof(DisassociatedEvent));
    }

    public ActorSystem System { get; }

    public string Hub { get; }

    public IActorRef Gateway => At("/user/" + HubCluster.GatewayName);

    /// <summary>Returns a reference to this path at the hub. It sends no lookup that the hub could refuse.</summary>
    public IActorRef At(string path) => ((ExtendedActorSystem)System).Provider.ResolveActorRef(Hub + path);

    /// <summary>Completes when the hub has closed one of this attacker's connections.</summary>
    public Task Cut => _cut.Task;

    /// <summary>
    /// Waits until the hub has read all earlier messages, or has closed the connection and accepted a new one.
    /// </summary>
    public async Task WhenRead(HospitalId member)
    {
        while (!System.WhenTerminated.IsCompleted)
        {
            try
            {
                await Gateway.Ask<SessionProtocol.Challenge>(
                    new SessionProtocol.SessionHello(member, default), TimeSpan.FromMilliseconds(300));
                return;
            }
            catch (AskTimeoutException)
            {
                // The connection was closed and is briefly gated, so retry. The test detects a gateway that stays
                // silent.
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await System.Terminate();
        _key.Dispose();
    }

    private sealed class Watch : ReceiveActor
    {
        public Watch(TaskCompletionSource cut) => Receive<DisassociatedEvent>(_ => cut.TrySetResult());
    }
}
