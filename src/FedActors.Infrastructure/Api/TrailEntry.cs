namespace FedActors.Infrastructure.Api;

/// <summary>One entry in the audit trail: a command and the user who issued it.</summary>
/// <param name="Object">The command's arguments.</param>
/// <param name="Outcome"><c>accepted</c>, or <c>refused</c> with the fault's number. <c>begun</c> if the hub has not
/// learned the outcome: the command may have taken effect.</param>
public sealed record TrailEntry(
    DateTimeOffset At, string Person, string Role, string Command, string Object, string Outcome)
{
    /// <summary>Identifies the entry.</summary>
    public string Id { get; init; } = $"{Guid.NewGuid():N}";
}
