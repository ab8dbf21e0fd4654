// dotnet cake --target=Pack [--systems=linux-x64,win-x64] makes everything in artifacts/packages. See docs/install.md.
// It runs on Debian 12 for x64, and needs python3 and umoci. It runs no test.

var version = XmlPeek("Directory.Build.props", "//Version");
var systems = Argument("systems", "linux-x64,linux-arm64,win-x64").Split(',');
var packages = MakeAbsolute(Directory("artifacts/packages")).FullPath;
var work = MakeAbsolute(Directory("artifacts/pack")).FullPath;

// A build for one system needs other packages than the lock files name. So it has its own folders and lock files. The
// locked restore of the solution comes first, and checks the hash of each library.
string[] apart =
[
    "-c", "Release", "--artifacts-path", $"{work}/build", "-p:RestoreLockedMode=false", "-p:CompileAhead=false",
    "-p:NuGetLockFilePath=obj/pack.lock.json", "-p:RunAnalyzers=false", "-p:EnforceCodeStyleInBuild=false",
    "-p:PublishDocumentationFile=false", "-p:PublishReferencesDocumentationFiles=false", "-v", "quiet",
];

Task("PartsList").Does(() =>
{
    CleanDirectory(packages);
    Run("dotnet", "restore", "src/FedActors.Cli", "--locked-mode");
    Run("dotnet", "dotnet-CycloneDX", "src/FedActors.Cli/FedActors.Cli.csproj", "--output", work, "--output-format",
        "Json", "--disable-package-restore", "--set-name", "fedactors", "--set-version", version);
});

Task("Archives").IsDependentOn("PartsList").DoesForEach(systems, system =>
{
    var name = $"fedactors-{version}-{system}";
    var folder = $"{work}/{name}";
    CleanDirectory(folder);
    Run("dotnet", ["publish", "src/FedActors.Cli", .. apart, "--runtime", system, "--self-contained",
        "-p:PublishReadyToRun=true", "--output", $"{folder}/bin"]);
    Run("python3", "packaging/notices.py", $"{folder}/bin", $"{work}/bom.json", folder);
    CopyFile($"{folder}/fedactors.cdx.json", $"{packages}/{name}.cdx.json");
    CopyFiles(["README.md", "LICENSE", "CHANGELOG.md", "SECURITY.md"], folder);
    foreach (var part in new[] { "docs", "hocon", "samples/breast-tumour" })
        CopyDirectory(part, $"{folder}/{part}");
    if (system.StartsWith("win"))
    {
        CopyFileToDirectory("packaging/windows/install-service.ps1", folder);
        System.IO.Compression.ZipFile.CreateFromDirectory(
            folder, $"{packages}/{name}.zip", System.IO.Compression.CompressionLevel.Optimal, includeBaseDirectory: true);
        return;
    }
    Run("chmod", "-R", "u=rwX,go=rX", folder);
    Run("tar", "--create", "--gzip", "--owner=0", "--group=0", "--file", $"{packages}/{name}.tar.gz", "-C", work, name);
    Run("packaging/linux/make-deb", folder, version, system == "linux-x64" ? "amd64" : "arm64", packages);
    if (system == "linux-x64")
        Run("packaging/container/make-image", folder, version, packages);
});

Task("Tool").IsDependentOn("Archives").Does(() =>
{
    var notices = $"{work}/fedactors-{version}-{systems[0]}/THIRD-PARTY-NOTICES.txt";
    Run("dotnet", ["pack", "src/FedActors.Cli", .. apart, "-p:AsTool=true", $"-p:Notices={notices}", "--output", packages]);
});

Task("Pack").IsDependentOn("Tool").Does(() =>
{
    Run("python3", "python/build_wheel.py", packages);
    var files = GetFiles($"{packages}/*").OrderBy(file => file.FullPath);
    var lines = files.Select(file => $"{CalculateFileHash(file).ToHex()}  {file.GetFilename()}").ToList();
    System.IO.File.WriteAllLines($"{packages}/SHA256SUMS", lines);
});

void Run(string program, params string[] arguments)
{
    using var process = System.Diagnostics.Process.Start(program, arguments);
    process.WaitForExit();
    if (process.ExitCode != 0)
        throw new CakeException($"{program} has failed with exit code {process.ExitCode}.");
}
