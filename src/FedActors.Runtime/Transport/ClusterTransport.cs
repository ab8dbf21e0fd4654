using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;

namespace FedActors.Runtime.Transport;

/// <summary>
/// Akka's TCP transport, changed so that a failed TLS handshake ends only its connection. Akka's transport shuts down
/// its actor system if the handshake of an outgoing connection fails. So any program at the port of a former member
/// could stop the hub. This class gives Akka's transport a separate, empty actor system that ignores the shutdown.
/// </summary>
internal sealed class ClusterTransport : Akka.Remote.Transport.Transport
{
    // The class is internal. Akka creates it from this name too.
    private const string AkkasTransport = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";

    private const string EmptySystem = """
        akka {
          actor.provider = local
          loglevel = WARNING
          scheduler.tick-duration = 1s
          coordinated-shutdown {
            terminate-actor-system = off
            run-by-actor-system-terminate = off
            run-by-clr-shutdown-hook = off
          }
        }
        """;

    private readonly Akka.Remote.Transport.Transport _tcp;

    /// <summary>Akka calls this constructor.</summary>
    /// <param name="config">The section akka.remote.dot-netty.tcp.</param>
    public ClusterTransport(ActorSystem system, Config config)
    {
        // The system's name is a part of the node's address. The setup holds the certificate.
        var empty = ActorSystem.Create(system.Name, system.Settings.Setup.And(BootstrapSetup.Create()
            .WithConfig(ConfigurationFactory.ParseString(EmptySystem).WithFallback(system.Settings.Config))));
        system.WhenTerminated.ContinueWith(_ => empty.Terminate(), TaskScheduler.Default);
        _tcp = (Akka.Remote.Transport.Transport)Activator.CreateInstance(
            Type.GetType(AkkasTransport, throwOnError: true)!, empty, config)!;
        System = system;
        Config = config;
        SchemeIdentifier = _tcp.SchemeIdentifier;
        MaximumPayloadBytes = _tcp.MaximumPayloadBytes;
    }

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => _tcp.Listen();

    public override bool IsResponsibleFor(Address remote) => _tcp.IsResponsibleFor(remote);

    public override Task<AssociationHandle> Associate(Address remoteAddress) => _tcp.Associate(remoteAddress);

    public override Task<bool> Shutdown() => _tcp.Shutdown();
}
