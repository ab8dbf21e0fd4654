using System.Net.ServerSentEvents;
using System.Text.Encodings.Web;
using System.Text.Json.Serialization;
using FedActors.Hub.Api;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Node.Management;

/// <summary>
/// The operator commands as minimal APIs at <c>/fed/GROUP/NAME</c>. GET reads, and takes its request from the query.
/// POST changes, and takes its request from a JSON body. An answer is JSON, or a stream of server-sent events.
/// Files never travel as JSON: <c>/files/STUDY</c> takes and gives the files of a study's jobs, and
/// <c>GET /models/JOB</c> gives a result's encrypted weights.
/// </summary>
internal sealed class OperatorRoutes(IEndpointRouteBuilder routes, OperatorHub hub) : IOperatorRoutes
{
    /// <summary>The size limit of a command's body, in bytes.</summary>
    public const long MaxBodyLength = 4 << 20;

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
        routes.MapGet("/files/{study}", ListMissingFilesAsync);
        routes.MapPut("/files/{study}", KeepFileAsync)
            .WithMetadata(new RequestSizeLimitAttribute(AttachedFile.MaxBytes));
        routes.MapGet("/files/{study}/{sha256}/{part}", SendFilePartAsync);
        routes.MapGet("/models/{job}", SendModelAsync);
        routes.MapPut("/models/{job}/exported", ConfirmExportAsync);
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
        context.Features.Get<Person>() is { } person ? hub with { Caller = Caller.From(person) } : hub;

    private async Task<IResult> AnswerAsync(OperatorCommand command, OperatorRequest? request, HttpContext context)
    {
        if (request is null)
            return TypedResults.BadRequest();
        var cancellationToken = context.RequestAborted;
        var replies = HubCommands.RunAsync(ForCaller(context), request, cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        context.Response.RegisterForDisposeAsync(replies);
        // Every command has a first reply. Until then, a refusal can still set the status.
        await replies.MoveNextAsync();
        if (command.IsStream)
            return TypedResults.ServerSentEvents(FollowAsync(replies));
        return TypedResults.Json(new OperatorReply(replies.Current).ToEnvelope(), ReplyJson.Options);
    }

    // The last event is "end" or "fault". So a client can tell a finished stream from a broken one.
    private static async IAsyncEnumerable<SseItem<object>> FollowAsync(IAsyncEnumerator<HubReply> replies)
    {
        SseItem<object>? last = null;
        while (last is null)
        {
            yield return new SseItem<object>(new OperatorReply(replies.Current));
            try
            {
                if (!await replies.MoveNextAsync())
                    last = new SseItem<object>(new { }, "end");
            }
            catch (FaultException refused)
            {
                last = new SseItem<object>(FailureReply.From(refused), "fault");
            }
        }
        yield return last.Value;
    }

    private async Task SendModelAsync(string job, HttpResponse response, CancellationToken cancellationToken)
    {
        var asked = ForCaller(response.HttpContext);
        var action = new HubAction("model download", $"job={job}", [Role.Researcher], IsJournaled: true);
        var model = await CommandGuard.RunAsync(
            asked, action, () => JobResults.ExportModelAsync(asked, job, cancellationToken));
        var numbers = model.AsMemory();
        response.ContentType = "application/octet-stream";
        response.ContentLength = numbers.Length;
        // The web server copies all bytes of one write.
        for (var index = 0; index < numbers.Length; index += PieceBytes)
            await response.Body.WriteAsync(
                numbers.Slice(index, Math.Min(PieceBytes, numbers.Length - index)), cancellationToken);
    }

    private async Task<NoContent> ConfirmExportAsync(
        string job, HttpContext context, CancellationToken cancellationToken)
    {
        var asked = ForCaller(context);
        var action = new HubAction("model saved", $"job={job}", [Role.Researcher], IsJournaled: false);
        await CommandGuard.RunAsync(asked, action, () => JobResults.ConfirmExportAsync(asked, job, cancellationToken));
        return TypedResults.NoContent();
    }

    private async Task<IResult> ListMissingFilesAsync(
        string study, HttpContext context, CancellationToken cancellationToken)
    {
        var asked = ForCaller(context);
        var action = new HubAction("file list", $"study={study}", [Role.Researcher], IsJournaled: false);
        var names =
            await CommandGuard.RunAsync(asked, action, () => asked.ListMissingFilesAsync(study, cancellationToken));
        return TypedResults.Text(string.Join('\n', names));
    }

    private Task<NoContent> KeepFileAsync(string study, HttpContext context, CancellationToken cancellationToken)
    {
        var asked = ForCaller(context);
        var action = new HubAction("file upload", $"study={study}", [Role.Researcher], IsJournaled: true);
        return CommandGuard.RunAsync(asked, action, async () =>
        {
            await asked.StoreFileAsync(study, context.Request.Body, cancellationToken);
            return TypedResults.NoContent();
        });
    }

    private async Task<IResult> SendFilePartAsync(
        string study, Digest sha256, int part, HttpContext context, CancellationToken cancellationToken)
    {
        var asked = ForCaller(context);
        var action = new HubAction("file download", $"study={study}", [Role.Researcher], IsJournaled: false);
        return TypedResults.Bytes(await CommandGuard.RunAsync(
            asked, action, () => asked.ReadFileAsync(new(study, asked.Caller.Name, sha256, part), cancellationToken)));
    }
}
