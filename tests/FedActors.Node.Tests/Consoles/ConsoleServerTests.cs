using System.Net;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Web.Components;
using FedActors.Web.Server;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests.Consoles;

/// <summary>The checks that every request to a console passes.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ConsoleServerTests : IConsole
{
    private static readonly TimeSpan Session = TimeSpan.FromHours(1);

    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private LoginLinks _links = null!;
    private ConsoleServer _server = null!;
    private string _text = "Welcome.";
    private int _changes;

    public string Site => "test";

    public IReadOnlyList<MenuItem> Menu => [];

    public void MapPages(IEndpointRouteBuilder routes)
    {
        routes.MapGet(
            "/", (ConsoleRequest visit) =>
                visit.Show<Problem>(_text, (Fault[])[new(InputFaults.Usage, _text, "", "")]));
        routes.MapGet("/numbered", (int number) => Results.NoContent());
        routes.MapGet("/broken", string () => throw new InvalidOperationException("Mrs Miller, 54"));
        routes.MapPost("/change", (ConsoleRequest request) =>
        {
            _changes++;
            return request.RedirectTo("", "You changed it.");
        });
    }

    [SetUp]
    public async Task StartAsync()
    {
        _links = new LoginLinks(Directory.CreateTempSubdirectory("fedactors-").FullName, _clock);
        _server = await ConsoleServer.StartAsync(this, new OneTimeLinkLogin(0, _links.Redeem, Session), _clock);
        _links.Announce(_server.Address);
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _server.DisposeAsync();
        _links.Announce(null);
    }

    [Test]
    public async Task A_link_logs_one_person_in_even_if_many_use_it_at_once()
    {
        var link = _links.Issue("ada")!;

        var answers = await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            using var client = new ConsoleClient(link);
            return await client.LogInAsync();
        }));

        Assert.That(
            answers.Select(answer => answer.Status).Order(), Is.EqualTo((int[])[200, .. Enumerable.Repeat(401, 7)]));
        Assert.That(answers.Single(answer => answer.Status == 200).Html, Does.Contain("ada"));
    }

    [Test]
    public async Task An_unused_link_expires()
    {
        using var client = new ConsoleClient(_links.Issue("ada")!);
        _clock.Advance(LoginLinks.Lifetime);

        Assert.That((await client.LogInAsync()).Status, Is.EqualTo(401));
    }

    [Test]
    public async Task Without_a_login_there_is_no_page_and_no_form()
    {
        using var client = new ConsoleClient(_links.Issue("ada")!);

        Assert.That((await client.GetAsync("")).Html, Does.Contain("FA-8301").And.Not.Contain(_text));
        Assert.That((await client.PostAsync("change", "")).Status, Is.EqualTo(401));
        Assert.That(_changes, Is.Zero);
    }

    [Test]
    public async Task A_session_expires_although_its_page_keeps_loading()
    {
        using var client = await LogInAsync("ada");

        _clock.Advance(Session * 0.9);
        Assert.That((await client.GetAsync("")).Status, Is.EqualTo(200));
        _clock.Advance(Session * 0.2);
        Assert.That((await client.GetAsync("")).Status, Is.EqualTo(401));
    }

    [Test]
    public async Task A_logout_also_ends_a_stolen_copy_of_the_cookie()
    {
        using var client = await LogInAsync("ada");
        using var thief = CopyCookies(client);
        Assert.That((await thief.GetAsync("")).Status, Is.EqualTo(200));

        await client.SubmitAsync("logout");

        Assert.That((await thief.GetAsync("")).Status, Is.EqualTo(401));
    }

    [Test]
    public async Task A_planted_cookie_does_not_become_that_of_the_next_person()
    {
        using var eve = await LogInAsync("eve");
        using var victim = CopyCookies(eve);

        Assert.That((await victim.GetAsync($"{_links.Issue("Lovelace")}")).Html, Does.Contain("Lovelace"));

        Assert.That((await eve.GetAsync("")).Html, Does.Not.Contain("Lovelace"));
    }

    [Test]
    public async Task A_form_needs_the_token_of_its_own_session()
    {
        using var ada = await LogInAsync("ada");
        using var eve = await LogInAsync("eve");

        Assert.That((await ada.PostAsync("change", "")).Status, Is.EqualTo(403));
        Assert.That((await ada.PostAsync("change", await eve.ReadTokenAsync())).Status, Is.EqualTo(403));
        Assert.That((await ada.GetAsync("change")).Status, Is.EqualTo(404));
        Assert.That(_changes, Is.Zero);
        Assert.That((await ada.SubmitAsync("change")).Status, Is.EqualTo(200));
        Assert.That(_changes, Is.EqualTo(1));
    }

    [Test]
    public async Task A_site_that_points_its_name_at_this_machine_gets_nothing()
    {
        var link = _links.Issue("ada")!;
        using var client = new ConsoleClient(link);

        Assert.That((await client.GetAsync($"{link}", host: "evil.example")).Status, Is.EqualTo(404));
    }

    [Test]
    public async Task Hostile_text_stays_text_under_a_policy_without_inline_code()
    {
        _text = "</title><script>alert(1)</script>\u202E\U000E0041evil";
        using var client = await LogInAsync("\"><img src=x>");

        var page = await client.GetAsync("");

        Assert.That(page.Html, Does.Contain("&lt;script&gt;alert(1)&lt;/script&gt;evil").And.Not.Contain("<img"));
        Assert.That(page.Headers, Does.Contain("default-src 'none'").And.Contain("frame-ancestors 'none'"));
        Assert.That(page.Headers, Does.Not.Contain("unsafe"));
    }

    [Test]
    public async Task An_unexpected_error_does_not_show_its_message()
    {
        using var client = await LogInAsync("ada");

        var page = await client.GetAsync("broken");

        Assert.That(page.Status, Is.EqualTo(500));
        Assert.That(page.Html, Does.Contain("FA-").And.Not.Contain("Miller"));
    }

    [Test]
    public async Task A_form_is_confirmed_once()
    {
        using var client = await LogInAsync("ada");

        Assert.That((await client.SubmitAsync("change")).Html, Does.Contain("You changed it."));
        Assert.That((await client.GetAsync("")).Html, Does.Not.Contain("You changed it."));
    }

    [TestCase("numbered")]
    [TestCase("numbered?number=abc")]
    [TestCase("numbered?number=99999999999")]
    [TestCase("nowhere/at/all")]
    public async Task A_bad_address_gives_a_page_that_says_so(string path)
    {
        using var client = await LogInAsync("ada");

        var page = await client.GetAsync(path);

        Assert.That((page.Status, page.Html.Contains("FA-8304")), Is.EqualTo((404, true)));
    }

    [Test]
    public async Task A_page_from_before_a_restart_is_styled_and_does_not_reveal_the_new_root()
    {
        using var client = new ConsoleClient(_links.Issue("ada")!);

        var page = await client.GetAsync("/0123456789abcdef/studies");

        Assert.That(page.Html, Does.Contain("Your session has ended").And.Contain("<base href=\"/\"")
            .And.Not.Contain(_server.Address.AbsolutePath));
        Assert.That((await client.GetAsync("/style.css")).Status, Is.EqualTo(200));
        Assert.That((await client.GetAsync($"/{_links.Issue("ada")!.Segments[^2]}x")).Status, Is.EqualTo(401));
    }

    [TestCase("'study show' lists its jobs.", "The study's page lists its jobs.")]
    [TestCase("It is old. Run 'study show' and decide.", "It is old. Open the study's page and decide.")]
    [TestCase("See 'fedactors job list'.", "See the Jobs page.")]
    [TestCase("Run 'fedactors study amend'.", "Run 'fedactors study amend'.")]
    public void Advice_names_a_page_instead_of_the_command_that_prints_it(string fix, string expected) =>
        Assert.That(BrowserAdvice.AdaptFix(fix), Is.EqualTo(expected));

    private ConsoleClient CopyCookies(ConsoleClient owner)
    {
        var other = new ConsoleClient(_links.Issue("nobody")!);
        foreach (Cookie cookie in owner.Cookies.GetAllCookies())
            other.Cookies.Add(new Cookie(cookie.Name, cookie.Value, cookie.Path, cookie.Domain));
        return other;
    }

    private async Task<ConsoleClient> LogInAsync(string person)
    {
        var client = new ConsoleClient(_links.Issue(person)!);
        Assert.That((await client.LogInAsync()).Status, Is.EqualTo(200));
        return client;
    }
}
