using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Faults;

/// <summary>The faults of rehearsals.</summary>
internal static class SimulationFaults
{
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

    /// <summary>With <c>--cluster</c>, a demo or rehearsal starts a PostgreSQL server of its own. PostgreSQL is not
    /// installed, or has not started.</summary>
    /// <remedy>Run <c>sudo apt install postgresql</c>, or <c>conda install -c conda-forge postgresql</c> without root.
    /// Otherwise put the folder of <c>initdb</c> on the PATH. On Windows, use WSL.</remedy>
    public static readonly FaultNumber PostgresUnavailable = new(8004, ExitCode.BadInput);
}
