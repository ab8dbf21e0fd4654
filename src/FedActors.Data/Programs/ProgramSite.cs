using FedActors.Data.Processes;

namespace FedActors.Data.Programs;

/// <summary>Where a job's program works.</summary>
/// <param name="Folder">For the program, its tasks and the patients. Ignored if the hospital starts the program itself:
/// then <see cref="TrainerProgram.Meets"/> is the folder.</param>
/// <param name="Log">Receives log messages about the program. They contain no patient value.</param>
internal sealed record ProgramSite(string Folder, Action<string> Log)
{
    /// <summary>Ends an idle program, and later deletes its patients.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <inheritdoc cref="HospitalPrograms.ConfirmTime"/>
    public Func<DateTimeOffset, DateTimeOffset> ConfirmTime { get; init; } = now => now;

    /// <summary>Whether the trainers of other jobs use the folder too. See <see cref="MeetingFolder"/>.</summary>
    public bool IsShared { get; init; }

    /// <summary>The folder that keeps the approved versions for all jobs; null if there is none.</summary>
    public string? Archive { get; init; }

    public GpuPool Gpus { get; init; } = GpuPool.FindOnThisMachine();
}
