using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>datasets list</c>.</summary>
/// <param name="NotHeard">The hospitals that have not answered.</param>
public sealed record DatasetListing(ImmutableArray<DatasetListing.Dataset> Datasets, ImmutableArray<string> NotHeard)
    : HubReply
{
    /// <summary>The hospitals that declare a dataset alike.</summary>
    public sealed record Dataset(string Name, ImmutableArray<string> Columns, ImmutableArray<string> Hospitals);
}
