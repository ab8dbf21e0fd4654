using System.Collections.Immutable;
using FedActors.Data.Processes;

namespace FedActors.Data.Programs;

/// <summary>What the node needs to start a training program for a job.</summary>
/// <param name="Command">The program's full path or its name among its own files, then its arguments.</param>
/// <param name="Folder">The trainer's folder.</param>
/// <param name="Version">The copy of the program's files, relative to the trainer's folder.</param>
/// <param name="Job">The job's lasting folder, relative to the trainer's folder.</param>
internal sealed record ProgramLaunch(
    TrainerProgram Program, ImmutableArray<string> Command, string Folder, string Version, string Job)
{
    public PythonEnvironment Environment => Program.Limits with { Python = Command[0] };
}
