using System.Diagnostics;
using System.IO.Compression;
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
    public async Task The_sample_and_the_programs_of_the_readme_and_the_guide_need_only_the_package()
    {
        await RestoreSampleAsync();

        var sample = await RunProgramAsync();
        Assert.That(sample.Split('\n'), Has.Exactly(4).Match("4( of |/)5 hospitals"), "three dropouts and a crash");
        Assert.That(sample, Does.Match(@"training round 1 of \d+").And.Contain("Probability of malignancy"));

        var readme = await File.ReadAllTextAsync(Path.Combine(Checkout.Root, "samples", "csharp", "README.md"));
        var example = CSharpBlock().Match(readme).Groups[1].Value;
        Assert.That(await RunProgramAsync(example), Does.Match(@"Risk at 85: 0\.[3-8]"));

        var guide = await File.ReadAllTextAsync(Path.Combine(Checkout.Root, "docs", "research", "csharp.md"));
        var programs = CSharpBlock().Matches(guide).Select(block => block.Groups[1].Value).ToList();
        Assert.That(programs, Has.Count.EqualTo(6));
        var training = await RunProgramAsync(programs[0]);
        Assert.That(training, Does.Contain("Pooled data: AUROC 0."));
        Assert.That(training, Does.EndWith(await RunProgramAsync(programs[1])), "ONNX Runtime predicts the same");
        Assert.That(await RunProgramAsync(programs[3]), Does.Contain("high: 3,335 patients around 12.0"));
        Assert.That(await RunProgramAsync(programs[4]), Does.Match(@"Correct: [7-9]\d\d of 1000"));
        // NewAnalysisTests runs such a client and such hosts. These two have no identity and no node file.
        Assert.That(await RunProgramAsync(programs[2], succeeds: false), Does.Match("FA-[0-9]{4}.*identity"));
        Assert.That(await RunProgramAsync(programs[5], succeeds: false), Does.Match("FA-[0-9]{4}.*node.conf"));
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
        using var package = await ZipFile.OpenReadAsync(Directory.GetFiles(feed).Single());
        using var manifest = new StreamReader(await package.GetEntry("FedActors.Library.nuspec")!.OpenAsync());
        Assert.That(await manifest.ReadToEndAsync(), Does.Match("""id="Akka.Remote" version="\[[\d.]+\]"""));
        foreach (var file in (string[])["csharp/Biopsies.csproj", "csharp/Program.cs", "breast-tumour/biopsies.csv"])
        {
            var copy = new FileInfo(Path.Combine(_folder.FullName, file));
            copy.Directory!.Create();
            File.Copy(Path.Combine(Checkout.Root, "samples", file), copy.FullName);
        }
        await RunDotnetAsync(
            Project, succeeds: true, "add", "package", "Microsoft.ML.OnnxRuntime", "-v", "1.32.0", "--no-restore");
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
