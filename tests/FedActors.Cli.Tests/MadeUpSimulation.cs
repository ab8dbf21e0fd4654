using FedActors.Client.Tracking;
using FedActors.Core.Results;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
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

    public static IEnumerable<JobProgress> ListProgress()
    {
        var tracker = new JobProgressTracker();
        return MadeUpRun.Rounds.Select(line => tracker.Add(new RoundRecord(
            new RoundId("job", line.Round, 1), [.. line.Included.Select(name => new HospitalId(name))], [], default)
        {
            Iteration = line.Round,
            PlannedIterations = 60,
            Members = 5,
            Loss = line.Loss,
            Duration = TimeSpan.FromSeconds(2),
        }));
    }
}
