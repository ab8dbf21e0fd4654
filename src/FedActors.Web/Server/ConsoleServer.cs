using System.Net.Sockets;
using System.Security.Claims;
using FedActors.Protocol.Faults;
using FedActors.Reports.Layout;
using FedActors.Web.Components;
using Microsoft.AspNetCore.Antiforgery;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FedActors.Web.Server;

/// <summary>
/// The web server of a console. Every request passes the same checks: the host, the login, and for a form its token.
/// The pages add no checks of their own. Logins end with the server, because its keys are only in memory.
/// </summary>
public sealed class ConsoleServer : IAsyncDisposable
{
    private const string ContentSecurityPolicy =
        "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; "
        + "form-action 'self'; base-uri 'self'; frame-ancestors 'none'";

    private const string Style = "/style.css", Script = "/live.js";

    private const int MaxFormLength = 16 << 10;

    private readonly WebApplication _app;
    private readonly ConsoleLogin _login;

    private ConsoleServer(IConsole console, ConsoleLogin login, TimeProvider clock)
    {
        _login = login;
        // This builder reads no file and no environment variable, and it logs nothing.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = MaxFormLength;
            login.Listen(kestrel);
        });
        AddServices(builder.Services.AddSingleton(console).AddSingleton(clock));
        _app = builder.Build();
        _app.Use(GuardAsync).UseRouting().UseAuthentication().Use(RequireLoginAsync);
        var assets = typeof(ConsoleServer).Assembly;
        MapAsset(Style, "text/css", EmbeddedFiles.Read("report.css") + EmbeddedFiles.Read("console.css", assets));
        MapAsset(Script, "text/javascript", EmbeddedFiles.Read("live.js", assets));
        _app.MapPost("/logout", LogOutAsync);
        login.MapLogin(_app);
        console.MapPages(_app);
    }

    /// <summary>The address of the first page, on loopback.</summary>
    public Uri Address => new($"{_app.Urls.First()}{_login.Root}/");

    /// <exception cref="FaultException">FA-8300: the server cannot listen.</exception>
    public static async Task<ConsoleServer> StartAsync(IConsole console, ConsoleLogin login, TimeProvider clock)
    {
        var server = new ConsoleServer(console, login, clock);
        try
        {
            await server._app.StartAsync();
            return server;
        }
        catch (Exception e) when (e.GetBaseException().GetBaseException() is SocketException cause)
        {
            await server._app.DisposeAsync();
            throw new FaultException(new Fault(ConsoleFaults.ConsoleUnavailable,
                $"The console could not open its port: {cause.Message.TrimEnd('.')}.", "", "Choose another port."));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync(new CancellationToken(canceled: true));
        await _app.DisposeAsync();
    }

    private void AddServices(IServiceCollection services)
    {
        services.AddRouting().AddSingleton<IHostLifetime, NoSignals>();
        services.Configure<RouteHandlerOptions>(handlers => handlers.ThrowOnBadRequest = true);
        services.AddDataProtection().UseEphemeralDataProtectionProvider();
        // The key ring would be created in the user's home folder when the server starts, although nothing uses it.
        foreach (var unused in services.Where(service => service.ServiceType == typeof(IHostedService)
            && service.ImplementationType?.Name == "DataProtectionHostedService").ToList())
            services.Remove(unused);
        services.AddAntiforgery(forms =>
        {
            forms.FormFieldName = "token";
            forms.HeaderName = null;
            forms.Cookie.Name = "fedactors-forms";
            forms.Cookie.SameSite = SameSiteMode.Lax;
            forms.Cookie.SecurePolicy = CookieSecurePolicy.SameAsRequest;
        });
        var login = services.AddAuthentication(CookieAuthenticationDefaults.AuthenticationScheme).AddCookie(cookie =>
        {
            cookie.Cookie.Name = "fedactors-session";
            cookie.Events = new LoginCookies();
            cookie.ExpireTimeSpan = _login.Lifetime;
            // A page that refreshes itself must not keep its login alive.
            cookie.SlidingExpiration = false;
        });
        _login.AddLogin(login);
    }

    private void MapAsset(string path, string type, string text) =>
        _app.MapGet(path, () => Results.Text(text, $"{type}; charset=utf-8")).AllowAnonymous();

    private async Task GuardAsync(HttpContext context, RequestDelegate next)
    {
        var headers = context.Response.Headers;
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-store";
        headers["Referrer-Policy"] = "no-referrer";
        var request = context.Request;
        if (!_login.AcceptsHost(request.Host.Host))
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            await context.Response.WriteAsync($"{ConsoleRequest.UnknownPage}\n");
            return;
        }
        // A page from before a restart has another root. Its answer is styled, but must not reveal today's root.
        var isInside = request.Path.StartsWithSegments(_login.Root, out var rest);
        if (isInside)
            (request.PathBase, request.Path) = (_login.Root, rest);
        try
        {
            if (isInside || request.Path.Value is Style or Script)
                await next(context);
            else
                await _login.AskForLoginAsync(context);
        }
        catch (BadHttpRequestException)
        {
            await new ConsoleRequest(context).WriteErrorPageAsync(new FaultException(ConsoleRequest.UnknownPage));
        }
        catch (FaultException refused)
        {
            await new ConsoleRequest(context).WriteErrorPageAsync(refused);
        }
        catch (Exception e) when (!context.RequestAborted.IsCancellationRequested)
        {
            // The exception's message could quote data.
            await new ConsoleRequest(context)
                .WriteErrorPageAsync(new FaultException(new Fault(InternalFaults.Unexpected,
                $"An unexpected error occurred: {UnexpectedError.Locate(e)}.", "",
                "Try again. If the error persists, please report it.")));
        }
    }

    private async Task RequireLoginAsync(HttpContext context, RequestDelegate next)
    {
        var endpoint = context.GetEndpoint();
        if (endpoint?.Metadata.GetMetadata<IAllowAnonymous>() is null && context.User.Identity?.IsAuthenticated != true)
        {
            await _login.AskForLoginAsync(context);
            return;
        }
        if (endpoint is not RouteEndpoint)
            throw new FaultException(ConsoleRequest.UnknownPage);
        if (!await context.RequestServices.GetRequiredService<IAntiforgery>().IsRequestValidAsync(context))
            throw new FaultException(new Fault(ConsoleFaults.FormNotGenuine,
                "This form belongs to a different login session. Nothing was changed.", "", "Reload the page."));
        await next(context);
    }

    private static async Task LogOutAsync(HttpContext context)
    {
        await context.SignOutAsync();
        context.User = new ClaimsPrincipal();
        await new ConsoleRequest(context).Show<Farewell>("You have logged out", "You can close this window.")
            .ExecuteAsync(context);
    }

    // The program around the console handles Ctrl+C.
    private sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
