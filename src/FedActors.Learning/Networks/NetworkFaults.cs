using FedActors.Protocol.Faults;

namespace FedActors.Learning.Networks;

/// <summary>The faults of PyTorch networks.</summary>
public static class NetworkFaults
{
    /// <summary>The network was exported for other images, other terms or another target than the job has. Or its file
    /// is not the one that the job describes.</summary>
    /// <remedy>Export the network again, with the job's inputs and the hospitals' dictionary.</remedy>
    public static readonly FaultNumber NetworkUnfit = new(4150, ExitCode.BadInput);

    /// <summary>The job's Python environment is not declared, lacks PyTorch or a reader of images, or has no sandbox.
    /// No patient was read, and nothing was charged.</summary>
    /// <remedy>At a hospital, correct <c>node.hospital.environments</c>, and run <c>fedactors doctor</c>. For a
    /// simulation, name a Python with PyTorch 2 in <c>FEDACTORS_PYTHON</c>.</remedy>
    public static readonly FaultNumber EnvironmentUnfit = new(4151, ExitCode.BadInput);

    /// <summary>The runner refused the network before it saw a patient. The graph has an operation that is not
    /// allowed, or needs more memory or work than the limits allow.</summary>
    /// <remedy>Follow the message. Smaller images need less memory.</remedy>
    public static readonly FaultNumber NetworkRefused = new(4152, ExitCode.BadInput);

    /// <summary>The runner of a network ended, stalled, or exceeded a limit of its environment while it computed. With
    /// differential privacy, this is an incident.</summary>
    /// <remedy>Check the machine's free memory. Raise <c>memory</c> or <c>timeout</c> of the environment, or use a
    /// smaller network.</remedy>
    public static readonly FaultNumber RunnerFailed = new(4153, ExitCode.Failed);

    /// <summary>A warning in a result. The job validated your own network, and passed it the table inputs without
    /// scaling them. The figures are wrong if the network was trained on scaled inputs.</summary>
    /// <remedy>If FedActors trained the network, validate that training's result, which has the centres and scales.
    /// Otherwise, make your own scaling the first step of the module.</remedy>
    public static readonly FaultNumber InputsUnscaled = new(4158, ExitCode.Done);
}
