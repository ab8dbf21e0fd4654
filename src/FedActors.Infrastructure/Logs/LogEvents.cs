namespace FedActors.Infrastructure.Logs;

/// <summary>
/// Stable tags that begin every log message that a program reacts to, so that the wording after them is free to change.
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
