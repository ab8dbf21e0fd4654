using System.Net;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using Microsoft.AspNetCore.Http;

namespace FedActors.Node.Management;

/// <summary>Lets a request without the <see cref="ManagementToken"/> reach only the <see cref="ProbeRoutes"/>.
/// </summary>
/// <param name="address">Where the endpoint listens.</param>
/// <param name="folder">The full path of the folder that holds the token.</param>
internal sealed class TokenGuard(ManagementToken token, IPEndPoint address, string folder)
{
    public Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var request = context.Request;
        if (ProbeRoutes.Includes(request.Path) || token.Accepts($"{request.Headers.Authorization}"))
            return next(context);

        var headers = context.Response.Headers;
        headers.WWWAuthenticate = "Bearer";
        headers[ManagementToken.AddressHeader] = $"{address}";
        headers[ManagementToken.FolderHeader] = Uri.EscapeDataString(folder);
        headers[ManagementToken.ProofHeader] =
            token.Prove(address, $"{request.Headers[ManagementToken.ChallengeHeader]}");
        var refusal = new FaultException(new Fault(InfrastructureFaults.TokenMissing,
            "The hub's management endpoint requires its current token.", Path.Combine(folder, ManagementToken.FileName),
            "Run the command as the hub's user or with sudo, and use the address and port from the hub's log. From "
                + $"another account, set {ManagementToken.Variable} to this file's content."));
        return TypedResults.Json(FailureReply.From(refusal), statusCode: StatusCodes.Status401Unauthorized)
            .ExecuteAsync(context);
    }
}
