using System.Reflection;
using System.Runtime.Loader;
using FedActors.Attacks.Tests.LyingHub;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using NUnit.Framework.Api;
using NUnit.Framework.Interfaces;
using NUnit.Framework.Internal;

namespace FedActors.Structure.Tests.SeededFaults;

/// <summary>
/// Breaks the code on purpose, as listed in SeededFaults.md, and expects a failing test for each fault. Each project
/// with a fault is compiled once, in this process, with both the broken and the correct methods. The fault's number
/// selects between them. The named test then runs against these builds in a separate load context.
/// </summary>
[Category("Slow")]
public class SeededFaultsTests
{
    private const string Switch = "static class Seeded { public static int Fault; }";

    // A hospital names its version when it connects.
    private const string Version = "[assembly: System.Reflection.AssemblyInformationalVersion(\"seeded\")]\n";

    private const string Simulator = "The_fixed_seeds_break_no_invariant";

    private const string Restless = "Leaders_and_connections_that_keep_changing_break_no_invariant";

    private const string OldDisk = "An_old_copy_of_a_disk_undoes_nothing_that_a_witness_has_seen";

    private const string LyingHub = "No_lie_of_the_hub_changes_what_any_command_signs_sends_or_saves";

    private const string Revisions = "A_revision_always_gives_the_same_sums_states_and_results";

    private static readonly string[] FuzzTests =
    [
        "One_patient_changes_only_her_own_clipped_vector", "One_patient_changes_only_her_own_gradient_of_a_network",
        "Each_count_is_rounded_and_each_estimate_is_exact", LyingHub,
    ];

    // They hold the tests that must turn red.
    private static readonly string[] TestAssemblies =
    [
        "FedActors.Protocol.Tests", "FedActors.Core.Tests", "FedActors.Tables.Tests", "FedActors.Statistics.Tests",
        "FedActors.Learning.Tests", "FedActors.Hospital.Tests", "FedActors.Hub.Tests", "FedActors.Simulation.Tests",
        "FedActors.Analyses.Tests", "FedActors.Attacks.Tests", "FedActors.Faults.Tests",
    ];

    private static readonly List<SeededFault> Faults = SeededFault.All;

    private readonly Dictionary<string, byte[]> _images = [];

    // All faults share one load context, so the runtime compiles its code once.
    private BrokenBuild Build => field ??= new BrokenBuild(_images);

    [OneTimeSetUp]
    public void CompileBrokenProjects()
    {
        var files = Faults.SelectMany(fault => fault.Edits).Select(edit => edit.File).Distinct().ToList();
        var sources = files.Select(file => Source.Of(file.Split('/')[0])).Distinct().ToList();

        foreach (var source in sources)
            _images[source.AssemblyName] = Compile(source);
    }

    // This runs last. So it also shows that no fault has left something behind that turns later tests red.
    [Test]
    public void The_unbroken_code_is_green()
    {
        // These tests take long, and their own project runs them on the unbroken code.
        string[] slow = [Simulator, Restless, OldDisk, Revisions, .. FuzzTests];
        var red = Faults.Select(fault => fault.Red).Except(slow).ToArray();
        Assert.That(red, Has.Length.GreaterThanOrEqualTo(10));
        var results = RunAgainst(fault: 0, red);
        Assert.That(results.Sum(result => result.PassCount), Is.GreaterThanOrEqualTo(red.Length));
        Assert.That(results.Sum(result => result.FailCount), Is.Zero, string.Join('\n', results.Select(Messages)));
    }

    [Order(1)]
    [TestCaseSource(nameof(ListDirectFaults))]
    [TestCaseSource(nameof(ListSimulatedFaults), Category = "ManyRuns")]
    public async Task A_broken_rule_turns_its_test_red(SeededFault fault)
    {
        Assert.That(fault.ListStaleEdits(), Is.Empty);
        Environment.SetEnvironmentVariable("FEDACTORS_FUZZ_COMMAND", fault.Red == LyingHub ? fault.Seed : null);
        if (fault.Red == LyingHub)
            await TrueStory.PrepareAsync();
        Environment.SetEnvironmentVariable("FEDACTORS_FAULTS_SEED", fault.Seed);

        var result = RunAgainst(Faults.IndexOf(fault) + 1, [fault.Red]).Single();

        Assert.That(result.FailCount, Is.GreaterThanOrEqualTo(1),
            $"{fault.Red} stays green: {result.PassCount} passed, {result.SkipCount} skipped");
        var message = Messages(result).Trim().Split('\n')[0];
        await TestContext.Out.WriteLineAsync(message);
        if (FuzzTests.Contains(fault.Red))
            Assert.That(message, Does.StartWith("Seed "), "The fuzz test has lost its coverage, but found nothing.");
    }

    private static IEnumerable<SeededFault> ListDirectFaults() => Faults.Except(ListSimulatedFaults());

    // Each of these faults needs up to a minute of simulation or fuzzing.
    private static IEnumerable<SeededFault> ListSimulatedFaults() =>
        Faults.Where(fault => fault.Red is Simulator or OldDisk or Revisions || FuzzTests.Contains(fault.Red));

