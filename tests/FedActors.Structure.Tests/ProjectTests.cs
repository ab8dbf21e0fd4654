using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace FedActors.Structure.Tests;

/// <summary>Checks what each project references, ships and compiles.</summary>
public sealed class ProjectTests
{
    // The layers of docs/concepts/architecture.md, from the bottom up. Each is a folder of the solution.
    private static readonly OrderedDictionary<string, string[]> Layers = new()
    {
        ["Runtime"] = ["Protocol", "Files", "Core", "Infrastructure", "Hub", "Hospital"],
        ["Data"] = ["Tables", "Datasets"],
        ["Methods"] = ["Statistics", "Learning", "Runners", "Analyses"],
        ["Applications"] =
            ["Hospital.Admin", "Node", "Client", "Simulation", "Reports", "Web", "Cli", "PetabridgeCmd", "Facade"],
    };

    private static readonly Dictionary<string, string[]> Arrows = new()
    {
        ["Protocol"] = [],
        ["Files"] = [],
        ["Core"] = ["Protocol"],
        ["Infrastructure"] = ["Files", "Protocol"],
        ["Hub"] = ["Infrastructure"],
        ["Hospital"] = ["Core", "Infrastructure"],
        ["Tables"] = ["Core"],
        ["Datasets"] = ["Files", "Tables"],
        ["Statistics"] = ["Tables"],
        ["Learning"] = ["Statistics"],
        ["Runners"] = ["Datasets", "Learning"],
        ["Analyses"] = ["Learning"],
        ["Reports"] = ["Analyses"],
        ["Web"] = ["Reports"],
        ["Hospital.Admin"] = ["Hospital", "Runners", "Web"],
        ["Client"] = ["Infrastructure", "Runners", "Web"],
        ["Node"] = ["Hub", "Hospital.Admin", "PetabridgeCmd", "PetabridgeStub"],
        ["Simulation"] = ["Hub", "Hospital.Admin", "Client"],
        ["Facade"] = ["Simulation"],
        ["Cli"] = ["Node", "Simulation"],
        ["PetabridgeCmd"] = ["Hub", "PetabridgeStub"],
    };

    [Test]
    public void No_project_references_a_higher_layer()
    {
        List<string> allowed = ["PetabridgeStub"];
        foreach (var projects in Layers.Values)
        {
            allowed.AddRange(projects);
            Assert.That(projects.SelectMany(project => Arrows[project]).Except(allowed), Is.Empty);
        }
        Assert.That(Layers.Values.SelectMany(projects => projects), Is.EquivalentTo(Source.Projects));
    }

    [Test]
    public void The_solution_has_a_folder_for_each_layer()
    {
        var solution = File.ReadAllText(Path.Combine(Checkout.Root, "FedActors.sln"));
        var ids = Regex.Matches(solution, "= \"([^\"]+)\", \"[^\"]+\", \"([^\"]+)\"")
            .ToDictionary(entry => entry.Groups[1].Value, entry => entry.Groups[2].Value);

        foreach (var (layer, projects) in Layers)
        {
            foreach (var project in projects)
                Assert.That(solution, Does.Contain($"{ids[$"FedActors.{project}"]} = {ids[layer]}"), project);
        }
    }

    [Test]
    public void Every_project_in_src_references_exactly_the_allowed_projects()
    {
        Assert.That(Source.Projects, Is.EquivalentTo(Arrows.Keys));
        foreach (var project in Source.Projects)
        {
            var references = Source.Of(project).ReadItems("ProjectReference").Select(Source.Shorten);
            Assert.That(references, Is.EquivalentTo(Arrows[project]), project);
        }
    }

    [Test]
    public void No_project_in_src_sees_the_internals_of_another()
    {
        var assemblies = Source.Projects.Select(project => Source.Of(project).AssemblyName);
        var friends = Source.Projects.SelectMany(project => Source.Of(project).ReadItems("InternalsVisibleTo"));
        var names = Source.Projects.SelectMany(project => Source.Of(project).ListNames()).Select(name => name.Name);

        Assert.That(friends.Intersect(assemblies), Is.Empty);
        Assert.That(names, Has.None.StartsWith("InternalsVisibleTo"));
    }

