using FedActors.Protocol.Faults;

namespace FedActors.Learning.Networks;

/// <summary>Errors and warnings for PyTorch networks.</summary>
public static class NetworkFaults
{
    /// <summary>The network was exported for images, terms or a target that differ from the job's, or its file is not
    /// the one that the job describes.</summary>
    /// <remedy>Export the network again using the job's inputs and the hospitals' dictionary.</remedy>
    public static readonly FaultNumber NetworkUnfit = new(4150, ExitCode.BadInput);

    /// <summary>The job's Python environment is not declared, lacks PyTorch or an image reader, or has no sandbox. No
    /// patient data was read and no budget was spent.</summary>
    /// <remedy>At a hospital, fix <c>node.hospital.environments</c> and run <c>fedactors doctor</c>. For a simulation,
    /// point <c>FEDACTORS_PYTHON</c> at a Python installation with PyTorch 2.</remedy>
    public static readonly FaultNumber EnvironmentUnfit = new(4151, ExitCode.BadInput);

    /// <summary>The runner rejected the network before reading any patient data, because its graph contains a
    /// disallowed operation or exceeds the memory or compute limits.</summary>
    /// <remedy>Follow the advice in the message. Smaller images need less memory.</remedy>
    public static readonly FaultNumber NetworkRefused = new(4152, ExitCode.BadInput);

    /// <summary>A network's runner exited, stalled or exceeded one of its environment's limits during a computation.
    /// With differential privacy, this counts as an incident.</summary>
    /// <remedy>Check the machine's free memory. Increase the environment's <c>memory</c> or <c>timeout</c> setting, or
    /// use a smaller network.</remedy>
    public static readonly FaultNumber RunnerFailed = new(4153, ExitCode.Failed);

    /// <summary>The job was refused because your own network would receive the table's numbers unscaled. If it was
    /// trained on scaled inputs, all figures would be wrong.</summary>
    /// <remedy>If FedActors trained the network, validate that training job's result instead, because it includes the
    /// centres and scales. Otherwise, apply any scaling as the first step of the module, and set
    /// <c>job.unscaled-inputs = on</c>.</remedy>
    public static readonly FaultNumber InputsUnscaled = new(4158, ExitCode.BadInput);

    /// <summary>The job stopped before training, because more than 1% of the patients lack a category or a boolean that
    /// is an input of its network. A network's terms are fixed, so it has no indicator for these patients, and would
    /// mistake them for patients with the first value.</summary>
    /// <remedy>Define a variable such as <c>variables.no_stage.is = "is.na(stage)"</c>, add it to the inputs, and give
    /// the network one more term. Alternatively, exclude these patients with <c>where = "!is.na(stage)"</c>.</remedy>
    public static readonly FaultNumber CategoryMissing = new(4160, ExitCode.BadInput);
}
