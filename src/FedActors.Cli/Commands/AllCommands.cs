using System.CommandLine;
using FedActors.Cli.Commands.DataOfficers;
using FedActors.Cli.Commands.Membership;
using FedActors.Cli.Commands.Notebooks;
using FedActors.Cli.Commands.Operators;
using FedActors.Cli.Commands.Researchers;
using FedActors.Cli.Commands.Simulations;
using FedActors.Client.JobFiles;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;
using FedActors.Simulation.Runs;

namespace FedActors.Cli.Commands;

/// <summary>Simulates a job. Tests replace <c>SimulationRun.RunAsync</c>.</summary>
internal delegate Task<RunOutcome> Simulate(
    JobFile file, SimulationOptions options, IRunObserver observer, CancellationToken cancellationToken);

/// <summary>The commands of <c>fedactors</c>.</summary>
internal sealed class AllCommands
{
    private readonly CommandShell _shell;

    /// <param name="startNode">Null: each node of a rehearsal is a process.</param>
    public AllCommands(Terminal terminal, Simulate simulate, NodeStarter? startNode = null)
    {
        var json = CommandShell.CreateJsonOption();
        var root = new RootCommand(
            "Answers medical questions across hospitals, which keep their records and send only masked sums.")
        {
            json,
            SimulateCommand.Create(terminal, simulate, json),
            RehearseCommand.Create(terminal, startNode ?? NodeProcess.Start, json),
            DemoCommand.Create(terminal, json),
            ConsoleCommand.Create(terminal, json),
            DataCommands.CreateData(terminal, json),
            DataCommands.CreatePredict(terminal, json),
            AdaptCommand.Create(terminal, json),
            new NotebookCommands(terminal, simulate).Create(),
            PrivacyCommands.Create(terminal, json),
            OfficeCommands.Create(terminal, json),
            JoinCommand.Create(terminal, json),
            KeyCommands.Create(terminal, json),
            MembersCommands.Create(terminal, json),
            PolicyCommands.Create(terminal, json),
            ReleaseCommands.Create(terminal, json),
            new IncidentCommands(terminal, json).Create(),
            new FindingCommands(terminal, json).Create(),
            ResultCommands.Create(terminal, json),
            ConfigCommands.CreateConfig(terminal, json),
            ConfigCommands.CreateDoctor(terminal, json),
            BackupCommands.CreateBackup(terminal, json),
            BackupCommands.CreateRestore(terminal, json),
        };
        foreach (var group in OperatorCommands.Create(terminal, json))
            root.Add(group);
        _shell = new CommandShell(terminal, root, "fedactors", "Committed rounds are kept.")
        {
            Overview = CommandOverview.Write(root.Description!),
        };
        Root = root;
    }

    /// <summary>The tree of commands. A test generates <c>docs/reference/commands.md</c> from it.</summary>
    public RootCommand Root { get; }

    /// <inheritdoc cref="CommandShell.RunAsync"/>
    public Task<int> RunAsync(IReadOnlyList<string> args, CancellationToken cancellationToken = default) =>
        _shell.RunAsync(args, cancellationToken);
}
