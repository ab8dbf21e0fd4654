namespace FedActors.Node.Monitoring;

/// <summary>Finds what waits for a person at this node. The webhook and the metrics both report it.</summary>
internal interface IAlertSource
{
    /// <summary>Every <see cref="Alert.Kind"/> that this node can have.</summary>
    IReadOnlyList<string> Kinds { get; }

    /// <exception cref="Protocol.Faults.FaultException">The node cannot tell now.</exception>
    Task<IReadOnlyList<Alert>> ListAsync(CancellationToken cancellationToken);
}

/// <summary>Something that waits. It holds names only, and no words of a researcher.</summary>
/// <param name="Name">Of the study or the job.</param>
/// <param name="Text">What waits, and what to do.</param>
internal sealed record Alert(string Kind, string Name, DateTimeOffset Since, string Text)
{
    /// <summary>Whether a person should hear of it now.</summary>
    public bool IsDue { get; init; } = true;
}
