using FedActors.Protocol.Text;

namespace FedActors.Web.Components;

/// <summary>A page of a console, with everything around it.</summary>
/// <param name="Page">A component whose parameter <c>View</c> takes <paramref name="View"/>.</param>
/// <param name="Root">The path that all links start from. It ends with a slash.</param>
public sealed record PageFrame(string Site, string Title, Type Page, object View, string Root, DateTimeOffset Now)
{
    /// <summary>The <see cref="MaxItems"/> of a page, unless the person has asked for all.</summary>
    public const int UsualItems = 30;

    /// <summary>The most items of a list that grows with every job.</summary>
    public int MaxItems { get; init; } = UsualItems;

    /// <summary>The address of this page with whole lists, from <see cref="Root"/>.</summary>
    public string PathOfAll { get; init; } = "";

    /// <summary>Who has logged in; null if nobody has.</summary>
    public string? Person { get; init; }

    public IReadOnlyList<MenuItem> Menu { get; init; } = [];

    /// <summary>The first part of the page's path.</summary>
    public string Section { get; init; } = "";

    /// <summary>The page's own path, from <see cref="Root"/>.</summary>
    public string Path { get; init; } = "";

    /// <summary>The <see cref="Path"/> of the page whose form this page answers; null if it answers none.</summary>
    public string? FormPage { get; init; }

    /// <summary>What the person's last form has done; null if this page follows no form.</summary>
    public string? Confirmation { get; init; }

    /// <summary>Whether this is an error page that loads itself again until the error is over.</summary>
    public bool Retries { get; init; }

    /// <summary>Proves that a form comes from this login.</summary>
    public string FormToken { get; init; } = "";

    /// <summary>A sentence for the top of every page, such as that the hub is away; null if all is well.</summary>
    public string? Alarm { get; init; }

    /// <summary>A sentence for the end of every page; null if there is none.</summary>
    public string? Footnote { get; init; }

    /// <summary>A time for people: how long ago it was, or its day.</summary>
    public string Ago(DateTimeOffset at) => (Now - at) switch
    {
        { TotalMinutes: < 1 } => "just now",
        { TotalHours: < 2 } past => $"{NumberText.Plural((long)past.TotalMinutes, "minute")} ago",
        { TotalDays: < 2 } past => $"{(long)past.TotalHours} hours ago",
        var past => $"{(long)past.TotalDays} days ago",
    };
}

/// <param name="Path">From <see cref="PageFrame.Root"/>; empty for the first page.</param>
public sealed record MenuItem(string Name, string Path);
