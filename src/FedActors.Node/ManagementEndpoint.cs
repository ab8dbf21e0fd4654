using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using FedActors.Actors;
using FedActors.Actors.Configuration;
using FedActors.Actors.Hosting;
using FedActors.Actors.Operations;
using FedActors.Actors.Operations.Palette;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace FedActors.Management;

/// <summary>
/// Offers health checks and metrics over HTTP: <c>/livez</c>, <c>/readyz</c>, and <c>/metrics</c> for Prometheus. A hub
/// also offers the operator commands. A command is <c>/fed/GROUP/NAME</c>: GET reads, POST changes. An answer is JSON;
/// a command that follows something answers with server-sent events. The endpoint has no login. So it listens only on
/// loopback, and refuses requests that a page in a browser could have sent.
/// </summary>
public sealed class ManagementEndpoint : IAsyncDisposable
{
    private const long LongestBody = 4 << 20;
    private const long LongestWeights = 1L << 30;

    private static readonly JsonSerializerOptions Json =
        new(JsonSerializerDefaults.Web) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly WebApplication _web;
    private readonly MeterProvider _metrics;

    private ManagementEndpoint(WebApplication web, MeterProvider metrics, int port) =>
        (_web, _metrics, Port) = (web, metrics, port);

    public int Port { get; }

