using System.Net.ServerSentEvents;
using System.Runtime.InteropServices;
using System.Text.Encodings.Web;
using System.Text.Json.Serialization;
using FedActors.Actors.Operations.Palette;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Management;

/// <summary>
/// The operator commands as minimal APIs at <c>/fed/GROUP/NAME</c>. GET reads, and takes its request from the query.
/// POST changes, and takes its request from a JSON body. An answer is JSON, or a stream of server-sent events.
/// Weights never travel as JSON: <c>PUT /weights/SHA256</c> takes start weights, and <c>GET /models/JOB</c> gives an
/// <see cref="ExportedModel"/>.
/// </summary>
internal sealed class OperatorRoutes(IEndpointRouteBuilder routes, OperatorHub hub) : IOperatorRoutes
{
    /// <summary>The size limit of a command's body, in bytes.</summary>
    public const long LongestBody = 4 << 20;

    private const long LongestWeights = 1L << 30;
    private const int PieceBytes = 1 << 18;

    public static void AddServices(IServiceCollection services)
    {
        services.AddRoutingCore();
        services.ConfigureHttpJsonOptions(json =>
        {
            json.SerializerOptions.Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping;
            json.SerializerOptions.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
            json.SerializerOptions.AllowDuplicateProperties = false;
            json.SerializerOptions.RespectNullableAnnotations = true;
            json.SerializerOptions.RespectRequiredConstructorParameters = true;
        });
    }

    public void AddAll()
    {
        foreach (var command in OperatorPalette.All)
            command.AddTo(this);
        routes.MapPut("/weights/{hash}", KeepStartAsync).WithMetadata(new RequestSizeLimitAttribute(LongestWeights));
        routes.MapGet("/models/{job}", SendModelAsync);
    }

    public void Add<TRequest>(OperatorCommand<TRequest> command) where TRequest : OperatorRequest
    {
        if (command.IsChange)
            routes.MapPost(command.Path, ([FromBody] TRequest? request, HttpContext context) =>
                AnswerAsync(command, request, context)).WithMetadata(command);
        else
            routes.MapGet(command.Path, ([AsParameters] TRequest request, HttpContext context) =>
                AnswerAsync(command, request, context)).WithMetadata(command);
    }

    // A request without a person has come through the loopback port.
    private OperatorHub ForCaller(HttpContext context) =>
        context.Features.Get<Person>() is { } person ? hub with { Caller = new Caller(person.Name, person.Role) } : hub;

    private async Task<IResult> AnswerAsync(OperatorCommand command, OperatorRequest? request, HttpContext context)
    {
        if (request is null)
            return TypedResults.BadRequest();
        var cancel = context.RequestAborted;
        var replies = command.RunAsync(ForCaller(context), request, cancel).GetAsyncEnumerator(cancel);
        context.Response.RegisterForDisposeAsync(replies);
        // Every command has a first reply. Until then, a refusal can still set the status.
        await replies.MoveNextAsync();
        if (command.IsStream)
            return TypedResults.ServerSentEvents(FollowAsync(replies));
        return TypedResults.Ok(replies.Current);
    }

    // The last event is "end" or "fault". So a client can tell a finished stream from a broken one.
    private static async IAsyncEnumerable<SseItem<object>> FollowAsync(IAsyncEnumerator<OperatorReply> replies)
    {
        SseItem<object>? last = null;
        while (last is null)
        {
            yield return new SseItem<object>(replies.Current);
            try
            {
                if (!await replies.MoveNextAsync())
                    last = new SseItem<object>(new { }, "end");
            }
            catch (FaultException refused)
            {
                last = new SseItem<object>(RequestGuard.Describe(refused), "fault");
            }
        }
        yield return last.Value;
    }

    private async Task SendModelAsync(string job, HttpResponse response, CancellationToken cancel)
    {
        var asked = ForCaller(response.HttpContext);
        var action = new HubAction("model download", $"job={job}", [Role.Researcher], IsJournaled: true);
        var model = await CommandGuard.RunAsync(
            asked, action, () => JobResults.ExportModelAsync(asked, job, cancel));
        var header = model.WriteHeader();
        var numbers = model.Weights.ParameterBytes();
        response.ContentType = "application/octet-stream";
        response.ContentLength = (long)header.Length + numbers.Length;
        await response.Body.WriteAsync(header, cancel);
        // The web server copies all bytes of one write.
        for (var at = 0; at < numbers.Length; at += PieceBytes)
            await response.Body.WriteAsync(numbers.Slice(at, Math.Min(PieceBytes, numbers.Length - at)), cancel);
    }

    // The weights that a job will start from. The job names them by their SHA-256.
    private Task<NoContent> KeepStartAsync(string hash, HttpRequest request, CancellationToken cancel)
    {
        var action = new HubAction("weights upload", $"sha256={hash}", [Role.Researcher], IsJournaled: true);
        return CommandGuard.RunAsync(
            ForCaller(request.HttpContext), action, () => ReadStartAsync(hash, request, cancel));
    }

    private async Task<NoContent> ReadStartAsync(string hash, HttpRequest request, CancellationToken cancel)
    {
        if (request.ContentLength is not { } length || length > LongestWeights)
            throw RequestGuard.NotUnderstood(
                "The weights are too long, or their length is missing.", "Send at most 1 GiB, with Content-Length.");
        var bytes = new byte[length];
        await request.Body.ReadExactlyAsync(bytes, cancel);
        var name = Digest.Of(bytes);
        if (name.ToString() != hash)
            throw RequestGuard.NotUnderstood("The weights do not have the SHA-256 of the path.", "Send them again.");
        await hub.KeepStartAsync(name, ImmutableCollectionsMarshal.AsImmutableArray(bytes), cancel);
        return TypedResults.NoContent();
    }
}
