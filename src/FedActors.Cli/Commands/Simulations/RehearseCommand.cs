using System.CommandLine;
using FedActors.Cli.Faults;
using FedActors.Cli.Output;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Simulations;

/// <summary><c>fedactors rehearse</c>: runs a simulation's job on real nodes.</summary>
internal static class RehearseCommand
{
    public static Command Create(Terminal terminal, NodeStarter startNode, Option<bool> json)
    {
        var file = new Argument<string>("JOB.conf")
        {
            Description = "A job file, as for a simulation, or a study file. A study's jobs run after a single "
                + "approval, and their results are written to the results folder.",
        };
        var data = DataFolder();
        var output = Optional<string?>("--out", "DIR",
            "The folder for the result and the nodes. An earlier rehearsal there is replaced. "
                + "Default: out/<job name>.rehearsal.");
        var set = SetKey();
        var port = Count("--port", "N",
            "The hub's port for hospitals. Its management endpoint takes the next port. 0: choose free ports.",
            defaultValue: 0, min: 0, max: 65_534);
        var proxy = Optional<string?>("--proxy", "URL",
            "The hospitals reach the hub through this HTTP proxy, for example one that adds a network's delay.");
        var keep = Switch("--keep", "Leave the nodes running after the job, until Ctrl+C.");
        var cluster = CreateClusterOption();
        var force = Force();
        var command = new CommandWithExample(
            "rehearse",
            "Runs a simulation's job on real nodes on this machine: one process for the hub and for each hospital, "
                + "with certificates, TLS, policies and databases.",
            "fedactors rehearse samples/breast-tumour/job.conf --set job.training.rounds=20")
        {
            file, data, output, set, port, proxy, keep, cluster, force,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var overrides = SimulateCommand.ParseOverrides(parsed.GetValue(set) ?? []);
            var options = new SimulationOptions(
                parsed.GetValue(file)!, parsed.GetValue(data), parsed.GetValue(output), overrides, Fresh: true);
            try
            {
                var study = RehearsedStudy.Load(options, RehearsalMemory.MeasureFreeBytes(), cancellationToken);
                terminal.WriteNotes(study.Jobs.SelectMany(job => job.Notes).Distinct());
                var name = study.IsFromFile ? study.Name : study.Setup.Context.ShortName;
                var path = options.OutDirectory ?? Path.Combine("out", $"{name}.rehearsal");
                using var folder = RehearsalFolder.Open(path, parsed.GetValue(force));
                await using var rehearsal = new Rehearsal(study, path, parsed.GetValue(port), terminal.ToProgress())
                {
                    Proxy = parsed.GetValue(proxy),
                    IsCluster = parsed.GetValue(cluster),
                    Force = parsed.GetValue(force),
                    StartNode = startNode,
                };
                var result = await rehearsal.RunAsync(cancellationToken);
                terminal.WriteResult(parsed.GetValue(json), result, () => Print(result, terminal.OutputText));
                if (parsed.GetValue(keep))
                    await rehearsal.KeepAsync(cancellationToken);
            }
            // Ctrl+C reaches the nodes too. Their end is then no failure.
            catch (Exception e)
                when (cancellationToken.IsCancellationRequested && e is OperationCanceledException or FaultException)
            {
                throw new FaultException(new Fault(CommandFaults.Interrupted,
                    "The rehearsal was interrupted. All nodes have stopped.", "",
                    "Run the command again. A rehearsal always starts from scratch."));
            }
        });
        return command;
    }

    internal static Option<bool> CreateClusterOption() => Switch("--cluster",
        "Starts three hub nodes, with the hospitals as members of their Akka cluster. PostgreSQL must be installed.");

    private static void Print(RehearsalResult result, TextWriter output)
    {
        output.WriteLine(
            Invariant($"{result.Job}: done in {result.DurationSeconds:0.0} s, on {result.Nodes.Length} processes."));
        output.WriteLine(Invariant(
            $"Pace:      {result.Rounds} aggregations, {1000 * result.MedianRoundSeconds:#,0} ms each (median)"));
        output.WriteLine($"Hospitals: {string.Join(", ", result.Hospitals)}");
        if (result.WeightsSha256 is not null)
            output.WriteLine($"Weights:   {result.WeightsSha256}");
        if (result.Tested is not null)
            output.WriteLine($"Tested:    {result.Tested}");
        output.WriteLine($"Result:    {result.Out}");
        output.WriteLine($"Logs:      {Path.Combine(result.Out, RehearsalFolder.Nodes, "*", "log")}");
        foreach (var warning in result.Warnings)
            output.WriteLine($"warning: {warning}");
    }
}
