using System.Runtime.InteropServices;
using FedActors.CommandLine;
using FedActors.Images;

using var interrupted = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
var terminal = Terminal.OfProcess();
return await EncodeCommand.CreateShell(terminal).RunAsync(args, interrupted.Token);

// The first signal lets the images in work finish. A second signal ends the process at once.
void Stop(PosixSignalContext signal)
{
    signal.Cancel = !interrupted.IsCancellationRequested;
    interrupted.CancelAsync();
}
