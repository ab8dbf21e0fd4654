using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Akka.Actor;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Hub.Scheduling;
using FedActors.Learning.Training;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Cli.Tests.Commands.Operators;

/// <summary>
/// Runs the office, a hub and operator commands as processes, from the first certificate to a finished job.
/// </summary>
[Category("Slow")]
public sealed class OperatorCommandsTests
{
    [Test]
    public void An_operator_founds_a_federation_checks_and_starts_its_hub_and_steers_it()
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        try
        {
            var (port, management) = (FreePorts.Reserve(), FreePorts.Reserve());
            string At(string name) => Path.Combine(folder, name);
            Done("office", "init", "--office", At("office"), "--federation", "demo", "--hub", $"127.0.0.1:{port}",
                "--out", folder);
            Done("office", "invite", "berlin", "madrid", "paris", "--role", "hospital", "--office", At("office"),
                "--out", folder);
            string[] sites = ["hub", "berlin", "madrid", "paris"];
            foreach (var site in sites)
                Done("join", At($"{site}.invite"), "--dir", At(site));
            Done("office", "invite", "rita", "--role", "researcher", "--office", At("office"), "--out", folder);
            string[] rita = ["--identity", At("rita/identity")];
            Done(["join", At("rita.invite"), .. rita]);
            var requests = sites.Append("rita").Select(site => At($"{site}/identity/request.json"));
            Done(["office", "admit", .. requests, "--office", At("office"), "--out", At("members.json")]);
            Done("members", "import", At("members.json"), "--identity", At("hub/identity"));
            var node = Path.Combine(At("hub"), "node.conf");
            File.WriteAllText(node, $$"""
                node {
                  role = hub
                  hub { management { port = {{management}} } }
                }
                """);
            Assert.That(Done("config", "validate", node), Does.Contain("is a valid node file"));
            Assert.That(Done("doctor", "--config", node), Does.EndWith("The node is not running.\n"));
            var at = $"127.0.0.1:{management}";
            Assert.That(Fedactors.RunHere("job", "list", "--node", at).ExitCode, Is.EqualTo(5),
                "The hub is not running yet.");

            using var hub = new Fedactors.RunningProcess(
                "dotnet", [Path.Combine(AppContext.BaseDirectory, "fedactors-node.dll"), "--config", node]);
            using var listens = new ManualResetEventSlim();
            hub.Said += line =>
            {
                if (line.Contains("management endpoint is listening", StringComparison.Ordinal))
                    listens.Set();
            };
            Assert.That(listens.Wait(TimeSpan.FromSeconds(60))
                || Fedactors.RunHere("job", "list", "--node", at).ExitCode == 0, Is.True);

            var job = At("job.conf");
            File.WriteAllText(job, $$"""
                job {
                  name = small, patients = 24
                  target = y
                  inputs { x {} }
                  dataset = ward, {{SmallFederation.Dictionary}}
                  data.query = "FROM 'secret.csv' WHERE x > 5"
                }
                """);
            File.WriteAllText(At("study.conf"), """
                study {
                  name = trial, purpose = "A test.", ends = 2999-12-31, people = [rita]
                  hospitals = [berlin, madrid, paris], dataset = ward, columns = [x, y], jobs = [job.conf]
                }
                """);
            Done(["study", "propose", At("study.conf"), .. rita]);
            string[] submit = ["job", "submit", job, "--study", "trial"];
            Assert.That(Fedactors.RunHere([.. submit, "--node", at]).Error, Does.StartWith("FA-7206"));
            Assert.That(Fedactors.RunHere([.. submit, .. rita]).Error,
                Does.Contain("job.data.query is not sent").And.Contain("job.where"));
            Assert.That(JobFile.Open(job, []).Compile().Settings, Does.Not.Contain("secret"));
            Assert.That(
                JsonNode.Parse(Done([.. submit, .. rita, "--json"]))!["accepted"]!.GetValue<bool>(),
                Is.True);
            Assert.That(Done("job", "list", "--node", at), Does.Contain("small").And.Contain("waiting"));
            Assert.That(Done("hospitals", "list", "--node", at), Does.Contain("berlin").And.Contain("offline"));
            Assert.That(Done("rounds", "explain", "--node", at),
                Does.Contain("Job trial.small is waiting for hospitals"));
            Assert.That(Done("cluster", "show", "--node", at), Does.Contain($"127.0.0.1:{port}"));
            Assert.That(Done("privacy", "status", "--node", at), Does.Contain("none"));
            Assert.That(Fedactors.RunHere("audit", "verify", "--node", at).ExitCode, Is.EqualTo(3),
                "The job has not begun.");
            Assert.That(Done("job", "abort", "small", "--reason", "a trial", "--node", at),
                Does.Contain("will end. The hub first closes"));
            Assert.That(Done("rounds", "watch", "--node", at), Does.Contain("Job trial.small: aborted, a trial"));
            var (exit, _, error) = Fedactors.RunHere("job", "show", "other", "--node", at);
            Assert.That(exit, Is.EqualTo(4));
            Assert.That(error, Does.StartWith("FA-7093").And.Contain("The jobs are: trial.small."));
            Assert.That(Fedactors.RunHere("job", "list", "--node", "here").ExitCode, Is.EqualTo(4));
            Assert.That(Fedactors.RunHere("audit", "verify", "--link", "00", "--node", at).ExitCode, Is.EqualTo(4));
            Environment.SetEnvironmentVariable("FEDACTORS_NODE", at);
            Assert.That(Done("job", "list"), Does.Contain("small").And.Contain("aborted"));
        }
        finally
        {
            Environment.SetEnvironmentVariable("FEDACTORS_NODE", null);
            Directory.Delete(folder, recursive: true);
        }
    }

    [Test]
    public async Task A_job_is_submitted_with_its_dictionary_and_takes_its_inputs_from_it()
    {
        await using var federation = new SmallFederation();
        var job = federation.Office.PathOf("hub", "plain.conf");
        var hub = await federation.StartHub("");
        File.WriteAllText(job, "job { name = plain, target = y, dataset = ward, dictionary = d.conf }");
        File.WriteAllText(federation.Office.PathOf("hub", "d.conf"),
            """dictionary { "größe (m.)" { type = number }, y { type = boolean } }""");

        await federation.SubmitAsync("plain");

        var view = await hub.Scheduler.Ask<SchedulerProtocol.View>(
            new SchedulerProtocol.ViewRequested(), TimeSpan.FromSeconds(30));
        var training = TrainKind.Bind(JobContext.Read(view.Jobs[0].Scheduled.Signed.Compiled));
        Assert.That(training.Model.Design.Inputs.Single(), Is.EqualTo("größe (m.)"));
    }

    [Test]
    public async Task A_researcher_asks_the_hospitals_of_a_federation_to_describe_their_patients()
    {
        await using var federation = new SmallFederation();
        var job = federation.WriteJob("table", "analysis = describe");
        var folder = federation.Office.PathOf("table");
        await federation.StartHub("");
        await federation.Study.ProposeAsync();
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StartHospital(hospital);

        var (exit, output, error) = Fedactors.RunHere(
            "job", "run", job, "--study", "study", "--identity", federation.Office.Researcher, "--out", folder);

        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("The patients"));
        var statistics = JsonNode.Parse(File.ReadAllText(Path.Combine(folder, "result.json")))!["description"]!;
        Assert.That((int)statistics["hospitals"]!, Is.EqualTo(3));
        Assert.That((int)statistics["patients"]!, Is.EqualTo(24));
        Assert.That((double)statistics["columns"]![0]!["mean"]!,
            Is.EqualTo(SmallFederation.Hospitals.SelectMany(SmallFederation.Rows).Average(row => row.X)).Within(1e-12));
    }

    [Test]
    public async Task A_server_error_without_a_reason_is_reported_with_its_status()
    {
        using var hub = new HttpListener();
        var at = $"127.0.0.1:{FreePorts.Reserve()}";
        hub.Prefixes.Add($"http://{at}/");
        hub.Start();
        var command = Task.Run(() => Fedactors.RunHere("job", "export", "big", "--node", at));

        var asked = await hub.GetContextAsync();
        asked.Response.StatusCode = 500;
        asked.Response.Close();

        var (exit, _, error) = await command;
        Assert.That(exit, Is.EqualTo(1));
        Assert.That(error, Does.StartWith("FA-7180").And.Contain("status 500"));
    }

    [Test]
    public async Task Watching_ends_when_the_reader_stops()
    {
        using var hub = new HttpListener();
        var at = $"127.0.0.1:{FreePorts.Reserve()}";
        hub.Prefixes.Add($"http://{at}/");
        hub.Start();
        using var watch = Process.Start(new ProcessStartInfo(
            "dotnet", [Path.Combine(AppContext.BaseDirectory, "fedactors.dll"), "rounds", "watch", "--node", at])
        { RedirectStandardOutput = true })!;
        var asked = await hub.GetContextAsync();
        asked.Response.ContentType = "text/event-stream";
        await using var events = new StreamWriter(asked.Response.OutputStream) { AutoFlush = true };
        await events.WriteAsync(Round);
        Assert.That(await watch.StandardOutput.ReadLineAsync(), Is.EqualTo("a round"));

        watch.StandardOutput.Close();
        await events.WriteAsync(Round);

        Assert.That(watch.WaitForExit(TimeSpan.FromMinutes(1)), Is.True,
            "The command kept running after its output was closed.");
        Assert.That(watch.ExitCode, Is.Zero);
    }

    private const string Round = """
        data: {"kind":"job-waiting","document":{"job":"a","waiting":true,"reason":"a round"}}


        """;

    private static string Done(params string[] arguments)
    {
        var (exit, output, error) = Fedactors.RunHere(arguments);
        Assert.That(exit, Is.Zero, $"{string.Join(' ', arguments)}\n{output}{error}");
        return output;
    }
}
