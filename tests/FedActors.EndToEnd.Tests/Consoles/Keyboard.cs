using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

/// <summary>What a person without a mouse does on a page. Each step waits until its target is there.</summary>
internal static class Keyboard
{
    private const int MaxStops = 200;

    public static Task FollowAsync(this IPage page, string link) =>
        LeaveAsync(page, () => Find(page, AriaRole.Link, link).PressAsync("Enter"));

    public static Task SubmitAsync(this IPage page, string button) =>
        LeaveAsync(page, () => Find(page, AriaRole.Button, button).PressAsync("Enter"));

    /// <summary>Takes a step that needs a reason.</summary>
    public static async Task ConfirmAsync(this IPage page, string verb, string reason)
    {
        await page.PrepareAsync(verb, reason);
        await page.SubmitAsync(verb);
    }

    /// <summary>Opens a step that needs a reason, and types the reason. A live page then keeps the form as it is.
    /// </summary>
    public static async Task PrepareAsync(this IPage page, string verb, string reason)
    {
        await page.GetByText($"{verb}…").First.PressAsync("Enter");
        await page.Locator("details[open]").GetByLabel("Reason").FillAsync(reason);
    }

    /// <summary>As <see cref="ConfirmAsync"/>, but only the Tab key moves the focus.</summary>
    public static async Task ConfirmByTabAsync(this IPage page, string verb, string reason)
    {
        for (var stop = 0; await page.EvaluateAsync<string>("document.activeElement.innerText") != $"{verb}…"; stop++)
        {
            Assert.That(stop, Is.LessThan(MaxStops), $"The Tab key never reaches '{verb}'.");
            await page.Keyboard.PressAsync("Tab");
        }
        await page.Keyboard.PressAsync("Enter");
        await page.Keyboard.PressAsync("Tab");
        await page.Keyboard.TypeAsync(reason);
        await LeaveAsync(page, () => page.Keyboard.PressAsync("Enter"));
    }

    public static Task SeeAsync(this IPage page, string text) => page.GetByText(text).First.WaitForAsync();

    /// <summary>Waits until the action has loaded another page.</summary>
    public static async Task LeaveAsync(this IPage page, Func<Task> act)
    {
        var loaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        page.Load += (_, _) => loaded.TrySetResult();
        await act();
        await loaded.Task.WaitAsync(TimeSpan.FromMinutes(2));
    }

    private static ILocator Find(IPage page, AriaRole role, string name) =>
        page.GetByRole(role, new() { Name = name, Exact = true }).First;
}
