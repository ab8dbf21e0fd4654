using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Infrastructure.Storage;
using FedActors.Simulation.Rehearsals;
using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

/// <summary>The login with OpenID Connect, against npm's <c>oidc-provider</c>.</summary>
[Category(Needs.Browser)]
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class IntranetTests : StudyFixture
{
    private const string NodeJs = "/usr/bin/node";

    private static readonly string Provider =
        Path.Combine(Checkout.Root, "tests", "FedActors.EndToEnd.Tests", "Consoles", "provider");

    [Test]
    public async Task Only_a_member_of_the_group_can_approve_and_the_record_names_her()
    {
        Needs.RequireProgram(NodeJs, "nodejs");
        Assert.That(Path.Combine(Provider, "node_modules"), Does.Exist, $"Run 'npm ci' in {Provider}.");
        var (providerPort, port) = (FreePorts.Reserve(), FreePorts.Reserve());
        using var provider = new Fedactors.RunningProcess(
            NodeJs, [Path.Combine(Provider, "provider.mjs"), $"{providerPort}", $"{port}"]);
        await using var browser = await Chromium.StartAsync();
        await StartAsync();
        await Federation.StopAsync("paris");
        await Federation.StartHospital("paris", WriteIntranet(providerPort, port));
        Propose("table", "analysis = describe");
        Assert.That(() => provider.Printed, Does.Contain("listening").After(60_000, 50), provider.Heard);
        var approval = new Uri($"https://localhost:{port}/studies/trial/approval");

        var stranger = await LogInAsync(browser, approval, "eve");
        await stranger.SeeAsync("does not list you among this hospital's data officers");
        Assert.That(await stranger.Context.CookiesAsync(), Has.None.Property("Name").EqualTo("fedactors-session"));
        await browser.InspectAsync(stranger, "intranet-refused");

        var officer = await LogInAsync(browser, approval, "ada");
        await officer.SubmitAsync("Approve");

        Assert.That($"{Decide("paris", "show trial")}", Does.Contain("Ada Lovelace (ada)"));
        Assert.That(ListAnswers, Is.EqualTo("pending pending approved").After(60_000, 50));
        Assert.That(AskDoctor(), Does.Contain("accepts the client"));
        PrivateFile.WriteAllText(Office.PathOf("paris", "client.secret"), "another");
        Assert.That(AskDoctor(), Does.Contain("refuses the client"));

        string AskDoctor() =>
            Fedactors.RunHere("doctor", "--json", "--config", Office.PathOf("paris", "node.conf")).Output;
    }

    private static async Task<IPage> LogInAsync(Chromium browser, Uri address, string person)
    {
        var page = await browser.OpenAsync(address);
        await page.FillAsync("[name=login]", person);
        await page.FillAsync("[name=password]", "any");
        await page.SubmitAsync("Sign-in");
        await page.SubmitAsync("Continue");
        return page;
    }

    // Returns the section of the node file.
    private string WriteIntranet(int providerPort, int port)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText(Office.PathOf("paris", "console.pem"), certificate.ExportCertificatePem());
        PrivateFile.WriteAllText(Office.PathOf("paris", "console.key"), key.ExportPkcs8PrivateKeyPem());
        PrivateFile.WriteAllText(Office.PathOf("paris", "client.secret"), "only-for-this-test");
        return $$"""
            console.intranet {
              address = "localhost:{{port}}", listen = "127.0.0.1", certificate = console.pem, key = console.key
              authority = "http://127.0.0.1:{{providerPort}}", client-id = console, client-secret-file = client.secret
              group = data-officers
            }
            """;
    }
}
