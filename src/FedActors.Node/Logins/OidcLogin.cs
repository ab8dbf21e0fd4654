using System.Security.Claims;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Hospital.Admin.Setup;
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
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace FedActors.Node.Logins;

/// <summary>A door on a hospital's intranet, with TLS. The hospital's own provider of OpenID Connect logs people in.
/// Only the members of one group get a login.</summary>
internal sealed class OidcLogin : ConsoleLogin
{
    private const int MaxNameLength = 100, MaxCauseLength = 500;
    private const string Where = "node.hospital.console.intranet";

    private static readonly string[] NameClaims = ["name", "preferred_username", "email"];

    private readonly OidcOptions _options;
    private readonly string _secret;
    private readonly HttpsConnectionAdapterOptions _tls;
    private readonly ILogger _log;

    /// <exception cref="FaultException">The certificate, its key or the client's secret cannot be read.</exception>
    public OidcLogin(OidcOptions options, TimeSpan lifetime, ILogger log) : base(lifetime)
    {
        _log = log;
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

    public static string? FindName(ClaimsPrincipal person) =>
        NameClaims.Select(person.FindFirstValue).FirstOrDefault(text => !string.IsNullOrWhiteSpace(text));

    protected override void Listen(KestrelServerOptions kestrel) => kestrel.Listen(
        ListenAddress.Choose(_options.Listen, _options.Address.Host), _options.Address.Port,
        listen => listen.UseHttps(_tls));

    protected override bool AcceptsHost(string host) =>
        host.Equals(_options.Address.Host, StringComparison.OrdinalIgnoreCase);

    protected override void AddLogin(AuthenticationBuilder login) => login.AddOpenIdConnect(Configure).Services
        .AddTransient<OpenIdConnectHandler>(services =>
            ActivatorUtilities.CreateInstance<SparingOidcHandler>(services, _options.GroupClaim));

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
            throw LogAndRefuse("The node cannot reach your provider, or the provider refuses this client.",
                e.GetBaseException().Message);
        }
    }

    private void Configure(OpenIdConnectOptions provider)
    {
        provider.Authority = _options.Authority.AbsoluteUri;
        provider.RequireHttpsMetadata = !_options.Authority.IsLoopback;
        provider.BackchannelHttpHandler = new OidcBackchannel();
        provider.ClientId = _options.ClientId;
        provider.ClientSecret = _secret;
        provider.ResponseType = "code";
        provider.MapInboundClaims = false;
        provider.GetClaimsFromUserInfoEndpoint = true;
        provider.ClaimActions.MapJsonKey(_options.GroupClaim, _options.GroupClaim);
        foreach (var claim in NameClaims)
            provider.ClaimActions.MapUniqueJsonKey(claim, claim);
        provider.Scope.Clear();
        foreach (var scope in _options.Scopes.Prepend("openid").Distinct())
            provider.Scope.Add(scope);
        provider.Events.OnTicketReceived = Admit;
        provider.Events.OnRedirectToIdentityProvider = ChooseResponseModeAsync;
        provider.Events.OnRemoteFailure = failed =>
            throw LogAndRefuse("Login with your identity provider failed.", failed.Failure?.Message ?? "");
    }

    // AD FS puts custom claims into the ID token only if it may post its answer.
    private static async Task ChooseResponseModeAsync(RedirectContext redirect)
    {
        var provider = await redirect.Options.ConfigurationManager!.GetConfigurationAsync(CancellationToken.None);
        redirect.ProtocolMessage.ResponseMode =
            provider.ResponseModesSupported.Contains("form_post") ? "form_post" : null;
    }

    // The login holds only the name for the record. A person can choose their name, but not their subject.
    private Task Admit(TicketReceivedContext ticket)
    {
        var person = ticket.Principal!;
        // Some providers send a group as its path.
        if (!person.HasClaim(_options.GroupClaim, _options.Group)
            && !person.HasClaim(_options.GroupClaim, $"/{_options.Group}"))
            throw LogAndRefuse(
                "Your identity provider does not list you among this hospital's data officers.", ExplainClaims(person));
        var subject = person.FindFirstValue("sub")!;
        var name = FindName(person);
        var shortName = string.Concat((name ?? "").EnumerateRunes().Take(MaxNameLength));
        var officer = UntrustedText.Sanitize(name is null ? subject : $"{shortName} ({subject})");
        ticket.Principal = new ClaimsPrincipal(new ClaimsIdentity([new(ClaimTypes.Name, officer)], "oidc"));
        return Task.CompletedTask;
    }

    // The values of claims are personal, so the log has only their names.
    private string ExplainClaims(ClaimsPrincipal person)
    {
        var names = string.Join(", ", person.Claims.Select(claim => claim.Type).Distinct());
        var groups = person.FindAll(_options.GroupClaim).Count();
        var finding = groups == 0
            ? $"The claim '{_options.GroupClaim}' is missing."
            : $"None of the {groups} values of the claim '{_options.GroupClaim}' is '{_options.Group}'.";
        if (person.HasClaim(claim => claim.Type == "_claim_names"))
            finding += " The provider left out a long claim. Have it send only the groups of this client.";
        return $"{finding} These claims arrived: {names}.";
    }

    private FaultException LogAndRefuse(string what, string cause)
    {
        _log.LogWarning("{Number}: a login to the console failed. {Cause}", ConsoleFaults.LoginNeeded.Code(),
            UntrustedText.Sanitize(string.Concat(cause.ReplaceLineEndings(" ").Take(MaxCauseLength))));
        return Refuse(what);
    }

    private static FaultException Refuse(string what) => new(new Fault(ConsoleFaults.LoginNeeded, what,
        Where, "Open the console's first page to log in again. If that does not help, ask the node's operator."));
}
