using System.Collections.Immutable;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Scheduling;

/// <summary>A job's progress and average time per round.</summary>
/// <param name="Committed">Number of committed training iterations.</param>
/// <param name="Since">When the last round was committed, or else when the job began.</param>
/// <param name="PerRound">Average time for a round. Newer rounds count more. Zero before the first round.</param>
public sealed record JobPace(int Committed, DateTimeOffset Since, TimeSpan PerRound)
{
    /// <summary>The progress of a job after these rounds.</summary>
    /// <param name="since">See <see cref="Since"/>.</param>
    public static JobPace Replay(ImmutableArray<CommittedSum> committed, DateTimeOffset since) =>
        committed.Aggregate(new JobPace(0, since, TimeSpan.Zero), (progress, record) => progress.After(record, since));

    /// <summary>Counts only rounds that improve the model, as <c>training.rounds</c> does.</summary>
    public JobPace After(CommittedSum record, DateTimeOffset now)
    {
        if (record.Iteration == 0)
            return this with { Since = now };
        // An exponential moving average, with the weight 0.2 for the newest round.
        var perRound = PerRound == TimeSpan.Zero ? record.Duration : 0.8 * PerRound + 0.2 * record.Duration;
        return new JobPace(record.Iteration, now, perRound);
    }
}
