using FedActors.Web.Components;
using Microsoft.AspNetCore.Routing;

namespace FedActors.Web.Server;

/// <summary>The pages that a <see cref="ConsoleServer"/> serves.</summary>
public interface IConsole
{
    /// <summary>The name of the hospital or the federation.</summary>
    string Site { get; }

    IReadOnlyList<MenuItem> Menu { get; }

    /// <inheritdoc cref="PageFrame.Alarm"/>
    string? Alarm => null;

    /// <inheritdoc cref="PageFrame.Footnote"/>
    string? Footnote => null;

    /// <summary>Adds the pages and the forms. A handler may throw a fault, which then becomes the page.</summary>
    void MapPages(IEndpointRouteBuilder routes);
}
