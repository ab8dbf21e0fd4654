using FedActors.Cli.Commands;
using FedActors.Cli.Commands.Options;
using System.Runtime.InteropServices;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Runs;

DatabaseDrivers.PrepareProcess();
using var interrupted = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
var terminal = Passphrase.HideFromChildren(Terminal.CreateForProcess());
return await new AllCommands(terminal, SimulationRun.RunAsync).RunAsync(args, interrupted.Token);

// The first signal cancels the command, which then says what it kept. A second signal ends the process at once. After
// five seconds the process ends anyway: a long computation may ignore the cancellation.
void Stop(PosixSignalContext signal)
{
    if (interrupted.IsCancellationRequested)
        return;
    signal.Cancel = true;
    Task.Delay(TimeSpan.FromSeconds(5)).ContinueWith(_ => Environment.Exit((int)ExitCode.Failed));
    interrupted.CancelAsync();
}
