using FedActors.Hub.Api;
using FedActors.Node.Configuration;
using FedActors.Node.Roles;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Management;

/// <summary>
/// The <see cref="OperatorRoutes"/> at the hub's public port, where the port has identified the person. Also offers
/// <c>/livez</c>.
/// </summary>
internal sealed class UserRoutes(NodeOptions options, ILogger<RequestGuard> log) : IUserRoutes
{
    public void AddServices(IServiceCollection services) => OperatorRoutes.AddServices(services);

    public void AddTo(IApplicationBuilder app, OperatorHub hub)
    {
        app.Use(AllowLongBodyAsync).UseRouting();
        app.Use(next => new RequestGuard(next, options, log).InvokeAsync);
        app.UseEndpoints(routes => MapRoutes(routes, hub));
    }

    private static void MapRoutes(IEndpointRouteBuilder routes, OperatorHub hub)
    {
        routes.MapGet("/livez", () => "ok\n");
        new OperatorRoutes(routes, hub).AddAll();
    }

    // The port's own limit suits the messages of hospitals.
    private static Task AllowLongBodyAsync(HttpContext context, RequestDelegate next)
    {
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize = OperatorRoutes.MaxBodyLength;
        return next(context);
    }
}
