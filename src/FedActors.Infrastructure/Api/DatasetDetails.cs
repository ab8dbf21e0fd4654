using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>datasets show</c>: the dictionary that most hospitals have.</summary>
/// <param name="Dictionary">The text of the dictionary's file.</param>
/// <param name="Signature">As <see cref="OfferedDataset.Signature"/>, of one of the hospitals.</param>
/// <param name="Differences">One sentence for each other dictionary.</param>
public sealed record DatasetDetails(
    string Name, ImmutableArray<string> Hospitals, string Dictionary, ImmutableArray<DeclaredColumn> Columns,
    Signature Signature, ImmutableArray<string> Differences) : HubReply
{
    /// <summary>The lifetime privacy budget of each hospital that has a ledger.</summary>
    public ImmutableArray<BudgetStatement> Budgets { get; init; } = [];

    /// <summary>The profiles that the hospitals have released.</summary>
    public ImmutableArray<DatasetProfile> Profiles { get; init; } = [];

    /// <summary>What a comparison of the profiles finds. The client computes it, so the hub sends none.</summary>
    public ImmutableArray<ProfileFinding> Findings { get; init; } = [];
}
