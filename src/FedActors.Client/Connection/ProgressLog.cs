using FedActors.Runtime.Transport;

namespace FedActors.Client.Connection;

/// <summary>Reports a command's progress to the user.</summary>
/// <param name="Say">Receives each line.</param>
public sealed record ProgressLog(Action<string> Say, TimeProvider Clock)
{
    /// <summary>Whether to leave out routine lines. They would stay in the output of each notebook cell.</summary>
    public bool IsBrief { get; init; }

    /// <summary>Says something that a brief log leaves out.</summary>
    public void Detail(string text)
    {
        if (!IsBrief)
            Say(text);
    }

    /// <summary>Says something that the person should know, but need not act on.</summary>
    public void Note(string text) => Say($"note: {text}");

    /// <inheritdoc cref="TransferProgress" path="/param[@name='activity']"/>
    public TransferProgress FollowTransfer(string activity) => new(activity, Say, Clock);
}
