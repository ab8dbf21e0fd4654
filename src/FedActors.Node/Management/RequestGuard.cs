using System.Net;
using FedActors.Hub.Faults;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Management;

/// <summary>Refuses requests that a web page could have sent, and answers each failure with a numbered fault.</summary>
internal sealed class RequestGuard(RequestDelegate next, NodeOptions options, ILogger<RequestGuard> log)
{
    private const string SendJson = "Send application/json in UTF-8, at most 4 MiB.";

    public async Task InvokeAsync(HttpContext context)
    {
        try
        {
            Check(context.Request);
            await next(context);
            // If ASP.NET cannot route or bind a request, it sets only the status.
            if (context.Response is { HasStarted: false, StatusCode: >= 400 and < 500 })
                throw ExplainStatus(context);
        }
        catch (FaultException refused)
        {
            await RefuseAsync(context, refused, ChooseStatus(refused.ExitCode));
        }
        catch (Exception e) when (!context.RequestAborted.IsCancellationRequested)
        {
            // The exception's message could quote data.
            var fault =
                new Fault(InternalFaults.Unexpected, $"An unexpected error occurred: {UnexpectedError.Locate(e)}.",
                $"management endpoint: {context.GetEndpoint()?.DisplayName}",
                "Try again. If the error persists, please report it.");
            log.LogError("{Fault}", fault);
            var failure = new FaultException(fault);
            await RefuseAsync(context, failure, StatusCodes.Status500InternalServerError);
        }
    }

    public static FaultException NotUnderstood(string what, string fix) =>
        new(new Fault(HubFaults.CommandNotUnderstood, what, "", fix));

    private static void Check(HttpRequest request)
    {
        // A page may reach the loopback port by its own host name or by a form.
        var isPerson = request.HttpContext.Features.Get<Person>() is not null;
        if (!isPerson && !IsLoopback(request.Host.Host) || request.Headers.ContainsKey("Origin"))
            throw NotUnderstood(
                "This endpoint answers only programs on this machine.", "Call the endpoint at 127.0.0.1.");
        if (FindCommand(request.HttpContext) is not { } command)
            return;
        if (command.IsChange && !HasJsonBody(request))
            throw NotUnderstood("The body is not JSON.", SendJson);
        // ASP.NET would ignore an unknown name, and join the values of a repeated name.
        foreach (var (name, values) in request.Query)
        {
            if (command.IsChange || !command.Arguments.Any(argument => argument.Name == name))
                throw NotUnderstood($"'{request.Path}' has no argument '{name}' in its query.", ListArguments(command));
            if (values.Count > 1)
                throw NotUnderstood($"The argument '{name}' is repeated.", "Pass each argument once.");
        }
    }

    private FaultException ExplainStatus(HttpContext context)
    {
        var path = context.Request.Path;
        var status = context.Response.StatusCode;
        if (status == StatusCodes.Status405MethodNotAllowed)
            return NotUnderstood(
                $"'{path}' does not accept {context.Request.Method}.", $"Use {context.Response.Headers.Allow}.");
        if (status == StatusCodes.Status413PayloadTooLarge)
            return NotUnderstood("The body is too long.", SendJson);
        if (status == StatusCodes.Status415UnsupportedMediaType)
            return NotUnderstood("The body is not JSON.", SendJson);
        if (FindCommand(context) is { } command)
            return NotUnderstood($"An argument of '{path}' is missing, unknown or malformed.", ListArguments(command));
        if (options.Role == NodeRole.Hospital)
            return NotUnderstood(
                $"'{path}' is not a path of a hospital.", "Use /livez, /readyz or /metrics. Only a hub has commands.");
        return NotUnderstood(
            $"'{path}' is not a known path.", "Use /fed/GROUP/NAME. 'fedactors --help' lists the commands.");
    }

    private static OperatorCommand? FindCommand(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<OperatorCommand>();

    private static string ListArguments(OperatorCommand command)
    {
        if (command.Arguments.IsEmpty)
            return "The command has no arguments.";
        var names =
            command.Arguments.Select(argument => argument.IsRequired ? $"{argument.Name} (required)" : argument.Name);
        var place = command.IsChange ? "a JSON object" : "the query";
        return $"Send these arguments in {place}: {string.Join(", ", names)}.";
    }

    private static bool HasJsonBody(HttpRequest request)
    {
        var charset = request.GetTypedHeaders().ContentType?.Charset.Value ?? "utf-8";
        return request.HasJsonContentType() && charset.Equals("utf-8", StringComparison.OrdinalIgnoreCase);
    }

    private static bool IsLoopback(string host) =>
        host == "localhost" || IPAddress.TryParse(host.Trim('[', ']'), out var address)
            && IPAddress.IsLoopback(address);

    private static int ChooseStatus(ExitCode exitCode) => exitCode switch
    {
        ExitCode.BadInput => StatusCodes.Status400BadRequest,
        ExitCode.NotReady => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status409Conflict,
    };

    private static async Task RefuseAsync(HttpContext context, FaultException refused, int status)
    {
        if (context.Response.HasStarted)
            context.Abort();
        else
            await TypedResults.Json(FailureReply.From(refused), statusCode: status).ExecuteAsync(context);
    }
}
