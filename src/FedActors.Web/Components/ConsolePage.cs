using Microsoft.AspNetCore.Components;

namespace FedActors.Web.Components;

/// <summary>The content of a console's page. It only shows its view.</summary>
public abstract class ConsolePage<TView> : ComponentBase
{
    [Parameter]
    [EditorRequired]
    public TView View { get; set; } = default!;

    [CascadingParameter]
    public PageFrame Frame { get; set; } = null!;

    protected static string Join<T>(IEnumerable<T> items) => string.Join(", ", items);

    protected static string Day(DateTimeOffset at) => Invariant($"{at.UtcDateTime:yyyy-MM-dd}");

    protected static string Time(DateTimeOffset at) => Invariant($"{at.UtcDateTime:yyyy-MM-dd HH:mm} UTC");

    /// <summary>A name as one part of a link.</summary>
    protected static string Part(string name) => Uri.EscapeDataString(name);
}
