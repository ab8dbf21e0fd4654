using Akka.Actor;
using FedActors.Hub.Api;
using Petabridge.Cmd.Host;
using Host = Petabridge.Cmd.Host.PetabridgeCmd;

namespace FedActors.PetabridgeCmd;

/// <summary>Registers the operator commands with Petabridge.Cmd as <c>fed</c>.</summary>
public sealed class FedPaletteHandler(OperatorHub hub) : CommandPaletteHandler(FedCommands.Palette)
{
    private Props _props = Props.Empty;

    /// <summary>Each connection gets its own actor.</summary>
    public override Props HandlerProps => _props;

    public override void OnRegister(Host plugin)
    {
        _props = Props.Create<FedCommandActor>(hub);
        base.OnRegister(plugin);
    }

    /// <summary>
    /// Starts Petabridge.Cmd at the address in the actor system's configuration. A hub uses 127.0.0.1 and its
    /// petabridge-port.
    /// </summary>
    public static void Start(ActorSystem system, OperatorHub hub)
    {
        var host = Host.Get(system);
        host.RegisterCommandPalette(new FedPaletteHandler(hub));
        host.Start();
    }
}
