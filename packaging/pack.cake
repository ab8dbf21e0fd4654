// dotnet cake --target=Pack [--systems=linux-x64,win-x64] [--signing-key=FILE] makes everything in artifacts/packages.
// docs/install.md says what it needs. It runs no test.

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
    CopyDirectory("packaging/prometheus", $"{folder}/packaging/prometheus");
    foreach (var part in new[] { "docs", "hocon", "samples/breast-tumour", "samples/notebook" })
        CopyDirectory(part, $"{folder}/{part}");
    if (system.StartsWith("win"))
        CopyFileToDirectory("packaging/windows/install-service.ps1", folder);
    Archive(name, system);
    if (system.StartsWith("win"))
        return;
    Run("packaging/linux/make-deb", folder, version, system == "linux-x64" ? "amd64" : "arm64", packages);
    if (system == "linux-x64")
        Run("packaging/container/make-image", folder, version, packages);
});

// The encoder of images has archives of its own, because most nodes do not need it.
Task("Encoder").IsDependentOn("PartsList").DoesForEach(systems, system =>
{
    var name = $"fedactors-images-{version}-{system}";
    var folder = $"{work}/{name}";
    CleanDirectory(folder);
    Run("dotnet", "restore", "src/FedActors.Images", "--locked-mode");
    Run("dotnet", ["publish", "src/FedActors.Images", .. apart, "--runtime", system, "--self-contained",
        "--output", $"{folder}/bin"]);
    Run("python3", "packaging/notices.py", $"{folder}/bin", $"{work}/bom.json", folder);
    CopyFiles(["LICENSE", "docs/images.md"], folder);
    Archive(name, system);
});

Task("Tool").IsDependentOn("Archives").Does(() =>
{
    var notices = $"{work}/fedactors-{version}-{systems[0]}/THIRD-PARTY-NOTICES.txt";
    Run("dotnet", ["pack", "src/FedActors.Cli", .. apart, "-p:AsTool=true", $"-p:Notices={notices}", "--output", packages]);
});

Task("Pack").IsDependentOn("Tool").IsDependentOn("Encoder").Does(() =>
{
    Run("python3", "python/build_wheel.py", packages);
    Run("env", "--chdir", packages, "R", "CMD", "build", MakeAbsolute(Directory("r")).FullPath);
    var files = GetFiles($"{packages}/*").OrderBy(file => file.FullPath);
    var lines = files.Select(file => $"{CalculateFileHash(file).ToHex()}  {file.GetFilename()}").ToList();
    System.IO.File.WriteAllLines($"{packages}/SHA256SUMS", lines);
    if (HasArgument("signing-key"))
        Run("minisign", "-S", "-s", Argument<string>("signing-key"), "-m", $"{packages}/SHA256SUMS", "-t", $"FedActors {version}");
});

void Archive(string name, string system)
{
    if (system.StartsWith("win"))
    {
        System.IO.Compression.ZipFile.CreateFromDirectory(
            $"{work}/{name}", $"{packages}/{name}.zip", System.IO.Compression.CompressionLevel.Optimal, includeBaseDirectory: true);
        return;
    }
    Run("chmod", "-R", "u=rwX,go=rX", $"{work}/{name}");
    Run("tar", "--create", "--gzip", "--owner=0", "--group=0", "--file", $"{packages}/{name}.tar.gz", "-C", work, name);
}

void Run(string program, params string[] arguments)
{
    using var process = System.Diagnostics.Process.Start(program, arguments);
    process.WaitForExit();
    if (process.ExitCode != 0)
        throw new CakeException($"{program} has failed with exit code {process.ExitCode}.");
}
