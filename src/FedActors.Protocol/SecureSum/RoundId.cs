namespace FedActors.Protocol.SecureSum;

/// <summary>Identifies one attempt at one round of a job. Rounds and attempts count from 1.</summary>
public sealed record RoundId(string Job, int Round, int Attempt)
{
    /// <summary>Whether this attempt comes earlier in the job than the other one.</summary>
    public bool IsBefore(RoundId other) => (Round, Attempt).CompareTo((other.Round, other.Attempt)) < 0;

    /// <summary>Whether an id from another node has a job, a round and an attempt.</summary>
    public static bool IsValid(RoundId? id) => id is { Job: not null, Round: > 0, Attempt: > 0 };

    /// <summary>JOB#ROUND, and the attempt after a dot unless it is the first.</summary>
    public override string ToString() => Attempt == 1 ? $"{Job}#{Round}" : $"{Job}#{Round}.{Attempt}";
}
