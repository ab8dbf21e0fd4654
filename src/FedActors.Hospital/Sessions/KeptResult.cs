using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Sessions;

/// <summary>The one result of a job that a hospital has signed, or has imported. It stays until the study ends, for
/// later jobs and for a researcher's new key.</summary>
/// <param name="Job">As <see cref="SignedJob.Hash"/>.</param>
/// <param name="Outcome">The bytes of the <see cref="JobOutcome"/>.</param>
/// <param name="Answers">The bytes of each <see cref="ResultAnswer"/> that this hospital holds, its own first.</param>
public sealed record KeptResult(Digest Job, byte[] Outcome, ImmutableArray<byte[]> Answers)
{
    /// <summary>As <see cref="SealedResult.Name"/>; default for an imported result.</summary>
    public Digest Sealed { get; init; }

    /// <summary>R; empty for an imported result.</summary>
    public byte[] Key { get; init; } = [];

    /// <summary>As <see cref="Core.Steps.OutcomeRoom"/>.</summary>
    public int Room { get; init; }

    /// <summary>The length that the weights are padded to.</summary>
    public int ModelRoom { get; init; }

    /// <summary>The signatures that the result still needs; null once it is released.</summary>
    public ReleaseRule? Hold { get; init; }

    /// <summary>Null if the hospital has no result of this job.</summary>
    internal static KeptResult? Read(string job, SessionCall call) =>
        call.Read(job, KeptFile.Result) is [var bytes] ? OutcomeJson.Read<KeptResult>(bytes) : null;

    /// <summary>The result without this hospital's key and rule, as another hospital may have it.</summary>
    internal KeptResult ToImport() => new(Job, Outcome, Answers) { Room = Room, ModelRoom = ModelRoom };

    internal void Write(string job, SessionCall call) => call.Write(job, KeptFile.Result, OutcomeJson.Write(this));

    public override string ToString() => "kept result";
}
