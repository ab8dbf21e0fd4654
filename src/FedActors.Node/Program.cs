using System.CommandLine;
using FedActors.Datasets.Queries;
using FedActors.Infrastructure.Logs;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Runners.Patients;
using Microsoft.Extensions.Logging;

DatabaseDrivers.PrepareProcess();
var config = new Option<string>("--config")
{
    Description = "The node's HOCON file.",
    HelpName = "FILE",
    Required = true,
};
var set = new Option<string[]>("--set")
{
    Description = "Overrides a key of the file, such as node.hub.address=hub2.example.org:7071. It may be repeated.",
    HelpName = "KEY=VALUE",
};
var stopWithInput = new Option<bool>("--stop-with-input")
{
    Description = "Also stop when standard input closes, so that the node ends with the program that started it.",
};
var root = new RootCommand(
    """
    Runs a hub or a hospital of a federation until SIGTERM or Ctrl+C stops it.

    Example: fedactors-node --config hocon/hospital.conf
    """)
{ config, set, stopWithInput };
root.SetAction(async parsed =>
{
    var cancellationToken = parsed.GetValue(stopWithInput)
        ? ParentProcessWatcher.WatchForEnd()
        : CancellationToken.None;
    // The log goes to standard error. Akka writes its last lines to standard output, in another format.
    Console.SetOut(TextWriter.Null);
    var log = LogFormat.Text;
    try
    {
        var options = NodeFile.Read(parsed.GetValue(config)!, parsed.GetValue(set), format => log = format);
        await NodeHost.RunAsync(options, TimeProvider.System, LoadedDatasets.Load, cancellationToken);
        return (int)ExitCode.Done;
    }
    catch (FaultException refused)
    {
        return Tell(refused.ExitCode, refused.Faults, log);
    }
});

var parsed = root.Parse(args);
return parsed.Errors.Count == 0
    // The host handles signals. By default, this library would end the process in the middle of a hand-over.
    ? await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null })
    : Tell(ExitCode.BadInput, parsed.Errors.Select(error => new Fault(
        InputFaults.Usage, error.Message, "command line", "See 'fedactors-node --help'.")));

static int Tell(ExitCode exitCode, IEnumerable<Fault> faults, LogFormat log = LogFormat.Text)
{
    foreach (var fault in faults)
        Console.Error.WriteLine(UntrustedText.EscapeForTerminal(log == LogFormat.Text
            ? $"{fault}"
            : new LogRecord(DateTime.UtcNow, LogLevel.Error, "fedactors-node", $"{fault}").ToJson()));
    return (int)exitCode;
}
