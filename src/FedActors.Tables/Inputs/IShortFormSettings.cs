using FedActors.Protocol.Faults;

namespace FedActors.Tables.Inputs;

/// <summary>The settings of an analysis that lists its columns. They are known before the job has a dictionary.
/// </summary>
public interface IShortFormSettings
{
    /// <summary>The inputs and the target before the dictionary has added anything.</summary>
    /// <exception cref="FaultException">The settings of an input or of the target do not fit together.</exception>
    ShortForm ToShortForm();
}
