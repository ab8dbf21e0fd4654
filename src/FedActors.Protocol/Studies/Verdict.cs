namespace FedActors.Protocol.Studies;

/// <summary>The approval status of a study or job at one hospital. The numeric values are sent in messages.</summary>
public enum Verdict
{
    /// <summary>The hospital has not received it.</summary>
    Unknown = 1,

    /// <summary>It waits for a person at the hospital.</summary>
    Pending = 2,
    Approved = 3,
    Refused = 4,

    /// <summary>The hospital had approved the study, and has left it.</summary>
    Withdrawn = 5,

    /// <summary>The study's last day is over, it is retracted, or it no longer names the hospital.</summary>
    Ended = 6,
}
