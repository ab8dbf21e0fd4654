using FedActors.Node.Management;
using FedActors.Node.Roles;
using FedActors.Simulation.Rehearsals;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Tests.Management;

/// <summary><c>docs/reference/openapi.json</c> agrees with the code.</summary>
public sealed class OpenApiTests
{
    [Test]
    public void Openapi_json_follows_from_the_commands()
    {
        var path = Path.Combine(Fedactors.Root, "docs", "reference", "openapi.json");
        var generated = OpenApiDocument.Generate();
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllText(path, generated);

        Assert.That(File.ReadAllText(path).ReplaceLineEndings("\n"), Is.EqualTo(generated),
            "Run: dotnet cake --target=Reference");
    }

    [Test]
    [Category("Slow")]
    public async Task The_description_has_exactly_the_routes_of_a_running_hub()
    {
        await using var federation = new SmallFederation();
        var hub = await federation.StartHub($"management.port = {FreePorts.Reserve()}");
        var people = hub.Services.GetRequiredService<IUserRoutes>();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        people.AddServices(builder.Services);
        await using var publicPort = builder.Build();
        people.AddTo(publicPort, hub.Operators!);
        var management = hub.Services.GetServices<IHostedService>().OfType<ManagementEndpoint>().Single();

        var routes = ListRoutes(management.Web!.Services).Union(ListRoutes(publicPort.Services));

        var described = OpenApiDocument.ListOperations("commands").Concat(OpenApiDocument.ListOperations("probes"));
        Assert.That(routes, Is.EquivalentTo(described));
    }

    // A route without a method takes GET. HEAD is no operation of its own.
    private static IEnumerable<string> ListRoutes(IServiceProvider services) =>
        from route in services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>()
        from method in route.Metadata.GetMetadata<HttpMethodMetadata>()?.HttpMethods ?? ["GET"]
        where method != "HEAD"
        select $"{method} {route.RoutePattern.RawText}";
}
