using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>One hospital's view of a job.</summary>
/// <param name="Name">STUDY.JOB. The first job with a name keeps it, so nobody can swap a job that an officer has read.
/// </param>
public sealed record JobEntry(string Name, SignedJob Signed, DateTimeOffset ReceivedAt)
{
    public Digest Hash => Signed.Hash;

    /// <inheritdoc cref="StudyEvent.StudyReceived.Cost"/>
    public double Cost { get; init; }

    /// <summary>The officer's last decision about this job alone; null if there is none.</summary>
    public StudyEvent.JobDecided? Decision { get; init; }

    /// <summary>Null if the job has not read a patient yet.</summary>
    public StudyEvent.JobBegun? Begun { get; init; }

    /// <summary>Whether the job has begun as one of its study's exploratory jobs.</summary>
    public bool HasExplored => Begun is { IsAllowance: true } && !Signed.Outline.HasNoise;

    /// <summary>The last result that the hospital has held for its officer; null if there is none.</summary>
    public StudyEvent.ResultHeld? Held { get; init; }

    /// <summary>The results that were held since the officer last accepted one.</summary>
    public int UnreadResults { get; init; }

    /// <summary>The last result that the officer has accepted; null if there is none.</summary>
    public StudyEvent.ResultAccepted? Accepted { get; init; }

    /// <summary>Whether a result waits for the officer.</summary>
    public bool AwaitsReview => Held is not null && Held.Result != Accepted?.Result && Decision?.IsApproved != false;

    /// <summary>Whether the job was done before the backup that this study log comes from.</summary>
    public bool IsInBackup { get; init; }
}
