using System.Collections.Immutable;

namespace FedActors.Client.Office;

/// <summary>What a restored office has learned from members files.</summary>
/// <param name="HadMissed">False if it knew all these files.</param>
/// <param name="Joined">The members that it did not know.</param>
/// <param name="Revoked">The names that it or a file listed, and that are no members now.</param>
/// <param name="Uninvited">The names whose open invitations no longer count.</param>
public sealed record OfficeRecoveryReport(
    bool HadMissed, ImmutableArray<string> Joined, ImmutableArray<string> Revoked, ImmutableArray<string> Uninvited);
