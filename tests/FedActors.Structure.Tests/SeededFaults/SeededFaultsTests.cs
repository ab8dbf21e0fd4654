using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.Loader;
using FedActors.Analyses.Training;
using FedActors.Protocol.Identity;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using NUnit.Framework.Api;
using NUnit.Framework.Interfaces;
using NUnit.Framework.Internal;

namespace FedActors.Structure.Tests.SeededFaults;

/// <summary>
/// Breaks the code on purpose, as listed in SeededFaults.md, and expects a failing test for each fault. Core is
/// compiled once, in this process, with both the broken and the correct methods. The fault's number selects between
/// them. The named test of this assembly then runs against that build in a separate load context.
/// </summary>
[Category("Slow")]
public class SeededFaultsTests
{
    private static readonly CSharpParseOptions Language = new(LanguageVersion.Latest);
    private static readonly List<Fault> Faults = Read();

    private byte[] _image = [];

    private static string Page => Path.Combine(
        Path.GetDirectoryName(typeof(SeededFaultsTests).Assembly.Location)!, "SecureAggregation", "SeededFaults.md");

    [OneTimeSetUp]
    public void CompileCore()
    {
        var core = Path.Combine(Checkout.Root, "src", "FedActors.Core");
        string[] generated = [Path.Combine(core, "bin"), Path.Combine(core, "obj")];
        var sources = Directory.GetFiles(core, "*.cs", SearchOption.AllDirectories)
            .Where(file => !generated.Any(folder => file.StartsWith(folder, StringComparison.Ordinal)))
            .Select(file => Parse(Seed(File.ReadAllText(file), Path.GetRelativePath(core, file)), file));
        // what ImplicitUsings stands for
        var usings = string.Concat(
            new[] { "", ".Collections.Generic", ".IO", ".Linq", ".Net.Http", ".Threading", ".Threading.Tasks" }
                .Select(space => $"global using System{space};\n"));
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => !Path.GetFileName(file).StartsWith("FedActors", StringComparison.Ordinal))
            .Select(file => MetadataReference.CreateFromFile(file));
        var whole = CSharpCompilation.Create("FedActors.Core",
            [.. sources, Parse(usings + Marks, "seeded.cs")], references,
            new CSharpCompilationOptions(
                OutputKind.DynamicallyLinkedLibrary, optimizationLevel: OptimizationLevel.Release, allowUnsafe: true,
                nullableContextOptions: NullableContextOptions.Annotations));
        using var image = new MemoryStream();
        var emitted = whole.Emit(image);
        Assert.That(emitted.Success,
            string.Join('\n', emitted.Diagnostics.Where(d => d.Severity == DiagnosticSeverity.Error)));
        _image = image.ToArray();
    }

    [Test, Order(1)]
    public void The_unbroken_code_is_green()
    {
        var red = Faults.Select(fault => fault.Red).Distinct().ToArray();
        Assert.That(red, Has.Length.GreaterThanOrEqualTo(10));
        var result = RunAgainst(fault: 0, red);
        Assert.That(result.PassCount, Is.GreaterThanOrEqualTo(red.Length));
        Assert.That(result.FailCount, Is.Zero, Messages(result));
    }

    [TestCaseSource(nameof(Faults))]
    public void A_broken_rule_turns_its_test_red(Fault fault)
    {
        var result = RunAgainst(Faults.IndexOf(fault) + 1, [fault.Red]);

        Assert.That(result.FailCount, Is.GreaterThanOrEqualTo(1),
            $"{fault.Red} stays green: {result.PassCount} passed, {result.SkipCount} skipped");
        TestContext.Out.WriteLine(Messages(result).Trim().Split('\n')[0]);
    }

    // Analyses and TestKit need the internals of the broken Core, as in Core's project file.
    private const string Marks = """
        [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("FedActors.Analyses")]
        [assembly: System.Runtime.CompilerServices.InternalsVisibleTo("FedActors.TestKit")]
        static class Seeded { public static int Fault; }
        """;

    private static SyntaxTree Parse(string text, string path) => CSharpSyntaxTree.ParseText(text, Language, path);

    /// <summary>The file with each broken body beside the sound one.</summary>
    private static string Seed(string text, string file)
    {
        var sound = Methods(text);
        var bodies = new SortedDictionary<int, string>();
        for (var i = 0; i < Faults.Count; i++)
        {
            var broken = text;
            foreach (var (_, old, changed) in Faults[i].Edits.Where(edit => edit.File == file))
            {
                Assert.That(text.Split(old), Has.Length.EqualTo(2),
                    $"these lines occur exactly once in {file}:\n{old}");
                broken = broken.Replace(old, changed);
            }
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
        [.. Parse(text, "").GetRoot().DescendantNodes().OfType<BaseMethodDeclarationSyntax>()
            .Where(method => method.Body is not null || method.ExpressionBody is not null)];

    private static string Body(BaseMethodDeclarationSyntax method) => method switch
    {
        { Body: { } block } => block.ToString(),
        ConstructorDeclarationSyntax => $"{{ {method.ExpressionBody!.Expression}; }}",
        MethodDeclarationSyntax { ReturnType: PredefinedTypeSyntax { Keyword.Text: "void" } } =>
            $"{{ {method.ExpressionBody!.Expression}; }}",
        _ => $"{{ return {method.ExpressionBody!.Expression}; }}",
    };

    private ITestResult RunAgainst(int fault, string[] tests)
    {
        var context = new BrokenCore(_image, fault);
        try
        {
            var assembly = context.LoadFromAssemblyPath(typeof(SeededFaultsTests).Assembly.Location);
            var runner = new NUnitTestAssemblyRunner(new DefaultTestAssemblyBuilder());
            runner.Load(assembly, new Dictionary<string, object>
            {
                ["NumberOfTestWorkers"] = 0,
                ["StopOnError"] = true,
                // Load only the named tests.
                ["LOAD"] = assembly.GetTypes().SelectMany(type => type.GetMethods())
                    .Where(method => tests.Contains(method.Name))
                    .Select(method => $"{method.DeclaringType}.{method.Name}").ToArray(),
            });
            ITestResult? result = null;
            // Isolate the inner run on a thread that does not inherit this test's context.
            using (ExecutionContext.SuppressFlow())
            {
                var thread = new Thread(() => result = runner.Run(TestListener.NULL, TestFilter.Empty));
                thread.Start();
                thread.Join();
            }
            return result!;
        }
        finally
        {
            context.Unload();
        }
    }

    private static string Messages(ITestResult result) =>
        string.Join('\n', result.Children.Select(Messages).Prepend(result.HasChildren ? "" : result.Message));

    /// <summary>Reads the faults from SeededFaults.md, which also describes their format.</summary>
    private static List<Fault> Read()
    {
        var faults = new List<Fault>();
        var (file, old, changed) = ("", new List<string>(), new List<string>());
        var edits = ImmutableArray.CreateBuilder<Edit>();
        var name = "";
        foreach (var line in File.ReadLines(Page))
        {
            if (line.StartsWith("## ", StringComparison.Ordinal))
                name = line[3..];
            else if (name.Length == 0)
                continue;
            else if (line.StartsWith("file: ", StringComparison.Ordinal))
            {
                Flush();
                file = line[6..];
            }
            else if (line.StartsWith("- ", StringComparison.Ordinal))
                old.Add(line[2..]);
            else if (line.StartsWith("+ ", StringComparison.Ordinal))
                changed.Add(line[2..]);
            else if (line.StartsWith("red: ", StringComparison.Ordinal))
            {
                Flush();
                faults.Add(new Fault(name, edits.ToImmutable(), line[5..]));
                edits.Clear();
            }
        }
        return faults;

        void Flush()
        {
            if (old.Count > 0)
                edits.Add(new Edit(file, string.Join('\n', old) + "\n", string.Join('\n', changed) + "\n"));
            old.Clear();
            changed.Clear();
        }
    }

    public sealed record Edit(string File, string Old, string New);

    public sealed record Fault(string Name, ImmutableArray<Edit> Edits, string Red)
    {
        public override string ToString() => Name;
    }

    // Loads the broken Core, and its users. Other dependencies, such as NUnit, are shared with this
    // process.
    private sealed class BrokenCore(byte[] image, int fault) : AssemblyLoadContext("broken", isCollectible: true)
    {
        private static readonly Assembly Actors = Assembly.Load("FedActors.Actors");

        private Assembly? _core;

        protected override Assembly? Load(AssemblyName name)
        {
            // These assemblies must call the broken Core too.
            foreach (var user in (Assembly[])[typeof(TabularTrainer).Assembly, typeof(LocalRound).Assembly, Actors])
            {
                if (name.Name == user.GetName().Name)
                    return LoadFromAssemblyPath(user.Location);
            }
            if (name.Name != typeof(SecretBuffer).Assembly.GetName().Name)
                return null;
            if (_core is null)
            {
                _core = LoadFromStream(new MemoryStream(image));
                _core.GetType("Seeded")!.GetField("Fault")!.SetValue(null, fault);
            }
            return _core;
        }
    }
}
