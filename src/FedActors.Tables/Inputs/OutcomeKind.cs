namespace FedActors.Tables.Inputs;

/// <summary>What a model learns to predict. The numbers are part of plan hashes: never change them.</summary>
public enum OutcomeKind
{
    /// <summary>Label 1 or 0.</summary>
    Binary = 1,

    /// <summary>One of several classes, numbered from 0.</summary>
    Class = 2,

    /// <summary>A number.</summary>
    Real = 3,

    /// <summary>A time, and whether it ended with the event (label 1) or with the end of observation (label
    /// 0).</summary>
    Survival = 4,

    /// <summary>The job has no target: it describes patients, or a program reads its truth from files.</summary>
    Nothing = 5,

    /// <summary>Several labels of 1 or 0. Any number of them can be 1.</summary>
    Labels = 6,
}
