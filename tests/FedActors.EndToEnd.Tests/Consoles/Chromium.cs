using System.Collections.Concurrent;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

/// <summary>
/// A real browser without internet. It saves each page that it inspects in <c>artifacts/screenshots</c>.
/// </summary>
internal sealed class Chromium(IPlaywright playwright, IBrowser browser) : IAsyncDisposable
{
    private const int TimeoutMs = 120_000;

    // Playwright's WaitForLoadStateAsync misses an event that arrives between its check and its subscription.
    private const string WaitForLoad =
        "document.readyState === 'complete' || new Promise(resolve => addEventListener('load', () => resolve()))";

    private static readonly (string Name, int Width, ColorScheme Colours)[] Screens =
        [("narrow-dark", 360, ColorScheme.Dark), ("wide-light", 1100, ColorScheme.Light)];

    private readonly ConcurrentQueue<string> _complaints = [];

    public static async Task<Chromium> StartAsync()
    {
        var program = Needs.FindBrowser();
        var playwright = await Playwright.CreateAsync();
        return new Chromium(playwright, await playwright.Chromium.LaunchAsync(new() { ExecutablePath = program }));
    }

    /// <summary>Opens a window that shares no cookie with the others.</summary>
    public async Task<IPage> OpenAsync(Uri address)
    {
        var page = await browser.NewPageAsync(new() { IgnoreHTTPSErrors = true });
        page.SetDefaultTimeout(TimeoutMs);
        page.PageError += (_, error) => _complaints.Enqueue(error);
        page.Dialog += (_, dialog) => _complaints.Enqueue($"A script has run: {dialog.Message}");
        page.Console += (_, line) =>
        {
            if (line.Text.Contains("Content Security Policy", StringComparison.Ordinal))
                _complaints.Enqueue(line.Text);
        };
        page.Request += (_, request) =>
        {
            if (!new Uri(request.Url).IsLoopback)
                _complaints.Enqueue($"The page needs {request.Url}.");
        };
        await page.GotoAsync($"{address}");
        return page;
    }

    /// <summary>Asserts that axe finds no serious fault, and that the page fits each screen.</summary>
    public async Task InspectAsync(IPage page, string name)
    {
        await page.EvaluateAsync(WaitForLoad).WaitAsync(TimeSpan.FromMilliseconds(TimeoutMs));
        foreach (var (screen, width, colours) in Screens)
        {
            await page.SetViewportSizeAsync(width, 700);
            await page.EmulateMediaAsync(new() { ColorScheme = colours });
            await page.ScreenshotAsync(
                new() { Path = Locate($"{name}-{screen}.png"), FullPage = true, Caret = ScreenshotCaret.Initial });
            var faults = (await page.RunAxe()).Violations.Where(fault => fault.Impact is "serious" or "critical");
            Assert.That(faults.Select(fault => $"{fault.Id}: {fault.Nodes[0].Html}"), Is.Empty, $"{name}, {screen}");
            Assert.That(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), Is.AtMost(width), name);
        }
        Assert.That(_complaints, Is.Empty, name);
    }

    /// <summary>Inspects each page of a console's menu, and returns their names.</summary>
    public async Task<IReadOnlyList<string>> InspectMenuAsync(IPage page, string name)
    {
        var items = await page.Locator("header nav a").AllInnerTextsAsync();
        foreach (var item in items)
        {
            await page.FollowAsync(item);
            await InspectAsync(page, $"{name}-{item.Replace(' ', '-')}");
        }
        return items;
    }

    /// <summary>Saves the top of a page. The target <c>Pictures</c> copies it for the README.</summary>
    public static async Task TakePictureAsync(IPage page, string name, int height = 930)
    {
        await page.SetViewportSizeAsync(960, height);
        await page.EvaluateAsync("window.scrollTo(0, 0)");
        await page.ScreenshotAsync(new() { Path = Locate($"readme/{name}.png"), Caret = ScreenshotCaret.Initial });
    }

    public static string Locate(string picture) => Path.Combine(Checkout.Root, "artifacts", "screenshots", picture);

    public async ValueTask DisposeAsync()
    {
        await browser.DisposeAsync();
        playwright.Dispose();
    }
}
