using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport.DotNetty;
using FedActors.Actors.Configuration;
using FedActors.Actors.Provisioning;
using FedActors.Actors.Storage;
using FedActors.Actors.Transport;
using FedActors.Core.Identity;

namespace FedActors.Actors.Tests.TestKit;

/// <summary>
/// What the holder of a site's kit and key can make of them: an actor system that the hub lets in, with Akka's own
/// serializers and frames of any length.
/// </summary>
public sealed class Attacker : IAsyncDisposable
{
    private readonly ECDsa _key;
    private readonly TaskCompletionSource _cut = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="node">The hub's address in its cluster.</param>
    public Attacker(Kit kit, string keyFile, HostPort node)
    {
        _key = PrivateFile.Read(keyFile);
        Hub = $"akka.ssl.tcp://{HubCluster.Name}@{node}";
        var config = ConfigurationFactory.ParseString("""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              loggers = []
              coordinated-shutdown.exit-clr = off
              actor {
                provider = remote
                serializers.wire = "FedActors.Actors.Transport.WireSerializer, FedActors.Actors"
                serialization-bindings { "FedActors.Core.Identity.IWireMessage, FedActors.Core" = wire }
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
        var tls = new DotNettySslSetup(kit.Certificate.CopyWithPrivateKey(_key), suppressValidation: true);
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), tls);
        System = ActorSystem.Create("attacker", setup);
        System.EventStream.Subscribe(System.ActorOf(Props.Create<Watch>(_cut)), typeof(DisassociatedEvent));
    }

    public ActorSystem System { get; }

    public string Hub { get; }

    public IActorRef Gateway => At("/user/" + HubCluster.GatewayName);

    /// <summary>
    /// Whatever is at this path of the hub: no question is asked, so that none can be refused.
    /// </summary>
    public IActorRef At(string path) => ((ExtendedActorSystem)System).Provider.ResolveActorRef(Hub + path);

    /// <summary>Ends when the hub has cut a connection of this attacker.</summary>
    public Task Cut => _cut.Task;

    /// <summary>Returns when the hub has read everything sent before, or has cut the connection and taken
    /// another.</summary>
    public async Task WhenRead(HospitalId member)
    {
        while (!System.WhenTerminated.IsCompleted)
        {
            try
            {
                await Gateway.Ask<SessionProtocol.Challenge>(
                    new SessionProtocol.Hello(member, default), TimeSpan.FromMilliseconds(300));
                return;
            }
            catch (AskTimeoutException)
            {
                // Cut, and gated for a moment. A gateway that never answers again is for the test to find.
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
