using System.Collections.Immutable;
using FedActors.Core.VectorCodes;

namespace FedActors.Learning.Models;

/// <summary>A section of settings that can run a program of the hospitals. A reader of job files adds the program's own
/// keys, which no record can declare.</summary>
public interface IProgramSection
{
    /// <param name="settings">Texts of <see cref="ProgramSetting"/>, sorted by key.</param>
    IProgramSection WithSettings(ImmutableArray<string> settings);
}

/// <summary>A section whose key <c>start</c> names a file with the first weights of a program.</summary>
public interface IStartSection : IProgramSection
{
    /// <summary>The name of the program; null if the section runs none.</summary>
    string? FindProgram();

    /// <summary>Whether the section knows its tensors without the file.</summary>
    bool ListsTensors();

    /// <param name="tensors">The name and the sizes of each tensor of the file.</param>
    IStartSection WithTensors(ImmutableArray<string> tensors, ElementType numbers);
}

/// <summary>A section whose key <c>from</c> names the folder of a finished model.</summary>
public interface IFinishedSection : IProgramSection
{
    /// <summary>The model as the signed job describes it; null if the job tests an expression.</summary>
    ModelFacts? ReadModel();
}
