namespace FedActors.Infrastructure.Logs;

/// <summary>Event tags. One begins each log message that a program reacts to, so the words after it can change.
/// </summary>
public static class LogEvents
{
    /// <summary>The node's start goes on.</summary>
    public const string Starting = "#starting";

    /// <summary>The management endpoint is open.</summary>
    public const string Listening = "#listening";

    /// <summary>The node has become the hub's leader.</summary>
    public const string Leading = "#leading";

    /// <summary>A study or result waits for the data officer.</summary>
    public const string Approval = "#approval";

    /// <summary>A large file is on its way.</summary>
    public const string Transfer = "#transfer";
}
