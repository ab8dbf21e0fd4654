using System.Collections.Immutable;
using FedActors.Data.Processes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Data.Programs;

/// <summary>The training programs of a hospital's node.</summary>
/// <param name="Folder">Where the programs work, below the node's data folder.</param>
/// <param name="Log">Receives log messages about the programs.</param>
public sealed record HospitalPrograms(ImmutableArray<TrainerProgram> All, string Folder, Action<string> Log)
{
    /// <summary>Returns the programs as the node file describes them now. Throws a <see cref="FaultException"/> if the
    /// file has faults.</summary>
    public Func<ImmutableArray<TrainerProgram>> ReadAgain { get; init; } = () => All;

    /// <summary>How many processes of programs may live at the same time. The caller must not let more jobs compute
    /// with a program at once.</summary>
    public int ProgramsAtOnce { get; init; } = 1;

    /// <summary>Turns a reading of the clock into a time that has certainly come. Lasting folders are deleted by that
    /// time.</summary>
    public Func<DateTimeOffset, DateTimeOffset> ConfirmTime { get; init; } = now => now;

    /// <summary>The section <c>node.hospital.environments</c>.</summary>
    public ImmutableArray<PythonEnvironment> Environments { get; init; } = [];

    /// <summary>The path of a file that has travelled with a job of a study.</summary>
    public Func<string, AttachedFile, string> LocateFile { get; init; } = (_, _) => "";
}
