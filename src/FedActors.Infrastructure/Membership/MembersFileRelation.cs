namespace FedActors.Infrastructure.Membership;

/// <summary>How an offered members file relates to the one that a member already has.</summary>
internal enum MembersFileRelation
{
    /// <summary>It is the same file.</summary>
    Same = 1,

    /// <summary>It continues the member's file, and keeps all its revocations.</summary>
    Later = 2,

    /// <summary>The member's file continues it.</summary>
    Earlier = 3,

    /// <summary>Neither file continues the other. An old copy of the office has signed one of them.</summary>
    Fork = 4,
}
