using System.Runtime.CompilerServices;
using FedActors.Core.Identity;

namespace FedActors.Core.Studies;

/// <summary>A job as a researcher has submitted it. Each hospital reads the text itself.</summary>
/// <param name="Study">The <see cref="SignedStudy.Hash"/> of the job's study.</param>
/// <param name="Text">The job file, with its dictionary.</param>
/// <param name="Author">The person who signed.</param>
/// <param name="Signature">Of <see cref="ComputeHash"/>.</param>
public sealed record SignedJob(Digest Study, string Text, string Author, Signature Signature)
{
    private static readonly ConditionalWeakTable<SignedJob, StrongBox<Digest>> Hashes = [];

    /// <summary>As <see cref="ComputeHash"/>, but computed only once.</summary>
    public Digest Hash => Hashes.GetValue(this, job => new(job.ComputeHash())).Value;

    public static SignedJob Sign(Digest study, string text, string author, SiteKey key)
    {
        var unsigned = new SignedJob(study, text, author, default);
        return unsigned with { Signature = key.Sign(unsigned.ComputeHash()) };
    }

    /// <summary>Names the job. It covers everything but the signature.</summary>
    public Digest ComputeHash() => new CanonicalWriter("FA/job/v1").Digest(Study).Text(Text).Text(Author).Seal();

    /// <summary>Whether a researcher of this roster has signed exactly this job.</summary>
    public bool IsGenuine(Roster roster) => roster.FindPerson(Author) is { Role: Role.Researcher } author
        && author.Key.Verifies(Hash, Signature);
}
