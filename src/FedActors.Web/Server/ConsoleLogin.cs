using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace FedActors.Web.Server;

/// <summary>Where a console listens, and how people log in there. No door has a password of its own.</summary>
/// <param name="lifetime">How long a login lasts.</param>
public abstract class ConsoleLogin(TimeSpan lifetime)
{
    internal TimeSpan Lifetime => lifetime;

    /// <summary>All pages lie below this path.</summary>
    protected internal virtual PathString Root => PathString.Empty;

    protected internal abstract void Listen(KestrelServerOptions kestrel);

    /// <summary>A hostile site can point its own name at this machine. Its requests then carry that name.</summary>
    protected internal abstract bool AcceptsHost(string host);

    protected internal virtual void AddLogin(AuthenticationBuilder login)
    {
    }

    protected internal virtual void MapLogin(IEndpointRouteBuilder routes)
    {
    }

    /// <summary>Answers a request without a login.</summary>
    protected internal abstract Task AskForLoginAsync(HttpContext context);
}
