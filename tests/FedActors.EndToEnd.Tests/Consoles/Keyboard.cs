using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

/// <summary>What a person without a mouse does on a page. Each step waits until its target is there.</summary>
internal static class Keyboard
{
    public static Task FollowAsync(this IPage page, string link) =>
        LeaveByAsync(page, page.GetByRole(AriaRole.Link, new() { Name = link, Exact = true }));

    public static Task SubmitAsync(this IPage page, string button) =>
        LeaveByAsync(page, page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }));

    /// <summary>Takes a step that needs a reason.</summary>
    public static async Task ConfirmAsync(this IPage page, string verb, string reason)
    {
        await page.GetByText($"{verb}…").First.PressAsync("Enter");
        await page.Locator("details[open]").GetByLabel("Reason").FillAsync(reason);
        await page.SubmitAsync(verb);
    }

    public static Task SeeAsync(this IPage page, string text) => page.GetByText(text).First.WaitForAsync();

    private static async Task LeaveByAsync(IPage page, ILocator control)
    {
        var loaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        page.Load += (_, _) => loaded.TrySetResult();
        await control.First.PressAsync("Enter");
        await loaded.Task.WaitAsync(TimeSpan.FromMinutes(2));
    }
}