    /// <summary>Starts the endpoint. Null if it is off.</summary>
    /// <exception cref="FaultException">The endpoint cannot listen at its port.</exception>
    public static async Task<ManagementEndpoint?> StartAsync(Node node, NodePlan plan)
    {
        if ((plan.Hub?.Management ?? plan.Hospital?.Management) is not { } management)
            return null;
        var port = management.Port ?? plan.Hub!.ManagementPortBeside(plan.Hub.Address ?? node.Kit.HubAddress);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = LongestBody;
            kestrel.Listen(management.Listen, port, options => options.Protocols = HttpProtocols.Http1);
        });
        var web = builder.Build();
        // Without .NET's own meter: at a hospital, processor time and memory depend on the number of patients.
        var metrics = Sdk.CreateMeterProviderBuilder().AddMeter(NodeMetrics.Name)
            .AddPrometheusExporter(prometheus =>
            {
                prometheus.ScopeInfoEnabled = prometheus.TargetInfoEnabled = false;
                prometheus.ScrapeResponseCacheDurationMilliseconds = 0;
            }).Build();
        if (plan.Role == NodeRole.Hub)
            NodeMetrics.StartAtZero();
        web.UseOpenTelemetryPrometheusScrapingEndpoint(
            metrics, context => context.Request.Path == "/metrics" && IsOfProgram(context.Request), path: null,
            branch => branch.Use(async (context, next) =>
            {
                // Prometheus waits only 10 s. A slower check counts at the next scrape.
                await Task.WhenAny(node.Health.CheckAsync(CancellationToken.None), Task.Delay(TimeSpan.FromSeconds(5)));
                await next(context);
            }), optionsName: null);
        web.Run(context => AnswerAsync(context, node));
        try
        {
            await web.StartAsync();
            return new ManagementEndpoint(web, metrics, port);
        }
        catch (IOException e) when (e.GetBaseException() is SocketException or IOException)
        {
            await web.DisposeAsync();
            metrics.Dispose();
            throw new FaultException(ExitCode.Failed, new Fault(FaultNumber.PortInUse,
                $"The management endpoint cannot listen: {e.GetBaseException().Message.TrimEnd('.')}.",
                $"{management.Listen}:{port}",
                "Stop the program that uses the port, "
                + $"or set another one in node.{Names.Of(plan.Role)}.management.port."));
        }
    }

    public async ValueTask DisposeAsync()
    {
        // A client that follows a round keeps its connection open. Do not wait for it.
        await _web.StopAsync(new CancellationToken(canceled: true));
        await _web.DisposeAsync();
        _metrics.Dispose();
    }

    private static async Task AnswerAsync(HttpContext context, Node node)
    {
        try
        {
            if (!IsOfProgram(context.Request))
                throw NotUnderstood("This endpoint answers only programs on this machine.",
                    "Call the endpoint at 127.0.0.1.");
            if (context.Request.Path == "/livez" || context.Request.Path == "/readyz")
            {
                await TellHealthAsync(context, node);
                return;
            }
            if (node.Operators is not { Palette: var hub })
                throw NotUnderstood($"'{context.Request.Path}' is not a path of a hospital.",
                    "Use /livez, /readyz or /metrics. Only a hub has commands.");
            if (context.Request.Path.Value!.Split('/') is ["", "weights", var hash]
                && context.Request.Method == HttpMethods.Put)
            {
                await KeepStartAsync(context, hash, hub);
                return;
            }
            var command = CommandOf(context.Request);
            var request = new OperatorRequest(hub, await ValuesOf(command, context.Request));
            if (command.IsStream)
                await FollowAsync(context, command, request);
            else
                await foreach (var reply in command.Run(request, context.RequestAborted))
                    await WriteAsync(context, StatusCodes.Status200OK, reply);
        }
        catch (FaultException refused)
        {
            await WriteAsync(context, StatusOf(refused.ExitCode), Document(refused));
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client is gone.
        }
    }

    // The process is alive if it answers.
    private static async Task TellHealthAsync(HttpContext context, Node node)
    {
        var faults = context.Request.Path == "/readyz" ? await node.Health.CheckAsync(context.RequestAborted) : [];
        context.Response.StatusCode = faults.IsEmpty
            ? StatusCodes.Status200OK
            : StatusCodes.Status503ServiceUnavailable;
        context.Response.ContentType = "text/plain; charset=utf-8";
        await context.Response.WriteAsync(
            faults.IsEmpty ? "ok\n" : string.Concat(faults.Select(fault => $"{fault}\n")), context.RequestAborted);
    }

    // The weights that a job will start from. The job names them by their SHA-256.
    private static async Task KeepStartAsync(HttpContext context, string hash, OperatorHub hub)
    {
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize = LongestWeights;
        using var weights = new MemoryStream((int)Math.Clamp(context.Request.ContentLength ?? 0, 0, LongestWeights));
        await context.Request.Body.CopyToAsync(weights, context.RequestAborted);
        var bytes = weights.GetBuffer().Length == weights.Length ? weights.GetBuffer() : weights.ToArray();
        var name = Digest.Of(bytes);
        if (name.ToString() != hash)
            throw NotUnderstood("The weights do not have the SHA-256 of the path.", "Send them again.");
        await hub.AskAsync<BlobStore.Stored>(
            new JobScheduler.KeepStart(name, ImmutableCollectionsMarshal.AsImmutableArray(bytes)),
            context.RequestAborted);
        context.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private static OperatorCommand CommandOf(HttpRequest request)
    {
        var words = request.Path.Value!.Split('/', StringSplitOptions.RemoveEmptyEntries);
        if (words is not ["fed", var group, var name] || OperatorPalette.Find(group, name) is not { } command)
            throw NotUnderstood($"'{request.Path}' is not a known path.",
                "Use /fed/GROUP/NAME. 'fedactors --help' lists the commands.");
        return request.Method == (command.IsChange ? HttpMethods.Post : HttpMethods.Get)
            ? command
            : throw NotUnderstood($"'{request.Path}' does not accept {request.Method}.", command.IsChange ? "Use POST."
                : "Use GET.");
    }

    private static async Task<Dictionary<string, string>> ValuesOf(OperatorCommand command, HttpRequest request)
    {
        var values = command.IsChange
            ? await BodyOf(request)
            : request.Query.ToDictionary(pair => pair.Key, pair => pair.Value.ToString());
        var known = command.Arguments.SelectMany(argument => argument.Kind == ArgumentKind.File
            ? new[] { argument.Name, OperatorRequest.PathOf(argument.Name) }
            : [argument.Name]).ToArray();
        foreach (var name in values.Keys.Except(known))
            throw NotUnderstood($"'{request.Path}' has no argument '{name}'.", known.Length == 0
                ? "The command has no arguments."
                : $"Its arguments are: {string.Join(", ", known)}.");
        foreach (var argument in command.Arguments.Where(argument => argument.IsRequired
            && !values.ContainsKey(argument.Name)))
            throw NotUnderstood($"'{request.Path}' needs the argument '{argument.Name}'.", argument.Description);
        return values;
    }

    private static async Task<Dictionary<string, string>> BodyOf(HttpRequest request)
    {
        try
        {
            return await request.ReadFromJsonAsync<Dictionary<string, string>>() ?? [];
        }
        catch (Exception e) when (
            e is JsonException or InvalidOperationException or Microsoft.AspNetCore.Http.BadHttpRequestException)
        {
            throw NotUnderstood(
                "The body is not a JSON object whose values are strings.", "Send application/json, at most 4 MiB.");
        }
    }

    private static async Task FollowAsync(HttpContext context, OperatorCommand command, OperatorRequest request)
    {
        var began = false;
        try
        {
            await foreach (var reply in command.Run(request, context.RequestAborted))
            {
                if (!began)
                    context.Response.ContentType = "text/event-stream";
                began = true;
                await SendAsync(context, $"data: {JsonSerializer.Serialize(reply, Json)}\n\n");
            }
            await SendAsync(context, "event: end\ndata: {}\n\n");
        }
        catch (FaultException refused) when (began)
        {
            await SendAsync(context, $"event: fault\ndata: {JsonSerializer.Serialize(Document(refused), Json)}\n\n");
        }
    }

    private static async Task SendAsync(HttpContext context, string text)
    {
        await context.Response.WriteAsync(text, context.RequestAborted);
        await context.Response.Body.FlushAsync(context.RequestAborted);
    }

    private static Task WriteAsync(HttpContext context, int status, object document)
    {
        (context.Response.StatusCode, context.Response.ContentType) = (status, "application/json; charset=utf-8");
        return context.Response.WriteAsync(JsonSerializer.Serialize(document, Json), context.RequestAborted);
    }

    private static object Document(FaultException refused)
    {
        var faults = refused.Faults.Select(fault => new { fault.Code, fault.What, fault.Where, fault.Fix });
        return new { Error = new { faults, refused.ExitCode } };
    }

    private static int StatusOf(ExitCode exitCode) => exitCode switch
    {
        ExitCode.BadInput => StatusCodes.Status400BadRequest,
        ExitCode.NotReady => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status409Conflict,
    };

    // False for web pages. A page may reach this endpoint by its own host name or by a form.
    private static bool IsOfProgram(HttpRequest request) =>
        IsLoopback(request.Host.Host) && !request.Headers.ContainsKey("Origin");

    private static bool IsLoopback(string host) =>
        host == "localhost" || IPAddress.TryParse(host.Trim('[', ']'), out var address)
            && IPAddress.IsLoopback(address);

    private static FaultException NotUnderstood(string what, string fix) =>
        new(new Fault(FaultNumber.CommandNotUnderstood, what, "", fix));
}
