using System.CommandLine;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Operators;
using FedActors.Cli.Output;
using FedActors.Client.Consoles;
using FedActors.Core.Studies;
using FedActors.Hospital.Officer;
using FedActors.Hospital.Setup;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli.Commands.Simulations;

/// <summary><c>fedactors demo</c>: a rehearsal of the biopsies that leaves one approval to the visitor.</summary>
internal static class DemoCommand
{
    private const string Visited = "amsterdam";
    private const string JobFile = "demo.conf";

    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var output = WithDefault("--out", "DIR", "The folder for the nodes. An earlier demo there is replaced.",
            Path.Combine("out", "demo"));
        var cluster = RehearseCommand.CreateClusterOption();
        var command = new CommandWithExample("demo",
            "Starts a federation of five hospitals on this machine, until Ctrl+C. You approve a study in your browser, "
                + "watch the training, and see what has left your hospital.",
            "fedactors demo") { output, cluster };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            try
            {
                await RunAsync(
                    parsed.GetValue(output)!, parsed.GetValue(cluster), terminal, parsed.GetValue(json),
                    cancellationToken);
            }
            // Ctrl+C reaches the nodes too. Their end is then no failure.
            catch (Exception e) when (cancellationToken.IsCancellationRequested
                && e is OperationCanceledException or FaultException)
            {
            }
            terminal.ProgressText.WriteLine("The demo has ended. All nodes are stopped.");
        });
        return command;
    }

    private static async Task RunAsync(
        string path, bool isCluster, Terminal terminal, bool isJson, CancellationToken cancellationToken)
    {
        using var folder = RehearsalFolder.Open(path);
        var options = new SimulationOptions(
            Unpack(Path.Combine(path, RehearsalFolder.Sample)), null, path, [], Fresh: true);
        var job = RehearsedJob.Load(options, RehearsalMemory.MeasureFreeBytes(), cancellationToken);
        await using var rehearsal = new Rehearsal(PlanStudy(job), path, port: 0, terminal.ToProgress())
        {
            IsCluster = isCluster,
        };
        await rehearsal.LeaveApprovalAsync(Visited, cancellationToken);
        var user = new ConsoleUser(await rehearsal.ConnectAsync(cancellationToken));
        await using var console = await RunningConsole.StartAsync(user, port: 0, terminal.Clock);
        var node = HospitalNode.Read(rehearsal.LocateNodeFile(Visited));
        var serving = ConsoleCommand.ServeAsync(() =>
        {
            var hospital = OfficerLoginLink.Issue(node, "visitor", terminal.Clock);
            var federation = console.IssueLink();
            var document = new { Hospital = hospital, Federation = federation, Nodes = rehearsal.ListNodes() };
            var text = Explain(hospital, federation);
            terminal.Answer(isJson, document, isCluster ? ExplainCluster(rehearsal, text) : text);
        }, cancellationToken);
        await rehearsal.SuperviseAsync(serving);
    }

    // The study asks for no more than its one job needs, as a careful researcher's would.
    private static RehearsedStudy PlanStudy(RehearsedJob job) =>
        new("biopsies", "Can five hospitals together tell malignant breast tumours from benign ones?", [job])
        {
            MaximumAccess = AccessLevel.Private,
            LifetimeEpsilon = 4,
            Keys = new JsonObject
            {
                ["ethics"] = "Demo Ethics Committee, vote 17",
                ["legal"] = new JsonObject
                {
                    ["controller"] = "Demo University Hospital",
                    ["basis"] = "GDPR Articles 6(1)(e) and 9(2)(j)",
                    ["permit"] = "Demo Data Access Board, permit 42",
                    ["contact"] = "biopsies@example.org",
                },
                ["columns"] = HoconWriter.CreateList(job.Job.Dictionary.Select(column => column.Name)),
                ["privacy"] = new JsonObject
                {
                    ["epsilon"] = job.Job.Privacy.Epsilon,
                    ["delta"] = job.Job.Privacy.Delta,
                },
            },
        };

    private static string Explain(Uri hospital, Uri federation) => $"""

        Five hospitals and a hub run on this machine. A researcher wants to train a model on their biopsies.
        Four hospitals have approved her study. You are the data officer of the fifth, {Visited}.

        1. Open the researcher's console. It shows that her job waits for you:
           {federation}
        2. Open your hospital's console in another tab. Read the study, and approve it:
           {hospital}
        3. In the researcher's console, click the job. Watch the training, and read the report.
        4. In your console, see the result for your own patients, and "What left".

        A refusal or an abort ends the job for good. To try again, start the demo again.
        Each link works once. Enter prints new ones. Ctrl+C ends the demo.
        """;

    private static string ExplainCluster(Rehearsal rehearsal, string steps)
    {
        var nodes = rehearsal.ListNodes().Select(node => $"  {node.Name}, process {node.Pid}:\n    {node.Command}");
        return $"""

            The hub has three nodes, and the hospitals are members of their cluster:
            {string.Join('\n', nodes)}
            {steps}

            Try a failover. While the job trains, or before you approve it, kill the leader {rehearsal.Leader!.Name}:
               kill -9 {rehearsal.Leader.Id}
            It stays dead. Another node leads after about 15 seconds, and finishes the job.
            """;
    }

    // Returns the path of the job file.
    private static string Unpack(string folder)
    {
        Directory.CreateDirectory(folder);
        foreach (var name in (string[])[JobFile, "dictionary.conf", "biopsies.csv"])
        {
            using var source = typeof(DemoCommand).Assembly.GetManifestResourceStream(name)!;
            using var target = File.Create(Path.Combine(folder, name));
            source.CopyTo(target);
        }
        return Path.Combine(folder, JobFile);
    }
}
