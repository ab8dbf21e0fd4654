using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Infrastructure.Hocon;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// The status that a hub node reports to members as JSON at <c>GET /v1/status</c>. It determines only which nodes a
/// member talks to, so it needs no signature beyond TLS.
/// </summary>
/// <param name="Term">Grows with each change of the leader. Null if this node does not lead.</param>
/// <param name="Cluster">The node's <c>cluster.self</c>, if the caller is a hospital that may join the cluster.
/// Otherwise null.</param>
public sealed record NodeStatus(long? Term, string? Cluster)
{
    private const int MaxBytes = 1 << 20;

    /// <summary>The hospitals that may join the cluster, if the caller is one of them. Otherwise null.</summary>
    public ImmutableArray<string>? ClusterHospitals { get; init; }

    /// <summary>The seed nodes that are up, if the caller may join the cluster. Otherwise null.</summary>
    public ImmutableArray<string>? ClusterNodes { get; init; }

    /// <summary>The node's address in the cluster; null if the caller may not join.</summary>
    public HostPort? ParseCluster() => HostPort.TryParse(Cluster ?? "");

    /// <exception cref="HttpRequestException">The response holds no status.</exception>
    public static async Task<NodeStatus> ReadAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        await response.EnsureSuccessStatusCode().Content.LoadIntoBufferAsync(MaxBytes, cancellationToken);
        var json = await response.Content.ReadAsByteArrayAsync(cancellationToken);
        try
        {
            return JsonSerializer.Deserialize<NodeStatus>(json, JsonSerializerOptions.Web) ?? throw new JsonException();
        }
        catch (JsonException)
        {
            throw new HttpRequestException(HttpRequestError.InvalidResponse, "The node's status cannot be read.");
        }
    }
}
