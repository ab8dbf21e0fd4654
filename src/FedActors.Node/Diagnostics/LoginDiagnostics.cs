using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Logins;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Web.Server;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.IdentityModel.Protocols;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace FedActors.Node.Diagnostics;

/// <summary>Checks the console on a hospital's intranet as far as is possible without a person: its files, and whether
/// the provider of OpenID Connect answers, knows this client and agrees on the time.</summary>
internal sealed class LoginDiagnostics(DoctorReport report, OidcOptions options, TimeProvider clock)
{
    private const string Check = "identity provider";

    public async Task CheckAsync()
    {
        var login = report.Check("console certificate",
            () => new OidcLogin(options, TimeSpan.Zero, NullLogger.Instance), _ => "it and its key can be read");
        if (login is null)
            return;
        try
        {
            await AskProviderAsync();
        }
        catch (Exception e) when (e is IOException or HttpRequestException or ArgumentException
            or OperationCanceledException or InvalidOperationException)
        {
            Fail($"{options.Authority} does not answer as a provider of OpenID Connect: {e.GetBaseException().Message}",
                "authority", "Write the provider's issuer address, and check that this machine can reach it.");
        }
    }

    // A provider checks the client before the code, so a made-up code shows whether the secret is right.
    private async Task AskProviderAsync()
    {
        using var http = new HttpClient(new OidcBackchannel()) { Timeout = TimeSpan.FromSeconds(15) };
        var provider = await OpenIdConnectConfigurationRetriever.GetAsync(
            $"{options.Authority.AbsoluteUri.TrimEnd('/')}/.well-known/openid-configuration",
            new HttpDocumentRetriever(http) { RequireHttps = !options.Authority.IsLoopback }, CancellationToken.None);
        using var form = new FormUrlEncodedContent(new Dictionary<string, string>
        {
            ["grant_type"] = "authorization_code",
            ["code"] = "doctor",
            ["redirect_uri"] = $"https://{options.Address}/signin-oidc",
            ["client_id"] = options.ClientId,
            ["client_secret"] = PrivateFile.ReadPassword(options.ClientSecretFile),
        });
        var asked = clock.GetUtcNow();
        using var answer = await http.PostAsync(provider.TokenEndpoint, form);
        if (await OidcBackchannel.RefusesClientAsync(answer))
            Fail($"The provider refuses the client '{options.ClientId}' or its secret.", "client-id",
                "Register a confidential client with this id, and write its secret to client-secret-file.");
        else
            report.Add(Check, $"{options.Authority} answers, and accepts the client '{options.ClientId}'");
        if (answer.Headers.Date is { } said)
            new ClockDiagnostics(report, clock).Compare("the provider's", asked, said);
    }

    private void Fail(string what, string key, string fix) => report.Fail(Check, new Fault(
        ConsoleFaults.ConsoleUnavailable, UntrustedText.Sanitize(what), $"node.hospital.console.intranet.{key}", fix));
}