    // A lock file also lists the projects and packages that come through others.
    [TestCase("src/FedActors.Hub", "^fedactors[.](core|tables|statistics|learning|datasets|reports)$")]
    [TestCase("src/FedActors.Hospital", "^fedactors[.](?!protocol$|files$|core$|infrastructure$)")]
    [TestCase("src/FedActors.Node", "^fedactors[.](client|simulation)$")]
    [TestCase("tests/FedActors.Protocol.Tests", "^(akka|fedactors[.]core$)")]
    [TestCase("tests/FedActors.Core.Tests", "^(akka|fedactors[.]tables$)")]
    [TestCase("tests/FedActors.Tables.Tests", "^akka")]
    [TestCase("tests/FedActors.Statistics.Tests", "^akka")]
    [TestCase("tests/FedActors.Learning.Tests", "^akka")]
    [TestCase("tests/FedActors.Datasets.Tests", "^akka")]
    [TestCase("tests/FedActors.Runners.Tests", "^akka")]
    [TestCase("tests/FedActors.Reports.Tests", "^akka")]
    [TestCase("tests/FedActors.Infrastructure.Tests", "^fedactors[.](core|hub|hospital|client)$")]
    [TestCase("tests/FedActors.Hub.Tests", "^fedactors[.](core|hospital|client)$")]
    [TestCase("tests/FedActors.Hospital.Tests", "^fedactors[.](hub|client)$")]
    [TestCase("tests/FedActors.Client.Tests", "^fedactors[.](hub|hospital)$")]
    public void A_project_does_not_build_what_it_does_not_need(string project, string forbidden)
    {
        var locked = JsonNode.Parse(File.ReadAllText(Path.Combine(Checkout.Root, project, "packages.lock.json")))!;
        var used = locked["dependencies"]!.AsObject()
            .SelectMany(framework => framework.Value!.AsObject(), (_, package) => package.Key.ToLowerInvariant());

        Assert.That(used, Does.Contain("fedactors.protocol").And.None.Match(forbidden));
    }

    [TestCase("Protocol")]
    [TestCase("Core")]
    [TestCase("Tables")]
    [TestCase("Statistics")]
    [TestCase("Learning")]
    [TestCase("Analyses")]
    public void A_pure_project_uses_only_the_base_library_MathNet_and_BouncyCastle(string project)
    {
        var used = Assembly.Load($"FedActors.{project}").GetReferencedAssemblies().Select(assembly => assembly.Name);

        Assert.That(used, Has.All.Match("^(System|MathNet|BouncyCastle|FedActors)"));
    }

    [TestCase("Tables", 12)]
    [TestCase("Statistics", 12)]
    [TestCase("Learning", 16)]
    public void A_project_of_analyses_has_few_folders_at_its_top(string project, int maximum)
    {
        var folders = Source.Of(project).Files.Select(Source.FindFolder).Distinct().Except(["."]).ToList();

        Assert.That(folders, Has.Count.InRange(1, maximum));
    }

    // The SDK compiles the files in a project's folder by itself. So only other files need a Compile item.
    // Test projects may share a helper in this way, because a common kit would make each of them build more.
    [Test]
    public void No_source_project_compiles_a_file_of_another_project()
    {
        string[] patterns = ["*.csproj", "*.props", "*.targets"];
        var files = patterns.SelectMany(
            pattern => Source.FindFiles("src", pattern).Concat(Directory.GetFiles(Checkout.Root, pattern)));

        foreach (var file in files)
            Assert.That(XDocument.Load(file).Descendants("Compile").Attributes("Include"), Is.Empty, file);
        Assert.That(Source.FindFiles("src", "*.cs").Where(file => new FileInfo(file).LinkTarget is not null), Is.Empty);
    }
}
