using FedActors.Reports.Comparisons;
using FedActors.Simulation.Runs;

namespace FedActors.Simulation.Tests;

/// <summary>Ignores the progress of a simulation.</summary>
internal sealed class Silence : IRunObserver
{
    public void Started(RunHeader header) { }

    public void RoundClosed(RoundLine line, int totalRounds) { }

    public void Note(string text) { }
}
