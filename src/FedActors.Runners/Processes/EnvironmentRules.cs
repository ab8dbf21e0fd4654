using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Runners.Processes;

/// <summary>What a Python environment needs, for scripts and for networks.</summary>
public static class EnvironmentRules
{
    /// <summary>FA-4151 if the interpreter, the sandbox or a GPU is missing; otherwise null. This starts no Python.
    /// </summary>
    public static Fault? FindObstacle(PythonEnvironment environment) =>
        FindObstacle(environment, GpuPool.FindOnThisMachine());

    internal static Fault? FindObstacle(PythonEnvironment environment, GpuPool gpus)
    {
        if (environment.FindPython() is null)
            return Refuse(environment, "Its interpreter does not exist.", "Specify the full path to a Python "
                + "interpreter.");
        if (environment.RequiresSandbox && !Sandbox.IsAvailable)
            return Refuse(environment, "The machine has no working sandbox.",
                "On Linux, install bubblewrap and allow user namespaces (on Ubuntu, see docs/deploy/setup.md), or set "
                    + "sandbox = optional for this environment.");
        var cards = gpus.ListUsable().Count;
        var source = gpus.Assigned is null ? "the machine has" : "CUDA_VISIBLE_DEVICES leaves it";
        return environment.Gpus > cards
            ? Refuse(environment, $"It needs {environment.Gpus} GPUs, but {source} {cards}.", "Lower gpus.")
            : null;
    }

    internal static Fault Refuse(
        PythonEnvironment environment, string reason,
        string fix = "Install the packages of fedactors[torch] there, or specify another Python.") =>
        new(NetworkFaults.EnvironmentUnfit,
            $"The Python environment '{environment.Name}' cannot run the job. {UntrustedText.Sanitize(reason)}",
            environment.Where, fix);
}
