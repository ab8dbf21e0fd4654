using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>The source of one project in <c>src</c>, as the compiler sees it.</summary>
internal sealed class Source
{
    private const string ImplicitUsings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using static System.FormattableString;

        """;

    private static readonly ConcurrentDictionary<string, Source> Known = new();

    private Source(string project)
    {
        Project = project;
        Folder = Path.Combine(Checkout.Root, "src", $"FedActors.{project}");
        Definition = XDocument.Load(Path.Combine(Folder, $"FedActors.{project}.csproj"));
        Files = [.. FindFiles(Folder, "*.cs").Order().Select(Read)];
    }

    /// <summary>The names of all projects, without "FedActors.".</summary>
    public static IEnumerable<string> Projects => FindFiles("src", "*.csproj").Select(Shorten).Order();

    public string Project { get; }

    public string Folder { get; }

    /// <summary>The project file.</summary>
    public XDocument Definition { get; }

    /// <summary>The files that people have written. Their paths begin below <see cref="Folder"/>.</summary>
    public ImmutableArray<SyntaxTree> Files { get; }

    public string AssemblyName =>
        Definition.Descendants("AssemblyName").FirstOrDefault()?.Value ?? $"FedActors.{Project}";

    public CSharpCompilation Compilation => field ??= Compile(Files);

    public static Source Of(string project) => Known.GetOrAdd(project, name => new Source(name));

    /// <summary>The files below a folder of the repository, except those that a build has made.</summary>
    public static IEnumerable<string> FindFiles(string folder, string pattern) =>
        Directory.EnumerateFiles(Path.Combine(Checkout.Root, folder), pattern, SearchOption.AllDirectories)
            .Where(file => !IsBuilt(Path.GetRelativePath(Checkout.Root, file)));

    /// <summary>The name of a project, from the path of its file.</summary>
    public static string Shorten(string projectFile) =>
        Path.GetFileNameWithoutExtension(projectFile.Replace('\\', '/'))["FedActors.".Length..];

    public static SyntaxTree Parse(string path, string text) =>
        CSharpSyntaxTree.ParseText(text, path: path.Replace('\\', '/'));

    /// <summary>The top folder of a file; "." for the project's own folder.</summary>
    public static string FindFolder(SyntaxTree file) => file.FilePath.Split('/') is [var top, _, ..] ? top : ".";

    /// <summary>Compiles files against the assemblies of this test.</summary>
    /// <param name="assembly">Its built form is left out.</param>
    public static CSharpCompilation Compile(string assembly, IEnumerable<SyntaxTree> files, string usings = "")
    {
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => !IsHidden(Path.GetFileNameWithoutExtension(file), assembly))
            .Select(file => MetadataReference.CreateFromFile(file));
        var options = new CSharpCompilationOptions(
            OutputKind.DynamicallyLinkedLibrary, optimizationLevel: OptimizationLevel.Release, allowUnsafe: true,
            nullableContextOptions: NullableContextOptions.Annotations);
        SyntaxTree[] all = [.. files, Parse("obj/Usings.cs", ImplicitUsings + usings)];
        return CSharpCompilation.Create(assembly, all, references, options);
    }

    /// <summary>Compiles these files in place of the project's own, with the code that its build has
    /// generated.</summary>
    public CSharpCompilation Compile(IEnumerable<SyntaxTree> files)
    {
        var usings = ReadItems("Using").Select(name => $"global using {name};\n");
        return Compile(AssemblyName, [.. files, .. ReadGenerated()], string.Concat(usings));
    }

    public IEnumerable<string> ReadItems(string kind) =>
        Definition.Descendants(kind).Attributes("Include").Select(include => include.Value);

    /// <summary>All names in the code of these top folders, with their files. Comments and using lines do not count.
    /// </summary>
    public IEnumerable<(string File, string Name)> ListNames(params string[] folders) =>
        from file in Files
        where folders.Length == 0 || folders.Contains(FindFolder(file))
        from token in file.GetRoot().DescendantTokens(node => node is not UsingDirectiveSyntax)
        where token.IsKind(SyntaxKind.IdentifierToken)
        select (file.FilePath, token.ValueText);

    private static bool IsBuilt(string path) =>
        path.Split(Path.DirectorySeparatorChar).Any(part => part is "bin" or "obj" or "node_modules");

    // LanguageExt comes with Akka's journal, and replaces LINQ's Zip in the global namespace.
    private static bool IsHidden(string reference, string assembly) =>
        reference == assembly || reference.EndsWith(".Tests", StringComparison.Ordinal)
        || reference.StartsWith("LanguageExt", StringComparison.Ordinal);

    // The first line of a page's generated code names the page. A build for CI writes "/_" for the repository's folder.
    private static string? FindPage(string generated)
    {
        var first = File.ReadLines(generated).First();
        if (!first.Contains("#pragma checksum", StringComparison.Ordinal))
            return null;
        return first.Split('"')[1].Replace("/_/", $"{Checkout.Root}/");
    }

    private SyntaxTree Read(string file) => Parse(Path.GetRelativePath(Folder, file), File.ReadAllText(file));

    private IEnumerable<SyntaxTree> ReadGenerated()
    {
        var build = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        var folder = Path.Combine(Folder, "obj", build, "net10.0", "generated");
        if (!Directory.Exists(folder))
            return [];
        // The code of a page gets the page's path. A build leaves that of a deleted page behind.
        return from file in Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
               let origin = FindPage(file) ?? file
               where File.Exists(origin)
               select Parse(Path.GetRelativePath(Folder, origin), File.ReadAllText(file));
    }
}
