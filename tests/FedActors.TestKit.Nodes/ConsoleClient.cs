using System.Net;
using System.Text.RegularExpressions;
using FedActors.Web.Components;

namespace FedActors.TestKit;

/// <summary>Visits a console without a browser. It keeps cookies, and sends whatever a test tells it to.</summary>
public sealed partial class ConsoleClient : IDisposable
{
    private readonly Uri _link;
    private readonly HttpClient _http;

    /// <param name="link">A login link. Nothing is sent before <see cref="LogInAsync"/>.</param>
    public ConsoleClient(Uri link)
    {
        _link = link;
        _http = new HttpClient(
            new SocketsHttpHandler { CookieContainer = Cookies })
        { BaseAddress = new Uri(link, "..") };
    }

    public CookieContainer Cookies { get; } = new();

    /// <summary>The login links that a program prints, once there are so many.</summary>
    public static Uri[] AwaitLinks(Fedactors.RunningProcess program, int count)
    {
        Assert.That(() => program.Ended.IsCompleted
            || Link().Count(program.Printed) >= count, Is.True.After(180_000, 50));
        Assert.That(program.Ended.IsCompleted, Is.False, program.Heard);
        return [.. Link().Matches(program.Printed).Select(match => new Uri(match.Value))];
    }

    public Task<Answer> LogInAsync() => GetAsync($"{_link}");

    public Task<Answer> GetAsync(string path, string? host = null) =>
        SendAsync(new HttpRequestMessage(HttpMethod.Get, path) { Headers = { Host = host } });

    /// <summary>Gets a file, or the page that says why there is none.</summary>
    public async Task<(int Status, byte[] Bytes)> DownloadAsync(string path)
    {
        using var answer = await _http.GetAsync(path);
        return ((int)answer.StatusCode, await answer.Content.ReadAsByteArrayAsync());
    }

    /// <summary>Sends a form with this session's token.</summary>
    public async Task<Answer> SubmitAsync(string path, string reason = "") =>
        await PostAsync(path, await ReadTokenAsync(), reason);

    /// <summary>Sends the approval that a page offers, with that page's hidden fields.</summary>
    public Task<Answer> ApproveAsync(Answer page, string path) =>
        PostAsync(path, Token().Match(page.Html).Groups[1].Value, seen: Seen().Match(page.Html).Groups[1].Value);

    /// <summary>Sends the form of a page that marks its first finding as checked.</summary>
    public Task<Answer> CheckFindingAsync(Answer page, string path, string column, string reason) =>
        SendAsync(new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new FormUrlEncodedContent(
            [
                new("token", Token().Match(page.Html).Groups[1].Value), new("column", column),
                new("seen", Seen().Match(page.Html).Groups[1].Value), new("reason", reason),
            ]),
        });

    public Task<Answer> PostAsync(string path, string token, string reason = "", string seen = "") =>
        SendAsync(new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new FormUrlEncodedContent([new("token", token), new("reason", reason), new("seen", seen)]),
        });

    /// <summary>Sends a form with this session's token and one other field.</summary>
    public async Task<Answer> SubmitFieldAsync(string path, string name, string value) =>
        await SendAsync(new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new FormUrlEncodedContent([new("token", await ReadTokenAsync()), new(name, value)]),
        });

    public async Task<string> ReadTokenAsync() => Token().Match((await GetAsync("")).Html).Groups[1].Value;

    public void Dispose() => _http.Dispose();

    private async Task<Answer> SendAsync(HttpRequestMessage request)
    {
        using var sent = request;
        using var answer = await _http.SendAsync(sent);
        var text = await answer.Content.ReadAsStringAsync();
        // Each page that any test opens is checked. A style sheet has variables that look like options.
        if (answer.Content.Headers.ContentType?.MediaType == "text/html")
            Assert.That(Markup().Replace(text, " ").Split('\n').Where(BrowserAdvice.NamesOption), Is.Empty);
        return new Answer((int)answer.StatusCode, text, $"{answer.Headers}");
    }

    [GeneratedRegex(@"http://127\.0\.0\.1:\d+/\w+/login/\w{32}")]
    private static partial Regex Link();

    [GeneratedRegex("name=\"token\" value=\"([^\"]+)\"")]
    private static partial Regex Token();

    [GeneratedRegex("name=\"seen\" value=\"([^\"]+)\"")]
    private static partial Regex Seen();

    [GeneratedRegex("<style.*?</style>|<[^>]*>", RegexOptions.Singleline)]
    private static partial Regex Markup();

    public sealed record Answer(int Status, string Html, string Headers);
}
