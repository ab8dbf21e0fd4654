using FedActors.Core.Steps;
using Microsoft.Extensions.Logging;

namespace FedActors;

/// <summary>Optional settings of a <see cref="FederationClient"/>.</summary>
public sealed class FederationClientOptions
{
    /// <summary>Your consortium's own analyses. Each hospital must have registered the same revisions.</summary>
    public IReadOnlyList<AnalysisKind> Analyses { get; init; } = [];

    /// <summary>The passphrase of the researcher's key; null if it has none.</summary>
    public string? Passphrase { get; init; }

    /// <summary>Receives the messages that the command line would print, at the level Information.</summary>
    public ILogger? Logger { get; init; }
}
