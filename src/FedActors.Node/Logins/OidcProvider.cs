using System.IdentityModel.Tokens.Jwt;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Claims;
using System.Text;
using System.Text.Encodings.Web;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace FedActors.Node.Logins;

/// <summary>Sends requests to a provider of OpenID Connect. The client's secret travels in a header, which is the
/// standard's default. If the provider refuses that, it travels in the form.</summary>
internal sealed class OidcBackchannel()
    : DelegatingHandler(new SocketsHttpHandler { Proxy = new HubProxy(ProxyOptions.OfSystem) })
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Content is not FormUrlEncodedContent content)
            return await base.SendAsync(request, cancellationToken);
        var form = QueryHelpers.ParseQuery(await content.ReadAsStringAsync(cancellationToken))
            .ToDictionary(field => field.Key, field => $"{field.Value}");
        form.Remove("client_secret", out var secret);
        var login = $"{WebUtility.UrlEncode(form["client_id"])}:{WebUtility.UrlEncode(secret)}";
        using var basic = new HttpRequestMessage(request.Method, request.RequestUri);
        basic.Content = new FormUrlEncodedContent(form);
        basic.Headers.Authorization =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        var answer = await base.SendAsync(basic, cancellationToken);
        if (!await RefusesClientAsync(answer))
            return answer;
        answer.Dispose();
        return await base.SendAsync(request, cancellationToken);
    }

    public static async Task<bool> RefusesClientAsync(HttpResponseMessage answer)
    {
        if (answer.StatusCode != HttpStatusCode.BadRequest)
            return answer.StatusCode == HttpStatusCode.Unauthorized;
        // The standard's errors are invalid_client and unauthorized_client.
        return (await answer.Content.ReadAsStringAsync()).Contains("_client\"", StringComparison.Ordinal);
    }
}

/// <summary>Asks for user info only if the ID token lacks something. Some providers refuse that request.</summary>
internal sealed class SparingOidcHandler(
    string groupClaim, IOptionsMonitor<OpenIdConnectOptions> options, ILoggerFactory logs)
    : OpenIdConnectHandler(options, logs, HtmlEncoder.Default, UrlEncoder.Default)
{
    protected override async Task<HandleRequestResult> GetUserInformationAsync(
        OpenIdConnectMessage message, JwtSecurityToken jwt, ClaimsPrincipal principal,
        AuthenticationProperties properties)
    {
        var hasGroups = principal.HasClaim(claim => claim.Type == groupClaim);
        var withoutInfo = HandleRequestResult.Success(new AuthenticationTicket(principal, properties, Scheme.Name));
        if (hasGroups && OidcLogin.FindName(principal) is not null)
            return withoutInfo;
        try
        {
            return await base.GetUserInformationAsync(message, jwt, principal, properties);
        }
        catch (HttpRequestException) when (hasGroups)
        {
            return withoutInfo;
        }
    }
}
