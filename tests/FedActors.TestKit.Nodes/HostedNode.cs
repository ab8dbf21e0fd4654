using FedActors.Infrastructure.Faults;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.TestKit;

/// <summary>
/// A real node, with its own files, ports and TLS, in the test's process. Most of a new process's cost is compiling
/// code, and these nodes share that. Only a node that gets a signal or a network of its own must be a process.
/// </summary>
public sealed class HostedNode : LocalNode
{
    private readonly TaskCompletionSource _stop = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private HostedNode(NodeLaunch launch, string folder, Action<LocalNode, string> logged, Func<NodeOptions> read)
        : base(launch.Name, folder, logged) => Ended = Task.Run(() => RunAsync(read));

    public override int Id => Environment.ProcessId;

    public override Task<int> Ended { get; }

    /// <summary>A <see cref="NodeStarter"/>.</summary>
    public static LocalNode Start(NodeLaunch launch, string folder, Action<LocalNode, string> logged) =>
        new HostedNode(launch, folder, logged, () => NodeFile.Read(launch.NodeFile, launch.Overrides));

    /// <summary>A <see cref="NodeStarter"/> whose nodes behave as on macOS.</summary>
    public static LocalNode StartWithoutTls13(NodeLaunch launch, string folder, Action<LocalNode, string> logged) =>
        new HostedNode(launch, folder, logged, () => NodeFile.Read(launch.NodeFile) with { HasTls13Server = false });

    public override Task StopAsync(TimeSpan timeout)
    {
        _stop.TrySetResult();
        // Nothing can kill this node. If it hangs, its test fails.
        return Ended.WaitAsync(TimeSpan.FromMinutes(3));
    }

    public override void Dispose() => StopAsync(TimeSpan.Zero).Wait();

    private async Task<int> RunAsync(Func<NodeOptions> read)
    {
        try
        {
            await using var node = await NodeHost.StartAsync(
                read(), TimeProvider.System, LoadedDatasets.Load, new LogListener(Record));
            if (await Task.WhenAny(_stop.Task, node.System.WhenTerminated) == _stop.Task)
                return 0;
            throw new FaultException(new Fault(InfrastructureFaults.NodeEnded, "The node has stopped itself.", "", ""));
        }
        catch (FaultException refused)
        {
            Record(refused.Message);
            return (int)refused.ExitCode;
        }
    }
}
