using FedActors.Simulation.Runs;

namespace FedActors.Cli.Tests;

/// <summary>What a simulation reports of <see cref="MadeUpRun"/>.</summary>
internal static class MadeUpSimulation
{
    public const string Folder = "out/breast-tumour";

    public static RunHeader Header { get; } =
        new("breast-tumour", "fedavg", Hospitals: 5, Rounds: 60, CommittedRounds: 0, Folder);

    public static ComparedRun Outcome { get; } =
        new(MadeUpRun.Summary, MadeUpRun.Rounds, MadeUpRun.Words, AlreadyFinished: false, ResumedAfterRound: 0);
}
