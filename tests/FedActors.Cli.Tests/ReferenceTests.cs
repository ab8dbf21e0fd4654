using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using FedActors.Cli.Commands;
using FedActors.Cli.Shell;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Runs;

namespace FedActors.Cli.Tests;

/// <summary>The references and the guides agree with the program.</summary>
public sealed partial class ReferenceTests
{
    [Test]
    public void Commands_md_follows_from_the_commands()
    {
        var path = Path.Combine(Checkout.Root, "docs", "reference", "commands.md");
        var generated = CommandReference.Generate(CreateCommands());
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllText(path, generated);

        Assert.That(File.ReadAllText(path).ReplaceLineEndings("\n"), Is.EqualTo(generated),
            "Run: dotnet cake --target=Reference");
    }

    [Test]
    public void The_overview_names_exactly_the_commands_that_exist()
    {
        var entries = CommandOverview.Write("").Where(line => line.StartsWith(' '))
            .SelectMany(line => line.Chunk(48)).Select(cell => new string(cell).Trim().Split(' ')[0]);

        Assert.That(entries.Distinct(), Is.EquivalentTo(CreateCommands().Subcommands.Select(command => command.Name)));
    }

    [Test]
    public void Every_command_line_in_the_documentation_parses()
    {
        var root = CreateCommands();
        var pages = Directory.GetFiles(Path.Combine(Checkout.Root, "docs"), "*.md", SearchOption.AllDirectories)
            .Concat(Directory.GetFiles(Checkout.Root, "*.md"));
        var lines = pages.SelectMany(page => ShellBlock().Matches(File.ReadAllText(page)))
            .SelectMany(block => Invocation().Matches(block.Value))
            .Select(line => line.Groups[1].Value.Trim()).ToList();

        Assert.That(lines, Is.Not.Empty);
        Assert.That(lines.Where(line => !Parses(root, line)).ToList(), Is.Empty);
    }

    /// <summary>The other direction needs no test: a node refuses a default that it does not read.</summary>
    [TestCase("hub", "node")]
    [TestCase("hub", "node.storage")]
    [TestCase("hub", "node.hub")]
    [TestCase("hub", "node.hub.cluster")]
    [TestCase("hub", "node.hub.management")]
    [TestCase("hospital", "node.hospital")]
    [TestCase("hospital", "node.hospital.cluster")]
    [TestCase("hospital", "node.hospital.console")]
    [TestCase("hospital", "node.hospital.console.intranet")]
    [TestCase("hospital", "node.hospital.datasets.ward")]
    [TestCase("hospital", "node.hospital.management")]
    [TestCase("hospital", "node.hospital.privacy")]
    [TestCase("hospital", "node.hospital.proxy")]
    [TestCase("hospital", "node.hospital.environments.default")]
    public void Reference_conf_names_every_key_that_a_node_reads(string role, string section)
    {
        var reference = File.ReadAllText(Path.Combine(Checkout.Root, "hocon", "reference.conf"));
        var nodeSection = reference[reference.IndexOf("\nnode {", StringComparison.Ordinal)..];
        var named = Key().Matches(nodeSection).Select(match => match.Groups[1].Value);

        Assert.That(ListKnownKeys(role, section).Except(named).ToList(), Is.Empty);
    }

    // The error for an unknown key lists the keys of its section.
    private static string[] ListKnownKeys(string role, string section)
    {
        const string unknown = "zzzzzzzzzzzzzzzz";
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, $"node {{ role = {role}, identity = identity }}\n{section}.{unknown} = 1\n");
            var faults = Assert.Throws<FaultException>(() => NodeFile.Read(file))!.Faults;
            var fix = faults.Single(fault => fault.What == $"'{unknown}' is not a known key.").Fix;
            return fix.Split("Known keys: ")[1].TrimEnd('.').Split(", ");
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static bool Parses(RootCommand root, string line)
    {
        var parsed = root.Parse(line);
        // The parser takes a misspelled option for an argument.
        var arguments = parsed.CommandResult.Children.OfType<ArgumentResult>().SelectMany(result => result.Tokens);
        return parsed.Errors.Count == 0 && !arguments.Any(token => token.Value.StartsWith('-'));
    }

    private static RootCommand CreateCommands()
    {
        var console = Terminal.CreateConsole(TextWriter.Null, plain: true, colours: false);
        var terminal = new Terminal(console, console, IsLive: false, _ => null, TimeProvider.System);
        return new AllCommands(terminal, SimulationRun.RunAsync).Root;
    }

    [GeneratedRegex("```sh.*?```", RegexOptions.Singleline)]
    private static partial Regex ShellBlock();

    // The arguments of fedactors, up to a comment.
    [GeneratedRegex(@"^ *(?:sudo -u fedactors )?fedactors ([^#<\n]+)", RegexOptions.Multiline)]
    private static partial Regex Invocation();

    [GeneratedRegex(@"([a-z0-9-]+) [={]")]
    private static partial Regex Key();
}
