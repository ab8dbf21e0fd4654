using System.Net;
using System.Security.Claims;
using System.Security.Cryptography;
using FedActors.Protocol.Faults;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace FedActors.Web.Server;

/// <summary>A door on loopback. A link that works once logs a person in.</summary>
/// <param name="port">0 for a free one.</param>
/// <param name="redeem">Uses up the code of a link. Returns its person; null if the code is not valid.</param>
public sealed class OneTimeLinkLogin(int port, Func<string, string?> redeem, TimeSpan lifetime) : ConsoleLogin(lifetime)
{
    private const string NewLink = "To get a new link, press Enter in the terminal that is running 'fedactors console' "
        + "or 'fedactors demo'. At a hospital, run 'fedactors console' again, as you did before.";

    // A browser sends a cookie to every port of a host, and so to other users' programs. They cannot guess its path.
    protected internal override PathString Root { get; } =
        $"/{RandomNumberGenerator.GetHexString(16, lowercase: true)}";

    protected internal override void Listen(KestrelServerOptions kestrel) => kestrel.Listen(IPAddress.Loopback, port);

    protected internal override bool AcceptsHost(string host) => host is "127.0.0.1" or "localhost";

    protected internal override void MapLogin(IEndpointRouteBuilder routes) =>
        routes.MapGet("/login/{code}", LogInAsync).AllowAnonymous();

    protected internal override Task AskForLoginAsync(HttpContext context) =>
        throw Refuse("Your session has ended, because it has expired or the console was restarted.");

    private async Task<IResult> LogInAsync(string code, HttpContext context, ConsoleRequest request)
    {
        if (redeem(code) is { } person)
            await context.SignInAsync(new ClaimsPrincipal(new ClaimsIdentity([new(ClaimTypes.Name, person)], "link")));
        // Whoever has a login may click their link again.
        else if (context.User.Identity?.IsAuthenticated != true)
            throw Refuse("This link has already been used or has expired.");
        return request.RedirectTo("");
    }

    private static FaultException Refuse(string what) =>
        new(new Fault(ConsoleFaults.LoginNeeded, what, "", NewLink));
}
