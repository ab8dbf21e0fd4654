using FedActors.Benchmarks;
using FedActors.Benchmarks.Floors;
using FedActors.Cli.Shell;

// A benchmark starts its floor as a process of this program.
if (args is [FloorProcess.Command, .. var floor])
    return await FloorProcess.RunAsync(floor);
return await BenchmarkCommands.RunAsync(Terminal.CreateForProcess(), BenchmarkCommands.All, args);
