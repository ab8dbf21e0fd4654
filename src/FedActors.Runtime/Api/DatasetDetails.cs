using System.Collections.Immutable;
using FedActors.Protocol.Studies;

namespace FedActors.Runtime.Api;

/// <summary>The reply to <c>datasets show</c>: the dictionary that most hospitals have.</summary>
/// <param name="Dictionary">The text of the dictionary's file.</param>
/// <param name="Differences">One sentence for each other dictionary.</param>
public sealed record DatasetDetails(
    string Name, ImmutableArray<string> Hospitals, string Dictionary, ImmutableArray<DeclaredColumn> Columns,
    ImmutableArray<string> Differences) : HubReply;
