using System.CommandLine;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Operators;
using FedActors.Cli.Output;
using FedActors.Client.Consoles;
using FedActors.Core.Studies;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.Simulations;

/// <summary><c>fedactors demo</c>: a rehearsal that leaves one approval to the visitor, who may kill nodes.</summary>
internal static class DemoCommand
{
    private const string Visited = DemoGuide.Visited;
    private const string JobFile = "demo.conf";

    private static readonly TimeSpan Downtime = TimeSpan.FromSeconds(10);

    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var output = WithDefault("--out", "DIR", "The folder for the nodes. An earlier demo there is replaced.",
            Path.Combine("out", "demo"));
        var cluster = RehearseCommand.CreateClusterOption();
        var force = Force();
        var command = new CommandWithExample("demo",
            "Runs five simulated hospitals on this machine, until Ctrl+C. You approve a study in your browser, watch "
                + "the training, and kill a hospital to see the job survive.",
            "fedactors demo") { output, cluster, force };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            try
            {
                var path = parsed.GetValue(output)!;
                using var folder = RehearsalFolder.Open(path, parsed.GetValue(force));
                await RunAsync(path, parsed.GetValue(cluster), terminal, parsed.GetValue(json), cancellationToken);
            }
            // Ctrl+C reaches the nodes too. Their end is then no failure.
            catch (Exception e) when (cancellationToken.IsCancellationRequested
                && e is OperationCanceledException or FaultException)
            {
            }
            terminal.ProgressText.WriteLine("The demo has ended. All nodes have stopped.");
        });
        return command;
    }

    private static async Task RunAsync(
        string path, bool isCluster, Terminal terminal, bool isJson, CancellationToken cancellationToken)
    {
        var options = new SimulationOptions(
            Unpack(Path.Combine(path, RehearsalFolder.Sample)), null, path, [], Fresh: true);
        var job = RehearsedJob.Load(options, RehearsalMemory.MeasureFreeBytes(), cancellationToken);
        await using var rehearsal = new Rehearsal(PlanStudy(job), path, port: 0, terminal.ToProgress())
        {
            IsCluster = isCluster,
            HubOverrides = ["node.hub.round-pause=1s", "node.hub.patience=5s"],
        };
        await rehearsal.LeaveApprovalAsync(Visited, cancellationToken);
        rehearsal.RestartKilledNodes(Downtime);
        var user = new ConsoleUser(await rehearsal.ConnectAsync(cancellationToken));
        await using var console =
            await RunningConsole.StartAsync(user, port: 0, terminal.Clock, job.Opened.Source.Story);
        var guide = new DemoGuide(rehearsal, user, terminal.ToProgress());
        var serving = ConsoleCommand.ServeAsync(() =>
        {
            var hospital = guide.IssueOfficerLink();
            var federation = console.IssueLink();
            var document = new { Hospital = hospital, Federation = federation, Nodes = rehearsal.ListNodes() };
            var text = Explain(hospital, federation, rehearsal.Federation.Nodes["madrid"]);
            terminal.WriteResult(isJson, document, isCluster ? ExplainCluster(rehearsal, text) : text);
        }, cancellationToken);
        await rehearsal.SuperviseAsync(Task.WhenAny(serving, guide.FollowAsync(cancellationToken)).Unwrap());
    }

    // The study asks for no more than its one job needs, as a careful researcher's would.
    private static RehearsedStudy PlanStudy(RehearsedJob job) =>
        new("prognosis", "Can five hospitals together predict five-year mortality after breast cancer surgery?", [job])
        {
            MaximumAccess = AccessLevel.Private,
            LifetimeEpsilon = 4,
            Keys = new JsonObject
            {
                ["ethics"] = "Demo Ethics Committee, approval 17",
                ["legal"] = new JsonObject
                {
                    ["controller"] = "Demo University Hospital",
                    ["basis"] = "GDPR Articles 6(1)(e) and 9(2)(j)",
                    ["permit"] = "Demo Data Access Board, permit 42",
                    ["contact"] = "prognosis@example.org",
                },
                ["columns"] = HoconWriter.CreateList(job.Context.Dictionary.Select(column => column.Name)),
                ["privacy"] = new JsonObject
                {
                    ["epsilon"] = job.Context.Privacy.Epsilon,
                    ["delta"] = job.Context.Privacy.Delta,
                },
            },
        };

    private static string Explain(Uri? hospital, Uri federation, LocalNode victim) => $"""

        A researcher wants to predict five-year mortality in breast cancer. The patients
        are real (Rotterdam tumour bank), but the five hospitals are simulated. Four of
        them have approved the study. You are the data officer of the fifth, {Visited}.

        1. Open the researcher's console, and click the job that is waiting for you:
           {federation}
        2. In another tab, open your hospital's console and approve the study:
           {hospital?.ToString() ?? "Your hospital is down. Its link will appear when it is back."}
        3. Watch the job, and try to break it. In another terminal, kill {victim.Name}:
           {DemoGuide.WriteKillCommand(victim.Id)}
        4. Read the report. Your own console lists everything that left your hospital.

        The hub pauses for a second after each aggregation so that you can watch.
        Refusing the study or aborting the job is final until you restart the demo.
        Each link works once. Press Enter for new ones, or Ctrl+C to end the demo.

        """;

    private static string ExplainCluster(Rehearsal rehearsal, string steps)
    {
        var nodes = rehearsal.ListNodes().Select(node => $"  {node.Name}, process {node.Pid}:\n    {node.Command}");
        return $"""

            The hub has three nodes, and the hospitals are members of their cluster:
            {string.Join('\n', nodes)}
            {steps}
            To try a failover, kill the hub's leader, {rehearsal.Leader!.Name}:
               {DemoGuide.WriteKillCommand(rehearsal.Leader.Id)}
            It stays down. After about 15 seconds, another node takes over the job.

            """;
    }

    // Returns the path of the job file.
    private static string Unpack(string folder)
    {
        Directory.CreateDirectory(folder);
        foreach (var name in (string[])[JobFile, "dictionary.conf", "rotterdam.csv", "LICENSE.rotterdam.txt"])
        {
            using var source = typeof(DemoCommand).Assembly.GetManifestResourceStream(name)!;
            using var target = File.Create(Path.Combine(folder, name));
            source.CopyTo(target);
        }
        return Path.Combine(folder, JobFile);
    }
}
