using System.Net;
using System.Security.Claims;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Web.Server;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace FedActors.Node.Hosting;

/// <summary>A door on a hospital's intranet, with TLS. The hospital's own provider of OpenID Connect logs people in.
/// Only the members of one group get a login.</summary>
internal sealed class OidcLogin : ConsoleLogin
{
    private const int MaxNameLength = 100;
    private const string Where = "node.hospital.console.intranet";

    private static readonly string[] NameClaims = ["name", "preferred_username", "email"];

    private readonly OidcOptions _options;
    private readonly string _secret;
    private readonly HttpsConnectionAdapterOptions _tls;

    /// <exception cref="FaultException">The certificate, its key or the client's secret cannot be read.</exception>
    public OidcLogin(OidcOptions options, TimeSpan lifetime) : base(lifetime)
    {
        _options = options;
        _secret = PrivateFile.ReadPassword(options.ClientSecretFile);
        try
        {
            using var pem = X509Certificate2.CreateFromPemFile(options.Certificate, options.Key);
            _tls = new HttpsConnectionAdapterOptions
            {
                // Windows cannot use a key that was read from PEM.
                ServerCertificate = X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), null),
                ServerCertificateChain = [],
            };
            _tls.ServerCertificateChain.ImportFromPemFile(options.Certificate);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException
            or ArgumentException)
        {
            throw new FaultException(new Fault(ConsoleFaults.ConsoleUnavailable,
                "The console's certificate or its key cannot be read.", Where,
                "Specify a certificate and its matching key as two PEM files."));
        }
    }

    protected override void Listen(KestrelServerOptions kestrel) =>
        kestrel.Listen(IPAddress.Parse(_options.Listen), _options.Address.Port, listen => listen.UseHttps(_tls));

    protected override bool AcceptsHost(string host) =>
        host.Equals(_options.Address.Host, StringComparison.OrdinalIgnoreCase);

    protected override void AddLogin(AuthenticationBuilder login) => login.AddOpenIdConnect(provider =>
    {
        provider.Authority = _options.Authority.AbsoluteUri;
        provider.RequireHttpsMetadata = !_options.Authority.IsLoopback;
        provider.BackchannelHttpHandler = new SocketsHttpHandler { Proxy = new HubProxy(ProxyOptions.OfSystem) };
        provider.ClientId = _options.ClientId;
        provider.ClientSecret = _secret;
        provider.ResponseType = "code";
        provider.ResponseMode = "query";
        provider.MapInboundClaims = false;
        provider.GetClaimsFromUserInfoEndpoint = true;
        provider.ClaimActions.MapJsonKey(_options.GroupClaim, _options.GroupClaim);
        foreach (var claim in NameClaims)
            provider.ClaimActions.MapUniqueJsonKey(claim, claim);
        provider.Scope.Clear();
        foreach (var scope in _options.Scopes.Prepend("openid").Distinct())
            provider.Scope.Add(scope);
        provider.Events.OnTicketReceived = Admit;
        provider.Events.OnRemoteFailure = _ => throw Refuse("Login with your identity provider failed.");
    });

    // A form's content would be lost on the way through the provider.
    protected override async Task AskForLoginAsync(HttpContext context)
    {
        if (!HttpMethods.IsGet(context.Request.Method) || context.Request.Headers["Sec-Fetch-Mode"] == "cors")
            throw Refuse("Your login has expired. Nothing was changed.");
        try
        {
            await context.ChallengeAsync(OpenIdConnectDefaults.AuthenticationScheme);
        }
        catch (Exception e)
            when (e is InvalidOperationException or HttpRequestException or OpenIdConnectProtocolException)
        {
            throw Refuse("The node cannot reach your provider, or the provider refuses this client.");
        }
    }

    // The login holds only the name for the record. A person can choose their name, but not their subject.
    private Task Admit(TicketReceivedContext ticket)
    {
        var person = ticket.Principal!;
        if (!person.HasClaim(_options.GroupClaim, _options.Group))
            throw Refuse("Your identity provider does not list you among this hospital's data officers.");
        var subject = person.FindFirstValue("sub")!;
        var name = NameClaims.Select(person.FindFirstValue).FirstOrDefault(text => !string.IsNullOrWhiteSpace(text));
        var shortName = string.Concat((name ?? "").EnumerateRunes().Take(MaxNameLength));
        var officer = UntrustedText.Sanitize(name is null ? subject : $"{shortName} ({subject})");
        ticket.Principal = new ClaimsPrincipal(new ClaimsIdentity([new(ClaimTypes.Name, officer)], "oidc"));
        return Task.CompletedTask;
    }

    private static FaultException Refuse(string what) => new(new Fault(ConsoleFaults.LoginNeeded, what,
        Where, "Open the console's first page to log in again. If that does not help, ask the node's operator."));
}
