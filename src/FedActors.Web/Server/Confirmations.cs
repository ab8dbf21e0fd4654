using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Web.Server;

/// <summary>Carries a form's confirmation to the page that follows it, in a cookie that nobody else can write.
/// </summary>
internal sealed class Confirmations(HttpContext context)
{
    private const string Cookie = "fedactors-confirmation";

    // A browser drops a cookie of more than 4 kB.
    private const int MaxLength = 600;

    private IDataProtector Protector => context.RequestServices.GetRequiredService<IDataProtectionProvider>()
        .CreateProtector(Cookie, context.User.Identity!.Name!);

    private CookieOptions Options => new()
    {
        Path = $"{context.Request.PathBase}/",
        HttpOnly = true,
        SameSite = SameSiteMode.Lax,
        Secure = context.Request.IsHttps,
    };

    public void Keep(string text) => context.Response.Cookies.Append(
        Cookie, Protector.Protect(string.Concat(text.EnumerateRunes().Take(MaxLength))), Options);

    /// <summary>Returns the confirmation once; null if there is none. A live page's refresh does not take it.</summary>
    public string? Take()
    {
        if (context.Request.Cookies[Cookie] is not { } kept || context.Request.Headers.ContainsKey("X-Refresh"))
            return null;
        context.Response.Cookies.Delete(Cookie, Options);
        try
        {
            return Protector.Unprotect(kept);
        }
        catch (CryptographicException)
        {
            // It is from another login.
            return null;
        }
    }
}
