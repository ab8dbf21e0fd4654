using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Describe;

/// <summary>Errors and warnings for descriptive statistics.</summary>
public static class DescribeFaults
{
    /// <summary>No column can be used as an input, because each one is either constant across all patients or looks
    /// like a name or patient ID.</summary>
    /// <remedy>Change the query to return patient measurements.</remedy>
    public static readonly FaultNumber ConstantColumn = new(2012, ExitCode.BadInput);

    /// <summary>The folder contains a finished run, but <c>summary.json</c> or <c>rounds.jsonl</c> has been modified,
    /// is incomplete or was written by another version of FedActors.</summary>
    /// <remedy>Choose another folder with <c>--out</c>, or start over with <c>--fresh</c>.</remedy>
    public static readonly FaultNumber ResultUnreadable = new(3007, ExitCode.BadInput);

    /// <summary>In these descriptive statistics, some patients have several records, appear in several groups or are
    /// not counted.</summary>
    /// <remedy>Add the caveat as a note below your table, or change the query to return one row per patient.</remedy>
    public static readonly FaultNumber DescriptionCaveat = new(4124, ExitCode.Done);
}
