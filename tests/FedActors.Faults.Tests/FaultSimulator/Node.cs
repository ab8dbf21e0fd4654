using FedActors.Protocol.Machines;
namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>One process. It loses its memory when it is killed, and starts again from its disk.</summary>
internal abstract class Node(FaultSimulator world)
{
    public FaultSimulator World => world;

    public bool IsUp { get; private set; }

    /// <summary>The scheduler or the agent. Null while the node is down, or does not lead.</summary>
    public SimulatedActor? Root { get; private set; }

    /// <summary>False for a former leader.</summary>
    public virtual bool MayWrite => true;

    public void Start()
    {
        world.Time.Note($"{this} starts");
        IsUp = true;
        StartActors();
    }

    public void Kill(string when)
    {
        if (!IsUp)
            return;
        world.Time.Note($"FAULT: {this} is killed {when}");
        IsUp = false;
        StopRoot();
        StopActors();
        world.Network.OnKilled(this);
        world.Time.After(DrawDowntime(), Start);
    }

    /// <summary>An actor that cannot write stops. Its node starts it again after a second.</summary>
    public void OnRootStopped()
    {
        var stopped = Root;
        world.Time.After(TimeSpan.FromSeconds(1), () =>
        {
            if (Root == stopped)
                StartRoot();
        });
    }

    /// <summary>Tells the root's machine what has changed outside, before it handles an input.</summary>
    public virtual object AddNews(object input) => input;

    /// <summary>Carries out an effect that only some machines have.</summary>
    public abstract void CarryOut(SimulatedActor actor, Effect effect);

    public void StartRoot() => Root = CreateRoot();

    public void StopRoot()
    {
        var root = Root;
        Root = null;
        root?.Stop();
    }

    protected abstract SimulatedActor CreateRoot();

    protected abstract void StartActors();

    /// <summary>Stops all actors but the root.</summary>
    protected abstract void StopActors();

    protected abstract TimeSpan DrawDowntime();
}
