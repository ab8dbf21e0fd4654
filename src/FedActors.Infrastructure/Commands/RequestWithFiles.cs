using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Commands;

/// <summary>A request that carries a signed study or job.</summary>
public abstract record RequestWithFiles : OperatorRequest
{
    /// <summary>The files that the study or job names. When the hub has accepted the request, the client uploads those
    /// that the hub lacks.</summary>
    [JsonIgnore]
    public ImmutableArray<AttachedFile> Files { get; init; } = [];
}
