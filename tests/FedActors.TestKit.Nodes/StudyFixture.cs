using System.Text.Json.Nodes;
using FedActors.Node.Hosting;

namespace FedActors.TestKit;

/// <summary>For tests of the study <c>trial</c> on running nodes. It has the commands that people type.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public abstract class StudyFixture
{
    /// <summary>A test can choose others before it uses the federation.</summary>
    protected IReadOnlyList<string> StudyHospitals { get; set; } = SmallFederation.Hospitals;

    protected SmallFederation Federation => field ??= new([.. StudyHospitals]);

    protected Office Office => Federation.Office;

    [TearDown]
    public async Task StopNodesAsync() => await Federation.DisposeAsync();

    private protected async Task<NodeHost> StartAsync(string section = "", string hubSection = "", string node = "")
    {
        var hub = await Federation.StartHub(hubSection, node);
        foreach (var hospital in StudyHospitals)
        {
            var attached = LogLine.Of(hub.System, $"{hospital} is now connected");
            await Federation.StartAsync(Federation.WriteHospital(hospital, node, section));
            await attached;
        }
        return hub;
    }

    protected void Propose(string job, string keys, string purpose = "A test.", string study = "")
    {
        Federation.WriteJob(job, keys);
        File.WriteAllText(In("study.conf"), $$"""
            study {
              name = trial, purpose = "{{purpose}}", ends = 2999-12-31, people = [researcher-1]
              hospitals = [{{string.Join(", ", StudyHospitals)}}]
              dataset = ward, columns = [x, y], jobs = [{{job}}.conf]
              privacy { epsilon = 2, delta = 1e-5 }
              {{study}}
            }
            """);
        Research($"study propose {In("study.conf")}");
        var pending = string.Join(' ', StudyHospitals.Select(_ => "pending"));
        Assert.That(ListAnswers, Is.EqualTo(pending).After(60_000, 50));
    }

    protected void ApproveEverywhere(int version = 1)
    {
        foreach (var hospital in StudyHospitals)
            Decide(hospital, $"approve trial --study-version {version}");
    }

    protected string ListAnswers() =>
        string.Join(
            ' ', Research("study show trial")["hospitals"]!.AsArray().Select(hospital => $"{hospital!["answer"]}"));

    protected int CountReleases(string hospital) =>
        Ask($"releases list --config {NodeOf(hospital)}")["entries"]!.AsArray()
            .Count(entry => $"{entry!["kind"]}" == "vector");

    protected JsonNode Research(string command) => Ask($"{command} --identity {Office.Researcher}");

    protected JsonNode Decide(string hospital, string command) => Ask($"study {command} --config {NodeOf(hospital)}");

    protected static JsonNode Ask(string command)
    {
        var (exit, output, error) = Fedactors.RunHere([.. command.Split(' '), "--json"]);
        Assert.That(exit, Is.Zero, output + error);
        return JsonNode.Parse(output)!;
    }

    // Returns the exit code, and the first fault's number if there is one.
    protected static string Run(string? identity, string command)
    {
        string[] person = identity is null ? [] : ["--identity", identity];
        var (exit, _, error) = Fedactors.RunHere([.. command.Split(' '), .. person]);
        return error.StartsWith("FA-", StringComparison.Ordinal) ? $"{exit} {error[..7]}" : $"{exit}";
    }

    protected string NodeOf(string hospital) => Office.PathOf(hospital, "node.conf");

    protected string In(string name) => Office.PathOf("hub", name);
}
