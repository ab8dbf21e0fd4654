using System.Reflection;
using System.Text.Json.Nodes;
using System.Xml.Linq;

namespace FedActors.Structure.Tests;

/// <summary>Checks what each project references, ships and compiles.</summary>
public sealed class ProjectTests
{
    private static readonly string Root = Checkout.Root;

    private static readonly Dictionary<string, string[]> Arrows = new()
    {
        ["Core"] = [],
        ["Actors"] = ["Core"],
        ["Analyses"] = ["Core"],
        ["Data"] = ["Analyses"],
        ["CommandLine"] = ["Core"],
        ["Node"] = ["Actors", "Data", "PetabridgeCmd", "Reports"],
        ["PetabridgeCmd"] = ["Actors", "PetabridgeStub"],
        ["Reports"] = ["Analyses"],
        ["Simulation"] = ["Actors", "Data", "Reports"],
        ["Cli"] = ["CommandLine", "Node", "Simulation"],
        ["Images"] = ["CommandLine", "Data"],
    };

    [Test]
    public void Every_project_in_src_references_exactly_the_allowed_projects()
    {
        var projects = FindFiles("src", "*.csproj").ToList();
        Assert.That(projects.Select(Shorten), Is.EquivalentTo(Arrows.Keys));
        foreach (var project in projects)
        {
            var references = ReadItems(XDocument.Load(project), "ProjectReference").Select(Shorten);
            Assert.That(references, Is.EquivalentTo(Arrows[Shorten(project)]), project);
        }
    }

    [TestCase("fedactors-node",
        "FedActors.Core", "FedActors.Actors", "FedActors.Analyses", "FedActors.Data", "FedActors.Reports")]
    [TestCase("FedActors.Actors", "FedActors.Core")]
    [TestCase("FedActors.Analyses", "FedActors.Core")]
    public void The_compiled_node_uses_neither_the_simulation_nor_the_command_line(string part, params string[] allowed)
    {
        var used = Assembly.Load(part).GetReferencedAssemblies().Select(assembly => assembly.Name!)
            .Where(name => name.StartsWith("FedActors", StringComparison.OrdinalIgnoreCase));
        Assert.That(used, Is.EquivalentTo(allowed));
    }

    // A lock file also lists the packages that come through other projects and packages.
    [TestCase("FedActors.Images")]
    public void A_program_for_images_ships_neither_Akka_nor_Npgsql(string project)
    {
        var locked = JsonNode.Parse(File.ReadAllText(Path.Combine(Root, "src", project, "packages.lock.json")))!;
        var packages = locked["dependencies"]!.AsObject()
            .SelectMany(framework => framework.Value!.AsObject(), (_, package) => package.Key);
        Assert.That(packages, Does.Contain("JpegLibrary").And.None.Match("^(Akka|Npgsql)"));
    }

    // The SDK compiles the files in a project's folder by itself. So only other files need a Compile item.
    [TestCase("src")]
    [TestCase("tests")]
    public void No_project_compiles_a_file_of_another_project(string folder)
    {
        string[] patterns = ["*.csproj", "*.props", "*.targets"];
        var files = patterns
            .SelectMany(pattern => FindFiles(folder, pattern).Concat(Directory.GetFiles(Root, pattern)));
        foreach (var file in files)
            Assert.That(ReadItems(XDocument.Load(file), "Compile"), Is.Empty, file);
        Assert.That(FindFiles(folder, "*.cs").Where(file => new FileInfo(file).LinkTarget is not null), Is.Empty);
    }

    /// <summary>The files below a folder of the repository, except those that a build has made.</summary>
    internal static IEnumerable<string> FindFiles(string folder, string pattern) =>
        Directory.EnumerateFiles(Path.Combine(Root, folder), pattern, SearchOption.AllDirectories).Where(file =>
            !Path.GetRelativePath(Root, file).Split(Path.DirectorySeparatorChar).Any(part => part is "bin" or "obj"));

    private static IEnumerable<string> ReadItems(XDocument project, string kind) =>
        project.Descendants(kind).Attributes("Include").Select(include => include.Value);

    private static string Shorten(string projectFile) => projectFile.Split('.')[^2];
}
