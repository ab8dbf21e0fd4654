// dotnet cake --target=Pack [--systems=linux-x64,win-x64] [--signing-key=FILE] makes everything in artifacts/packages.
// packaging/README.md says what it needs. It runs no test. Two runs on one commit give the same bytes.

var version = XmlPeek("Directory.Build.props", "//Version");
var systems = Argument("systems", "linux-x64,linux-arm64,osx-arm64,win-x64").Split(',');
var packages = MakeAbsolute(Directory("artifacts/packages")).FullPath;
var work = MakeAbsolute(Directory("artifacts/pack")).FullPath;

Task("PartsList").Does(() =>
{
    CleanDirectory(packages);
    Run("dotnet", "restore", "src/FedActors.Cli", "--locked-mode");
    Run("dotnet", "dotnet-CycloneDX", "src/FedActors.Cli/FedActors.Cli.csproj", "--output", work, "--output-format",
        "Json", "--disable-package-restore", "--set-name", "fedactors", "--set-version", version);
});

Task("Archives").IsDependentOn("PartsList").DoesForEach(systems, system =>
{
    // If the tools are missing, fail before the programs are compiled.
    FindPythonTools();
    var name = $"fedactors-{version}-{system}";
    var folder = $"{work}/{name}";
    CleanDirectory(folder);
    PublishPackaged("src/FedActors.Cli", system, $"{folder}/bin");
    Run("python3", "packaging/notices.py", $"{folder}/bin", $"{work}/bom.json", folder);
    CopyFile($"{folder}/fedactors.cdx.json", $"{packages}/{name}.cdx.json");
    CopyFiles(["README.md", "LICENSE", "CHANGELOG.md", "SECURITY.md"], folder);
    CopyDirectory("packaging/prometheus", $"{folder}/packaging/prometheus");
    foreach (var part in new[] { "docs", "hocon", "samples/breast-tumour", "samples/cancer-prognosis", "samples/notebook" })
        CopyDirectory(part, $"{folder}/{part}");
    if (system.StartsWith("win"))
        CopyFileToDirectory("packaging/windows/install-service.ps1", folder);
    Archive(name, system);
    BuildWheel(system, folder);
    if (system.StartsWith("linux"))
        Run("packaging/linux/make-deb", folder, version, system == "linux-x64" ? "amd64" : "arm64", packages);
});

Task("Tool").IsDependentOn("Archives").Does(() =>
{
    var notices = $"{work}/fedactors-{version}-{systems[0]}/THIRD-PARTY-NOTICES.txt";
    Compile("pack", "src/FedActors.Cli", "-p:AsTool=true", $"-p:Notices={notices}", "--output", packages);
});

Task("Library").IsDependentOn("PartsList").Does(() => Compile("pack", "packaging/library", "--output", packages));

Task("Pack").IsDependentOn("Tool").IsDependentOn("Library").Does(() =>
{
    BuildWheel();
    Run("env", "--chdir", packages, "R", "CMD", "build", MakeAbsolute(Directory("r")).FullPath);
    foreach (var file in GetFiles($"{packages}/*.nupkg") + GetFiles($"{packages}/fedactors_*.tar.gz"))
        Run("python3", "packaging/archive.py", file.FullPath);
    var files = GetFiles($"{packages}/*").OrderBy(file => file.FullPath, StringComparer.Ordinal);
    var lines = files.Select(file => $"{CalculateFileHash(file).ToHex()}  {file.GetFilename()}").ToList();
    System.IO.File.WriteAllLines($"{packages}/SHA256SUMS", lines);
    if (HasArgument("signing-key"))
        Run("minisign", "-S", "-s", Argument<string>("signing-key"), "-m", $"{packages}/SHA256SUMS", "-t", $"FedActors {version}");
});

// Packs two clones of the last commit, and compares all files. The clones differ in their path, and the runs in their
// time, time zone and umask. The packages of the first run stay in artifacts/packages.
Task("PackTwice").Does(() =>
{
    var clones = MakeAbsolute(Directory("artifacts/twice")).FullPath;
    Run("rm", "-rf", clones, packages);
    PackClone($"{clones}/first", "UTC", "022");
    Run("cp", "-r", $"{clones}/first/artifacts/packages", packages);
    PackClone($"{clones}/the/second", "Asia/Tokyo", "077");
    Run("diff", "--recursive", "--brief", "--report-identical-files", packages, $"{clones}/the/second/artifacts/packages");
    Run("rm", "-rf", clones);
});

