using System.Collections.Immutable;
using FedActors.Core.Quantization;

namespace FedActors.Learning.Models;

/// <summary>A section of settings that can run a script. A reader of job files adds what no record can declare.
/// </summary>
public interface IScriptSection
{
    IScriptSection WithScript(TrainingScript script);
}

/// <summary>A section that names a file with the first weights of a script or of a network.</summary>
public interface IStartSection : IScriptSection
{
    bool RunsScript();

    bool RunsNetwork();

    IStartSection WithNetwork(NetworkDescription network);

    /// <param name="tensors">The name and the sizes of each tensor of the file.</param>
    IStartSection WithTensors(ImmutableArray<string> tensors, ElementType numbers);
}

/// <summary>A section whose key <c>from</c> names the folder of a finished model.</summary>
public interface IFinishedSection : IScriptSection
{
    /// <summary>The model as the signed job describes it; null if the job tests an expression.</summary>
    ModelMetadata? ReadModel();
}
