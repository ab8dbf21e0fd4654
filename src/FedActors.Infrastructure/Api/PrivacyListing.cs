using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>privacy status</c>.</summary>
public sealed record PrivacyListing(
    ImmutableArray<PrivacyListing.Guarantee> Jobs, ImmutableArray<PrivacyListing.Ledger> Ledgers) : HubReply
{
    /// <param name="Promise">The guarantee of the whole job, in words.</param>
    public sealed record Guarantee(string Job, string Stage, string Mode, string Promise);

    /// <summary>The newest head of a hospital's ledger that the hub knows.</summary>
    public sealed record Ledger(string Hospital, string Scope, string Head);
}
