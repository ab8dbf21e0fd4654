using FedActors.Simulation.Runs;

namespace FedActors.TestKit;

/// <summary>Ignores the progress of a simulation.</summary>
public sealed class Silence : IRunObserver
{
    public void Started(RunHeader header) { }

    public void Progressed(JobProgress progress) { }

    public void Note(string text) { }
}
