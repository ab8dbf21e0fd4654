using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Faults;

/// <summary>Errors in rehearsals.</summary>
internal static class SimulationFaults
{
    /// <summary>A rehearsal node exited, did not become ready or could not train, so the command stopped the other
    /// nodes. The message quotes the most recent problems from the node's log.</summary>
    /// <remedy>Read the log given in the message, fix the cause and run the rehearsal again.</remedy>
    public static readonly FaultNumber RehearsalNodeFailed = new(8001, ExitCode.Failed);

    /// <summary>A rehearsal starts one process per hospital, and there is not enough free memory for all of
    /// them.</summary>
    /// <remedy>Select fewer hospitals in the job's query, or use <c>fedactors simulate</c>.</remedy>
    public static readonly FaultNumber RehearsalTooLarge = new(8002, ExitCode.BadInput);

    /// <summary>The job needs something that a rehearsal cannot provide: a model from an earlier job, a file name
    /// that is reserved for a node, or different data from the other jobs in its study.</summary>
    /// <remedy>Follow the advice in the message. To continue from an earlier job, rehearse that job with <c>--keep</c>
    /// and submit the second job to the same hub.</remedy>
    public static readonly FaultNumber NotForRehearsal = new(8003, ExitCode.BadInput);

    /// <summary>With <c>--cluster</c>, a demo or rehearsal starts its own PostgreSQL server, but PostgreSQL is not
    /// installed or failed to start.</summary>
    /// <remedy>Run <c>sudo apt install postgresql</c>, or <c>conda install -c conda-forge postgresql</c> if you do not
    /// have root access. If it is already installed, add the folder containing <c>initdb</c> to the PATH. On Windows,
    /// use WSL.</remedy>
    public static readonly FaultNumber PostgresUnavailable = new(8004, ExitCode.BadInput);
}
