namespace FedActors.Data.Programs;

/// <summary>Shares processes or a folder among the trainers of several jobs. Thread-safe.</summary>
internal interface IProgramTurns
{
    /// <summary>Makes room for a trainer's program, and then lets the trainer work.</summary>
    Task RunAsync(ProgramTrainer trainer, Func<Task> work, CancellationToken stop);

    /// <summary>Deletes the patients of a trainer that has ended. Waits for no other job.</summary>
    Task LeaveAsync(ProgramTrainer trainer);
}
