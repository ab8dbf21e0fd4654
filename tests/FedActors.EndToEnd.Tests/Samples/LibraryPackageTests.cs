using System.Diagnostics;
using System.Text.RegularExpressions;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>Builds programs outside the repository, against the packed library.</summary>
[Category("Slow")]
[Category(Needs.Programs)]
public sealed partial class LibraryPackageTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-package-");

    private string Project => Path.Combine(_folder.FullName, "csharp");

    public void Dispose() => _folder.Delete(recursive: true);

    [Test]
    public async Task The_sample_and_the_programs_of_the_guide_need_only_the_package()
    {
        await RestoreSampleAsync();

        var sample = await RunProgramAsync();
        Assert.That(sample, Does.Match("round  8: .*4 hospitals.*without madrid"));
        Assert.That(sample, Does.Match("round 11: .*5 hospitals").And.Match("round 14: .*without paris"));
        Assert.That(sample, Does.Match(@"AUROC on \d+ held-out biopsies: 0\.9"));

        var guide = await File.ReadAllTextAsync(Path.Combine(Checkout.Root, "docs", "research", "csharp.md"));
        var programs = CSharpBlock().Matches(guide).Select(block => block.Groups[1].Value).ToList();
        Assert.That(programs, Has.Count.EqualTo(3));
        Assert.That(await RunProgramAsync(programs[0]), Does.Contain("4 hospitals").And.Contain("AUROC 0."));
        Assert.That(await RunProgramAsync(programs[1]), Does.Contain("high: 3,335 patients around 12.0"));
        // NodeHostingTests runs such a host. This one has no node file.
        Assert.That(await RunProgramAsync(programs[2], succeeds: false), Does.Match("FA-[0-9]{4}.*node.conf"));
    }

    private static async Task<string> RunDotnetAsync(string folder, bool succeeds, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var streams =
            await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        Assert.That(process.ExitCode == 0, Is.EqualTo(succeeds), string.Concat(streams));
        return string.Concat(streams);
    }

    // A folder of its own for the restored package keeps this build's version out of the user's cache.
    private async Task RestoreSampleAsync()
    {
        var feed = Path.Combine(_folder.FullName, "feed");
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        await RunDotnetAsync(Checkout.Root, succeeds: true, "pack", "packaging/library", "--output", feed,
            "--configuration", configuration, "-p:RestoreRecursive=false", "-p:BuildProjectReferences=false",
            "--disable-build-servers");
        foreach (var file in (string[])["csharp/Biopsies.csproj", "csharp/Program.cs", "breast-tumour/biopsies.csv"])
        {
            var copy = new FileInfo(Path.Combine(_folder.FullName, file));
            copy.Directory!.Create();
            File.Copy(Path.Combine(Checkout.Root, "samples", file), copy.FullName);
        }
        var cache = await RunDotnetAsync(Project, succeeds: true, "nuget", "locals", "global-packages", "--list");
        await RunDotnetAsync(
            Project, succeeds: true, "restore", "--packages", Path.Combine(_folder.FullName, "packages"),
            $"-p:RestoreAdditionalProjectSources={feed}", $"-p:RestoreFallbackFolders={cache.Split(": ")[1].Trim()}");
    }

    private async Task<string> RunProgramAsync(string? source = null, bool succeeds = true)
    {
        if (source is not null)
            await File.WriteAllTextAsync(Path.Combine(Project, "Program.cs"), source);
        await RunDotnetAsync(
            Project, succeeds: true, "build", "--no-restore", "-warnaserror", "--disable-build-servers");
        return await RunDotnetAsync(Project, succeeds, "bin/Debug/net10.0/Biopsies.dll");
    }

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CSharpBlock();
}
