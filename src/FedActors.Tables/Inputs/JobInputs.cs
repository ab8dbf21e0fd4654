using FedActors.Core.Settings;

namespace FedActors.Tables.Inputs;

/// <summary>What reads a job's inputs.</summary>
public enum InputUse
{
    /// <summary>A table describes them.</summary>
    Description,

    /// <summary>A model of FedActors learns from them, or predicts from them.</summary>
    Model,

    /// <summary>A program of the hospitals gets them, and prepares them itself.</summary>
    Program,
}

/// <summary>The columns of a job that names inputs and a target, and no formula.</summary>
/// <param name="Form">With everything that the job's dictionary declares.</param>
public sealed record JobInputs(JobContext Job, ShortForm Form, InputUse Use)
{
    /// <summary>Whether the job starts from weights, which fit only their own inputs.</summary>
    public bool AreFixed => Job.Terms.StartFrom is not null || Job.StartWeights is not null;
}
