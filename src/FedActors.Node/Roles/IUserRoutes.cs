using FedActors.Hub.Api;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Node.Roles;

/// <summary>Offers the hub's commands to people at the hub's public port.</summary>
internal interface IUserRoutes
{
    void AddServices(IServiceCollection services);

    void AddTo(IApplicationBuilder app, OperatorHub hub);
}
