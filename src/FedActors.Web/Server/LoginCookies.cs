using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;

namespace FedActors.Web.Server;

/// <summary>Gives each login a number of its own, so that a logout also ends every copy of its cookie.</summary>
internal sealed class LoginCookies : CookieAuthenticationEvents
{
    private const string Number = "login";

    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromDays(30);

    // When the cookie of each ended login expires. Until then, a copy of it could return.
    private readonly ConcurrentDictionary<string, DateTimeOffset?> _ended = [];

    public override Task SigningIn(CookieSigningInContext context)
    {
        context.Properties.SetString(Number, RandomNumberGenerator.GetHexString(32));
        return Task.CompletedTask;
    }

    public override Task ValidatePrincipal(CookieValidatePrincipalContext context)
    {
        if (_ended.ContainsKey(context.Properties.GetString(Number)!))
            context.RejectPrincipal();
        return Task.CompletedTask;
    }

    public override async Task SigningOut(CookieSigningOutContext context)
    {
        var login = await context.HttpContext.AuthenticateAsync();
        var now = (context.Options.TimeProvider ?? TimeProvider.System).GetUtcNow();
        foreach (var expired in _ended.Where(ended => ended.Value < now - MaxClockSkew))
            _ended.TryRemove(expired);
        if (login.Properties?.GetString(Number) is { } number)
            _ended[number] = login.Properties.ExpiresUtc;
    }
}
