using System.CommandLine;
using System.Runtime.InteropServices;
using Akka.Event;
using FedActors.Actors.Configuration;
using FedActors.Actors.Hosting;
using FedActors.Actors.Operations;
using FedActors.Core.Faults;
using FedActors.Management;
using FedActors.Tabular;

var config = new Option<string>("--config")
{
    Description = "The node's HOCON file.",
    HelpName = "FILE",
    Required = true,
};
var root = new RootCommand(
    """
    Runs a hub or a hospital of a federation until SIGTERM or Ctrl+C stops it.

    Example: fedactors-node --config hocon/hospital.conf
    """)
{ config };
root.SetAction(async (parsed, cancel) =>
{
    // Listen for signals from the start, so that a node can also be stopped while it starts.
    var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    using var term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
    using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
    // The log goes to standard error. Akka writes its last lines to standard output, in another format.
    Console.SetOut(TextWriter.Null);
    var log = LogFormat.Text;
    try
    {
        var plan = NodeFile.Read(parsed.GetValue(config)!, format => log = format);
        await using var node = await Node.StartAsync(plan, TimeProvider.System, HospitalTrainers.Kind);
        await using var management = await ManagementEndpoint.StartAsync(node, plan);
        if (management is not null)
            node.Log.Info("The management endpoint listens on port {Port} of this machine", management.Port);
#if PETABRIDGE_CMD
        if (node.Operators is { } hub)
            FedActors.PetabridgeCmd.FedPaletteHandler.Start(hub.System, hub.Palette);
#endif
        var ended = await Task.WhenAny(stopped.Task, node.WhenEnded);
        return ended == stopped.Task ? (int)ExitCode.Done : Tell(ExitCode.Failed,
        [
            new Fault(FaultNumber.NodeEnded, "The node stopped because of an error. Start the node again.", plan.File,
                "Read the warnings above for the cause. If the hub closed the connection, read the hub's log."),
        ], log);
    }
    catch (FaultException refused)
    {
        return Tell(refused.ExitCode, refused.Faults, log);
    }

    void Stop(PosixSignalContext signal)
    {
        signal.Cancel = true;
        stopped.TrySetResult();
    }
});

var parsed = root.Parse(args);
return parsed.Errors.Count == 0
    // By default, the library ends the process two seconds after the signal, even in the middle of a hand-over.
    ? await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null })
    : Tell(ExitCode.BadInput, parsed.Errors.Select(error => new Fault(
        FaultNumber.Usage, error.Message, "command line", "See 'fedactors-node --help'.")));

static int Tell(ExitCode exitCode, IEnumerable<Fault> faults, LogFormat log = LogFormat.Text)
{
    foreach (var fault in faults)
        Console.Error.WriteLine(log == LogFormat.Text
            ? $"{fault}"
            : StandardErrorLogger.JsonLine(DateTime.UtcNow, "error", "fedactors-node", $"{fault}"));
    return (int)exitCode;
}
