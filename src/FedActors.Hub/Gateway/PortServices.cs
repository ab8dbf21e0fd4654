using FedActors.Hub.Api;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Keys;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Hub.Gateway;

/// <summary>The services that the hub's port offers in addition to hospital messages and files.</summary>
/// <param name="Requests">Takes requests for the office.</param>
/// <param name="AddServices">Adds the services that <paramref name="AnswerPeople"/> needs.</param>
/// <param name="AnswerPeople">Builds the pipeline for people's commands. Each request has the feature
/// <see cref="Person"/>: a person who is a member now.</param>
public sealed record PortServices(
    WaitingRequests Requests, Action<IServiceCollection> AddServices, Action<IApplicationBuilder> AnswerPeople)
{
    /// <summary>The node's cluster; null if it has none.</summary>
    public HubClusterOptions? Cluster { get; init; }

    /// <summary>Has the files of jobs; null if the port offers none.</summary>
    public OperatorHub? Hub { get; init; }
}
