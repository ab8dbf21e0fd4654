using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A <see cref="SignedJob"/> without its settings text, which is still enough to verify the signature.
/// </summary>
/// <param name="Study">As <see cref="SignedJob.Study"/>.</param>
/// <param name="Plan">The <see cref="CompiledJob.Hash"/>, which covers the settings.</param>
public sealed record JobHeader(
    Digest Study, Digest Plan, JobTerms Terms, JobOutline Outline, bool NeedsAll, string Author, Signature Signature)
{
    /// <summary>The job's identifying hash. It covers everything but the signature.</summary>
    public Digest ComputeHash()
    {
        var writer = new CanonicalWriter("FA/job/v3").Digest(Study).Digest(Plan).Flag(NeedsAll).Text(Author);
        return Outline.WriteTo(Terms.WriteTo(writer)).ToDigest();
    }

    /// <summary>Whether both are the same job, even if two people of the study have signed them.</summary>
    public bool IsSameIgnoringAuthor(JobHeader other) =>
        ComputeHash() == (other with { Author = Author }).ComputeHash();

    /// <summary>Whether a researcher of this roster has signed exactly this job.</summary>
    public bool HasValidSignature(Roster roster) =>
        roster.FindResearcherKey(Author)?.VerifyOnce(ComputeHash(), Signature) == true;
}
