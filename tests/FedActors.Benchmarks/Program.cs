using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Running;
using FedActors.Benchmarks;
using FedActors.CommandLine;

// NAME --help shows the options of these.
if (args is [var name, ..] && BenchmarkCommands.All.Any(benchmark => benchmark.Name == name))
    return await BenchmarkCommands.RunAsync(Terminal.OfProcess(), BenchmarkCommands.All, args);

// data PATIENTS [FILE], or data-without-ids PATIENTS [FILE]
if (args is ["data" or "data-without-ids", var patients, ..])
{
    await DataBench.RunAsync(int.Parse(patients), args is [_, _, var file] ? file : null, hasIds: args[0] == "data");
    return 0;
}

// trainer PARAMETERS ROUNDS
if (args is ["trainer", var weights, var times])
{
    await TrainerBench.RunAsync(int.Parse(weights), int.Parse(times));
    return 0;
}

// transfer MEGABYTES
if (args is ["transfer", var megabytes])
{
    await ConnectionBench.TransferAsync(int.Parse(megabytes));
    return 0;
}

// Each benchmark is built as a separate program with all its dependencies. That can exceed the default of two minutes.
var config = ManualConfig.Create(DefaultConfig.Instance).WithBuildTimeout(TimeSpan.FromMinutes(10));
BenchmarkSwitcher.FromAssembly(typeof(BenchmarkCommands).Assembly).Run(args, config);
return 0;