// Installs the packages in artifacts/packages, and then the last commit from its git URL, with pip, dotnet and R. Each
// runs the main job outside the checkout. --ways=pip-git,r-git tries only some.
Task("Install").Does(() => Run("packaging/trial/install", [packages, .. Argument("ways", "").Split(',', StringSplitOptions.RemoveEmptyEntries)]));

// Builds the Dockerfile with Buildah, on a base from debootstrap. It needs root, and no container registry.
Task("Image").Does(() => Run("packaging/trial/build-image", packages, version));

// Runs one job with the files in artifacts/packages, on machines that are namespaces. It needs root.
Task("Released").IsDependentOn("Image").Does(() => Run("packaging/trial/released", packages));

// Updates a federation one node at a time, from the packages in --from=DIR to those in artifacts/packages. Without
// --from, it updates from artifacts/packages to a made-up next version, whose survival analysis has another revision.
Task("Update").IsDependentOn("Image").Does(() =>
{
    if (HasArgument("from"))
    {
        Run("packaging/trial/update", MakeAbsolute(Directory(Argument<string>("from"))).FullPath, packages);
        return;
    }
    Run("packaging/trial/make-next", packages, $"{work}/next");
    Run("packaging/trial/update", packages, $"{work}/next", "--survival-is-revised");
});

void PackClone(string folder, string timeZone, string umask)
{
    var commands = $"umask {umask} && git clone --quiet . \"$0\" && cd \"$0\" && git checkout --quiet {DescribeCommit("%H")}"
        + $" && TZ={timeZone} dotnet cake --target=Pack --systems={string.Join(',', systems)} --python-tools=\"$1\"";
    Run("sh", "-c", commands, folder, pythonTools.FullPath);
}

// Given a system and the folder of its archive, python/hatch_build.py adds the programs to the wheel.
void BuildWheel(string system = "none", string folder = "") => Run(
    "env", "--chdir", "python", $"FEDACTORS_WHEEL_SYSTEM={system}", $"FEDACTORS_WHEEL_FOLDER={folder}",
    FindPythonTools(), "-m", "hatchling", "build", "--target", "wheel", "--directory", packages);

void Archive(string name, string system)
{
    var ending = system.StartsWith("win") ? "zip" : "tar.gz";
    Run("python3", "packaging/archive.py", $"{work}/{name}", $"{packages}/{name}.{ending}");
}

string DescribeCommit(string format)
{
    if (StartProcess("git", new ProcessSettings { Arguments = $"log -1 --format={format}", RedirectStandardOutput = true },
        out var lines) != 0)
        throw new CakeException("The packages name their commit, so make them in a clone of the repository.");
    return lines.Single();
}

void Run(string program, params string[] arguments)
{
    var epoch = EnvironmentVariable("SOURCE_DATE_EPOCH") ?? DescribeCommit("%ct");
    string[] variables = [$"SOURCE_DATE_EPOCH={epoch}", "LC_ALL=C.UTF-8", $"ToolSystems={string.Join(';', systems)}"];
    using var process = System.Diagnostics.Process.Start("env", [.. variables, program, .. arguments]);
    process.WaitForExit();
    if (process.ExitCode != 0)
        throw new CakeException($"{program} has failed with exit code {process.ExitCode}.");
}

// A packaged program brings its own runtime, and is compiled ahead of time.
void PublishPackaged(string project, string system, string folder) => Compile(
    "publish", project, "--runtime", system, "--self-contained", "-p:PublishReadyToRun=true", "--output", folder);

// The locked restore of the solution comes first, and checks the hash of each library.
// The programs name their commit, but neither the clone's folder nor its origin.
void Compile(string verb, string project, params string[] options) => Run("dotnet",
[
    verb, project, "-c", "Release", "--artifacts-path", $"{work}/build", "@packaging/build.rsp",
    $"-p:PathMap={MakeAbsolute(Directory(".")).FullPath}=/_", $"-p:SourceRevisionId={DescribeCommit("%H")}",
    "-v", "quiet", .. options,
]);
