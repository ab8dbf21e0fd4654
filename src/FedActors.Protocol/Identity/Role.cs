namespace FedActors.Protocol.Identity;

/// <summary>A federation member's role. The numeric values are stored in journals.</summary>
public enum Role
{
    Hub = 1,
    Hospital = 2,

    /// <summary>Sees the datasets, proposes studies, and runs and reads the jobs of their own studies.</summary>
    Researcher = 3,

    /// <summary>Controls jobs and hospitals, and reads no results.</summary>
    Operator = 4,

    /// <summary>Reads who did what.</summary>
    Auditor = 5,
}
