using FedActors.Runtime.Transport;

namespace FedActors.Client.Connection;

/// <summary>Tells a person how her command is going.</summary>
/// <param name="Say">Receives each line.</param>
public sealed record ProgressLog(Action<string> Say, TimeProvider Clock)
{
    /// <summary>Says something that the person should know, but need not act on.</summary>
    public void Note(string text) => Say($"note: {text}");

    /// <inheritdoc cref="TransferProgress" path="/param[@name='activity']"/>
    public TransferProgress FollowTransfer(string activity) => new(activity, Say, Clock);
}
