using FedActors.Infrastructure.Transport;

namespace FedActors.Client.Connection;

/// <summary>Reports a command's progress to the user.</summary>
/// <param name="WriteLine">Receives each line.</param>
public sealed record ProgressLog(Action<string> WriteLine, TimeProvider Clock)
{
    /// <summary>Whether to leave out routine lines. They would stay in the output of each notebook cell.</summary>
    public bool IsBrief { get; init; }

    /// <summary>Also receives each note, for a caller that keeps them.</summary>
    public Action<string>? OnNote { get; init; }

    /// <summary>Receives a running job's progress, which <see cref="WriteLine"/> then leaves out.</summary>
    public Action<JobProgress>? OnProgress { get; init; }

    /// <summary>Says something that a brief log leaves out.</summary>
    public void Detail(string text)
    {
        if (!IsBrief)
            WriteLine(text);
    }

    /// <summary>Says something that the person should know, but need not act on.</summary>
    public void Note(string text)
    {
        OnNote?.Invoke(text);
        WriteLine($"note: {text}");
    }

    /// <inheritdoc cref="TransferProgress" path="/param[@name='activity']"/>
    public TransferProgress FollowTransfer(string activity) => new(activity, WriteLine, Clock);
}
