using System.ComponentModel;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Networks;

/// <param name="Fault">Why the environment cannot run networks; null if it can.</param>
/// <param name="Versions">Of PyTorch and the readers of images, with the device, for people; empty with a fault.
/// </param>
public sealed record EnvironmentReport(Fault? Fault, string Versions)
{
    /// <summary>Whether the fault is only a package that is not installed, which scripts may not need.</summary>
    public bool LacksPackage { get; init; }
}

/// <summary>Checks whether a Python environment can run networks. It runs nothing of a job.</summary>
public static class EnvironmentCheck
{
    /// <summary>Whether this machine can isolate a process.</summary>
    public static bool HasSandbox => Sandbox.IsAvailable;

    /// <summary>Applies <see cref="EnvironmentRules"/>, imports PyTorch and the readers of images, and trains a tiny
    /// network. It does not wait for a GPU that another program uses.</summary>
    public static async Task<EnvironmentReport> RunAsync(
        PythonEnvironment environment, CancellationToken cancellationToken)
    {
        if (EnvironmentRules.FindObstacle(environment) is { } obstacle)
            return new EnvironmentReport(obstacle, Versions: "");
        try
        {
            var gpus = environment.Gpus == 0 ? null : GpuLock.TryTake(environment, GpuPool.FindOnThisMachine());
            await using var worker = Start(environment, "check", gpus);
            var request = new { gpu = environment.RequiresGpu && gpus is not null };
            var reply = await GreetAsync(worker, environment, request, cancellationToken);
            if (reply.Error is { } error)
                return new(EnvironmentRules.Refuse(environment, error), "") { LacksPackage = reply.LacksPackage };
            var isBusy = environment.Gpus > 0 && gpus is null;
            return new(null, reply.Versions + (isBusy ? ", because its GPU is in use and was not tried" : ""));
        }
        catch (FaultException e)
        {
            return new EnvironmentReport(e.Faults[0], Versions: "");
        }
    }

    /// <summary>The refusal of a job whose environment the node file lacks.</summary>
    public static Fault DescribeMissing(string name) => new(NetworkFaults.EnvironmentUnfit,
        $"This hospital has no Python environment '{name}'.", "job.model.environment",
        $"Its operator must declare it and restart the node: node.hospital.environments.{name}.python = PATH.");

    /// <exception cref="FaultException">FA-4151.</exception>
    internal static WorkerProcess Start(
        PythonEnvironment environment, string module, GpuLock? gpus = null, params string[] files)
    {
        try
        {
            // A caller that holds GPUs has checked the environment before it waited for them.
            if (gpus is null && EnvironmentRules.FindObstacle(environment) is { } obstacle)
                throw new FaultException(obstacle);
            return new WorkerProcess(environment, module, gpus, files);
        }
        catch (Exception e) when (e is Win32Exception or IOException or UnauthorizedAccessException)
        {
            gpus?.Dispose();
            throw new FaultException(EnvironmentRules.Refuse(environment, $"Its process did not start: {e.Message}"));
        }
    }

    /// <summary>Sends the first request. The process has had no patient, so a fault may quote it.</summary>
    /// <exception cref="FaultException">FA-4151: it gives no reply.</exception>
    internal static async Task<WorkerReply> GreetAsync(
        WorkerProcess worker, PythonEnvironment environment, object request, CancellationToken cancellationToken)
    {
        try
        {
            return await worker.AskAsync(request, [], [], cancellationToken);
        }
        catch (WorkerException e)
        {
            var reason = $"Its process {e.Message}. {await worker.LastErrorLine}".Trim();
            throw new FaultException(EnvironmentRules.Refuse(environment, reason));
        }
    }
}
