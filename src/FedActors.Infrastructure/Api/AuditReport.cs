using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>
/// The reply to <c>audit verify</c>. The first four values describe the job that the given link belongs to, or
/// otherwise the default job.
/// </summary>
/// <param name="Noted">The round of the given link; null if none was given.</param>
public sealed record AuditReport(
    string Job, bool Verified, int Rounds, string Link, int? Noted, ImmutableArray<AuditReport.Journal> Jobs) : HubReply
{
    /// <param name="Link">The link of the last committed round.</param>
    public sealed record Journal(string Job, bool Verified, int Rounds, string Link, bool HasResult);
}
