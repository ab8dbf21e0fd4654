using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Describe;

/// <summary>The faults and warnings of the folder Describe.</summary>
public static class DescribeFaults
{
    /// <summary>Every column has the same value for all patients, or looks like a name or a patient id. So no column
    /// can be an input.</summary>
    /// <remedy>Let the query return measurements of the patients.</remedy>
    public static readonly FaultNumber ConstantColumn = new(2012, ExitCode.BadInput);

    /// <summary>The folder contains a finished run, but <c>summary.json</c> or <c>rounds.jsonl</c> was changed, is
    /// incomplete, or was written by another version of FedActors.</summary>
    /// <remedy>Choose another folder with <c>--out</c>, or start over with <c>--fresh</c>.</remedy>
    public static readonly FaultNumber ResultUnreadable = new(3007, ExitCode.BadInput);

    /// <summary>A warning in a description. Patients have several records, or are in several groups, or are not
    /// counted.</summary>
    /// <remedy>Put the caveat below your table. Or let the query return one row for each patient.</remedy>
    public static readonly FaultNumber DescriptionCaveat = new(4124, ExitCode.Done);
}
