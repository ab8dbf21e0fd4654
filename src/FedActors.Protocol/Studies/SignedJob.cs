using System.Runtime.CompilerServices;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Studies;

/// <summary>A job as a researcher has submitted it.</summary>
/// <param name="Study">The <see cref="SignedStudy.Hash"/> of the job's study.</param>
/// <param name="Author">The person who signed.</param>
/// <param name="Signature">Of <see cref="ComputeHash"/>.</param>
public sealed record SignedJob(Digest Study, CompiledJob Job, string Author, Signature Signature)
{
    private static readonly ConditionalWeakTable<SignedJob, StrongBox<Digest>> Hashes = [];

    /// <summary>As <see cref="ComputeHash"/>, but computed only once.</summary>
    public Digest Hash => Hashes.GetValue(this, job => new(job.ComputeHash())).Value;

    public static SignedJob Sign(Digest study, CompiledJob job, string author, SiteKey key)
    {
        var unsigned = new SignedJob(study, job, author, default);
        return unsigned with { Signature = key.Sign(unsigned.ComputeHash()) };
    }

    /// <summary>Names the job. It covers everything but the signature.</summary>
    public Digest ComputeHash()
    {
        var writer = new CanonicalWriter("FA/job/v2").Digest(Study).Digest(Job.Hash).Text(Author);
        return Job.Terms.WriteTo(writer).Seal();
    }

    /// <summary>Whether a researcher of this roster has signed exactly this job.</summary>
    public bool IsGenuine(Roster roster) => roster.FindPerson(Author) is { Role: Role.Researcher } author
        && author.Key.Verifies(Hash, Signature);
}
