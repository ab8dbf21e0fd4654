using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Faults;

/// <summary>The faults that Simulation finds.</summary>
public static class SimulationFaults
{
    /// <summary>The results folder contains a run with another job, other settings or other patients. FedActors does
    /// not mix two runs.</summary>
    /// <remedy>Choose another folder with <c>--out</c>, or replace the old run with <c>--fresh</c>.</remedy>
    public static readonly FaultNumber OutputHoldsAnotherJob = new(3003, ExitCode.BadInput);

    /// <summary>A node of a rehearsal ended, did not become ready, or could not train. The message repeats the last
    /// problems in the node's log. The command has stopped the other nodes.</summary>
    /// <remedy>Read the log that the message names. Correct the cause, and rehearse again.</remedy>
    public static readonly FaultNumber RehearsalNodeFailed = new(8001, ExitCode.Failed);

    /// <summary>A rehearsal starts one process for each hospital. These processes would not fit into the free
    /// memory.</summary>
    /// <remedy>Select fewer hospitals in the job's query, or use <c>fedactors simulate</c>.</remedy>
    public static readonly FaultNumber RehearsalTooLarge = new(8002, ExitCode.BadInput);

    /// <summary>The job needs something that a rehearsal cannot give: the model of an earlier job, a program that you
    /// start yourself, or a file name that a node uses.</summary>
    /// <remedy>Follow the message. To continue an earlier job, rehearse that job with <c>--keep</c>, and submit the
    /// second job to its hub.</remedy>
    public static readonly FaultNumber NotForRehearsal = new(8003, ExitCode.BadInput);

    /// <summary>A file of a result is missing, or it is not the file that follows from the hospitals'
    /// signatures.</summary>
    /// <remedy>Export the job again. Another version of FedActors may write the report and the tables differently. Then
    /// verify with the version that exported them, or remove these files: the signed figures are in
    /// <c>result.json</c>.</remedy>
    public static readonly FaultNumber ResultChanged = new(8212, ExitCode.VerificationFailed);
}
