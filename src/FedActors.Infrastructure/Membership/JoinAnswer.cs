namespace FedActors.Infrastructure.Membership;

/// <summary>The hub's answer to a <see cref="JoinRequest"/>.</summary>
public enum JoinAnswer
{
    /// <summary>The hub keeps the request for the office.</summary>
    Waiting = 1,

    /// <summary>The hub's members file already grants the request.</summary>
    Admitted = 2,

    /// <summary>Another key has used the invitation, or the office has cancelled it.</summary>
    InvitationUsed = 3,

    /// <summary>The request is not the sender's own.</summary>
    Forged = 4,
}
