using FedActors.Protocol.Machines;
namespace FedActors.Simulation.Tests.FaultSimulator;

/// <summary>One process. It loses its memory when it is killed, and starts again from its disk.</summary>
internal abstract class Node(FaultSimulator world)
{
    public FaultSimulator World => world;

    /// <summary>The scheduler or the agent. Null while the node is down.</summary>
    public SimulatedActor? Root { get; private set; }

    /// <summary>False for a former leader.</summary>
    public virtual bool MayWrite => true;

    public virtual void Start()
    {
        world.Time.Note($"{this} starts");
        Root = CreateRoot();
    }

    public virtual void Kill(string when)
    {
        if (Root is not { } root)
            return;
        world.Time.Note($"FAULT: {this} is killed {when}");
        Root = null;
        root.Stop();
        Restart();
    }

    /// <summary>An actor that cannot write stops. Its node starts it again after a second.</summary>
    public void OnRootStopped()
    {
        var stopped = Root;
        world.Time.After(TimeSpan.FromSeconds(1), () =>
        {
            if (Root is not null && Root == stopped)
                Root = CreateRoot();
        });
    }

    /// <summary>Tells the node's machine what has changed outside, before it handles an input.</summary>
    public virtual object AddNews(object input) => input;

    /// <summary>Carries out an effect that only some machines have.</summary>
    public abstract void CarryOut(SimulatedActor actor, Effect effect);

    protected abstract SimulatedActor CreateRoot();

    protected abstract void Restart();
}