    private static byte[] Compile(Source source)
    {
        var files = source.Files.Select(file =>
            Source.Parse(file.FilePath, Seed(file.ToString(), $"{source.Project}/{file.FilePath}")));
        var friends = source.ReadItems("InternalsVisibleTo")
            .Select(name => $"[assembly: System.Runtime.CompilerServices.InternalsVisibleTo(\"{name}\")]\n");
        var marks = Source.Parse("Seeded.cs", string.Concat(friends) + Version + Switch);

        var sound = Assembly.Load(source.AssemblyName);
        var resources = sound.GetManifestResourceNames()
            .Select(name => new ResourceDescription(name, () => sound.GetManifestResourceStream(name)!, true));

        using var image = new MemoryStream();
        var emitted = source.Compile([.. files, marks]).Emit(image, manifestResources: resources);
        var errors = emitted.Diagnostics.Where(found => found.Severity == DiagnosticSeverity.Error);
        Assert.That(emitted.Success, string.Join('\n', errors));
        return image.ToArray();
    }

    /// <summary>The file with each broken body beside the sound one.</summary>
    private static string Seed(string text, string file)
    {
        var sound = Methods(text);
        var bodies = new SortedDictionary<int, string>();
        for (var i = 0; i < Faults.Count; i++)
        {
            // A stale fault fails only its own test.
            if (Faults[i].Edits.All(edit => edit.File != file) || Faults[i].ListStaleEdits().Any())
                continue;
            var broken = text;
            foreach (var (_, old, changed) in Faults[i].Edits.Where(edit => edit.File == file))
                broken = broken.Replace(old, changed);
            if (broken == text)
                continue;
            var changes = Methods(broken).Select(Body).Index().Where(body => body.Item != Body(sound[body.Index]));
            Assert.That(changes, Is.Not.Empty, $"{Faults[i]} lies in a method");
            foreach (var (at, body) in changes)
            {
                var otherwise = bodies.GetValueOrDefault(at, Body(sound[at]));
                bodies[at] = $"{{ if (Seeded.Fault == {i + 1}) {body} else {otherwise} }}";
            }
        }
        foreach (var (at, body) in bodies.Reverse())
        {
            var start = ((SyntaxNode?)sound[at].Body ?? sound[at].ExpressionBody)!.SpanStart;
            text = text[..start] + body + text[sound[at].Span.End..];
        }
        return text;
    }

    private static BaseMethodDeclarationSyntax[] Methods(string text) =>
        [.. Source.Parse("", text).GetRoot().DescendantNodes().OfType<BaseMethodDeclarationSyntax>()
            .Where(method => method.Body is not null || method.ExpressionBody is not null)];

    private static string Body(BaseMethodDeclarationSyntax method) => method switch
    {
        { Body: { } block } => block.ToString(),
        ConstructorDeclarationSyntax => $"{{ {method.ExpressionBody!.Expression}; }}",
        MethodDeclarationSyntax { ReturnType: PredefinedTypeSyntax { Keyword.Text: "void" } } =>
            $"{{ {method.ExpressionBody!.Expression}; }}",
        _ => $"{{ return {method.ExpressionBody!.Expression}; }}",
    };

    // One result for each assembly that has some of these tests.
    private List<ITestResult> RunAgainst(int fault, string[] tests)
    {
        foreach (var broken in _images.Keys.Select(Load))
            broken.GetType("Seeded")!.GetField("Fault")!.SetValue(null, fault);
        return [.. TestAssemblies.Select(name => Run(Load(name), tests)).OfType<ITestResult>()];

        Assembly Load(string name) => Build.LoadFromAssemblyName(new AssemblyName(name));
    }

    private static ITestResult? Run(Assembly assembly, string[] tests)
    {
        var names = assembly.GetTypes().SelectMany(type => type.GetMethods())
            .Where(method => tests.Contains(method.Name))
            .Select(method => $"{method.DeclaringType}.{method.Name}").ToArray();
        if (names.Length == 0)
            return null;

        var runner = new NUnitTestAssemblyRunner(new DefaultTestAssemblyBuilder());
        runner.Load(assembly, new Dictionary<string, object>
        {
            ["NumberOfTestWorkers"] = 0,
            ["StopOnError"] = true,
            ["LOAD"] = names,
        });

        // Isolate the inner run on a thread that does not inherit this test's context.
        ITestResult? result = null;
        using (ExecutionContext.SuppressFlow())
        {
            var thread = new Thread(() => result = runner.Run(TestListener.NULL, TestFilter.Empty));
            thread.Start();
            thread.Join();
        }
        return result;
    }

    private static string Messages(ITestResult result) =>
        string.Join('\n', result.Children.Select(Messages).Prepend(result.HasChildren ? "" : result.Message));

    // Loads the broken projects, and all of ours that may use them. Libraries such as NUnit are shared with this
    // process.
    private sealed class BrokenBuild(Dictionary<string, byte[]> images) : AssemblyLoadContext("broken")
    {
        protected override Assembly? Load(AssemblyName name)
        {
            if (!name.Name!.StartsWith("FedActors", StringComparison.OrdinalIgnoreCase))
                return null;
            if (!images.TryGetValue(name.Name, out var image))
                return LoadFromAssemblyPath(Path.Combine(AppContext.BaseDirectory, $"{name.Name}.dll"));
            return LoadFromStream(new MemoryStream(image));
        }
    }
}
