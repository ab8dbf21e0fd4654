using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Studies;

/// <summary>
/// Identifies one result of one job. Hospitals sign their response to it as a <see cref="ResultAnswer"/>.
/// </summary>
/// <param name="Result">The SHA-256 of the bytes of <c>result.json</c>.</param>
/// <param name="Model">The SHA-256 of the model's parameters; default for a job without a model.</param>
public sealed record ResultClaim(SignedStudy Study, SignedJob Job, Digest Result, Digest Model)
{
    /// <summary>Covers the federation, the study, the job, the result and the model.</summary>
    public Digest ComputeHash() => ComputeHash(Study, Job.ComputeHash(), Result, Model);

    /// <summary>The same for a job of which only the hash is known.</summary>
    public static Digest ComputeHash(SignedStudy study, Digest job, Digest result, Digest model) =>
        new CanonicalWriter("FA/result/v1")
            .Digest(study.Federation).Digest(study.Hash).Digest(job).Digest(result).Digest(model).ToDigest();
}
