// dotnet tool restore && dotnet cake [--target=Default] [--configuration=Release] [--data=DIR] [--minutes=N] [--seed=N]
//     [--python-tools=artifacts/python-tools] [--colon=FILE]

#load "packaging/pack.cake"
#load "tests/performance.cake"

using System.Collections.Concurrent;

var target = Argument("target", "Default");
var configuration = Argument("configuration", "Release");
var data = Argument("data", "");
var isPublic = HasArgument("public");
var pythonTools = MakeAbsolute(Directory(Argument("python-tools", "artifacts/python-tools")));
const string solution = "FedActors.sln";
const string endToEndTests = "tests/FedActors.EndToEnd.Tests";
const string nodeTests = "tests/FedActors.Node.Tests";
const string analysisTests = "tests/FedActors.Analyses.Tests";
const string attackTests = "tests/FedActors.Attacks.Tests";
const string faultTests = "tests/FedActors.Faults.Tests";
const string pythonTests = "python/tests";
const string networkTests = "python/tests/networks";
const string artifacts = "artifacts";
const string torchPython = "./artifacts/torch/bin/python3";

Task("Clean").Does(() =>
{
    CleanDirectory(artifacts);
    CleanDirectories($"src/*/bin/{configuration}");
    CleanDirectories($"tests/*/bin/{configuration}");
});

// The layout, the analyzers and the code style of C#, and the same for Python and R. An ordinary build runs none of them.
Task("Lint").IsDependentOn("LintPython").IsDependentOn("LintR").Does(() =>
{
    if (StartProcess("dotnet", "format whitespace --folder --include src/ tests/ --verify-no-changes") != 0)
        throw new CakeException("Some files are not formatted. Run: dotnet format whitespace --folder");
    BuildProject(solution, isLint: true);
    if (StartProcess("dotnet", $"build src/FedActors.Node -c {configuration} --no-restore --no-dependencies -p:PetabridgeCmd=stub") != 0)
        throw new CakeException("The node does not compile with Petabridge.Cmd.");
});

// .lintr leaves out the files that are older than this check.
Task("LintR").Does(() =>
{
    const string lint = "found <- lapply(system2('git', c('ls-files', shQuote('*.R')), stdout = TRUE), lintr::lint); "
        + "for (own in found) print(own); quit(status = sum(lengths(found)) > 0)";
    var settings = new ProcessSettings { Arguments = new ProcessArgumentBuilder().Append("-e").AppendQuoted(lint) };
    if (StartProcess("Rscript", settings) != 0)
        throw new CakeException("lintr has found problems in R code, or is missing. Debian has it as r-cran-lintr.");
});

Task("LintPython").Does(() =>
{
    var python = FindPythonTools();
    if (StartProcess(python, "-m ruff check") != 0)
        throw new CakeException($"Ruff has found problems. To fix the simple ones, run: {python} -m ruff check --fix");
    if (StartProcess(python, "-m ruff format --check") != 0)
        throw new CakeException($"Some Python files are not formatted. Run: {python} -m ruff format");
    if (StartProcess(python, new ProcessSettings { Arguments = "-m mypy", WorkingDirectory = "python" }) != 0)
        throw new CakeException("mypy has found type errors in the Python package.");
});

Task("Build").Does(() => BuildProject(solution, isLint: false));

// The quick tests that need only the .NET SDK.
Task("Test").IsDependentOn("Build").Does(() =>
    DotNetTest(solution, new DotNetTestSettings { Configuration = configuration, NoBuild = true }));

// Runs the README's two commands in a fresh clone of HEAD, with the oldest SDK that global.json allows. It needs micromamba.
Task("OldestSdk").Does(() =>
{
    if (StartProcess("bash", ".ci/oldest-sdk") != 0)
        throw new CakeException("The README's commands have failed with the oldest SDK.");
});

// All other tests: see tests/README.md. Each part runs even if an earlier one failed.
// --public leaves out the tests that read the folder "shared".
Task("ExtendedTests").IsDependentOn("Build").Does(() =>
{
    var projects = GetDirectories("tests/*.Tests").Select(folder => $"tests/{folder.GetDirectoryName()}").Order();
    string[] longest =
        [analysisTests, attackTests, faultTests, "tests/FedActors.Structure.Tests", pythonTests, networkTests];
    var waiting = new ConcurrentQueue<string>(longest.Union(projects).Except([endToEndTests, nodeTests]));
    var failed = new ConcurrentQueue<string>();

    // Tests on nodes often wait. The other projects fill the processors meanwhile.
    Parallel.Invoke(() => TestFrom(endToEndTests), () => TestFrom(nodeTests));
    if (isPublic)
        Information($"Left out {projects.Sum(CountPrivateTests)} tests that read the folder 'shared', which is not public.");
    if (!failed.IsEmpty)
        throw new CakeException($"Tests have failed in {string.Join(", ", failed)}.");

    void TestFrom(string part)
    {
        do
        {
            if (TestExtended(part) != 0)
                failed.Enqueue(part);
        }
        while (waiting.TryDequeue(out part));
    }
});

// The tests that repeat a training, a sampler or the fault simulator many times. CI runs their short versions.
Task("ManyRuns").IsDependentOn("Build").Does(() => DotNetTest(solution, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "TestCategory=ManyRuns",
}));

// Loses the leader of a cluster in four ways, at three moments, with both kinds of hospital. Then come blocked links,
// database faults and a slow network. It needs what step 2 needs, and the packages vde-switch and vde-wirefilter.
Task("Failovers").IsDependentOn("Build").Does(() => DotNetTest(endToEndTests, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "A_job_finishes_however_and_whenever_its_leader_is_lost"
        + "|The_cluster_finishes_its_job_after_the_leader_is_killed"
        + "|PartialFailureTests",
    Loggers = { "console;verbosity=detailed" },
    ArgumentCustomization = ShowOutput,
}));

// Runs the fault simulator with new seeds for --minutes=N. With --seed=N, it repeats one run and prints every move.
Task("Faults").IsDependentOn("Build").Does(() => DotNetTest(faultTests, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "Name=New_seeds_break_no_invariant",
    Loggers = { "console;verbosity=detailed" },
    ArgumentCustomization = ShowOutput,
    EnvironmentVariables =
    {
        ["FEDACTORS_FAULTS_MINUTES"] = Argument("minutes", "1"),
        ["FEDACTORS_FAULTS_SEED"] = Argument("seed", ""),
    },
}));

// Attacks differential privacy with new hostile jobs for --minutes=N. With --seed=N, it begins at that seed.
Task("Neighbours").IsDependentOn("Build").Does(() => Fuzz("New_seeds_find_no_patient_who_changes_more", minutes: "1"));

// Compares the default training of networks with pooled PyTorch training, on the real images in the folder "shared".
// It fails if a federated model is too far behind. --cases=skin-plain,glioma runs only some.
Task("Drift").IsDependentOn("Build").Does(() =>
{
    if (StartProcess(torchPython, $"tests/drift/measure.py {Argument("cases", "").Replace(',', ' ')}") != 0)
        throw new CakeException("A federated network is worse than allowed.");
});

// Attacks the runner of networks with new graphs for --minutes=N. With --seed=N, it begins at that seed.
Task("HostileGraphs").Does(() =>
{
    var fuzz = new ProcessSettings
    {
        Arguments = $"-m unittest discover -s {networkTests} -p test_fuzz.py",
        EnvironmentVariables = new Dictionary<string, string>
        {
            ["FEDACTORS_FUZZ_MINUTES"] = Argument("minutes", "1"),
            ["FEDACTORS_FUZZ_SEED"] = Argument("seed", ""),
        },
    };
    if (StartProcess(torchPython, fuzz) != 0)
        throw new CakeException("A graph has broken a rule of the runner.");
});

// Checks the counts and estimates of exact jobs with new small groups for --minutes=N. With --seed=N, it begins at that seed.
Task("SmallCounts").IsDependentOn("Build").Does(() =>
    Fuzz("New_seeds_find_no_exact_count_and_no_changed_estimate", minutes: "1"));

// Compares approval pages with new deceptive jobs for --minutes=N. With --seed=N, it begins at that seed.
Task("PrintedFilters").IsDependentOn("Build").Does(() =>
    Fuzz("New_seeds_find_no_page_that_shows_other_patients", minutes: "1"));

// Sends a hospital new costly proposals for --minutes=N. With --seed=N, it begins at that seed.
Task("CostlyProposals").IsDependentOn("Build").Does(() =>
    Fuzz("New_seeds_find_no_request_that_keeps_a_hospital_busy", minutes: "1"));

// Tells each lie of the hub to each command, or a random sample of them for --minutes=N. --command=WORDS chooses commands.
Task("LyingHub").IsDependentOn("Build").Does(() =>
    Fuzz("No_lie_of_the_hub_changes_what_any_command_signs_sends_or_saves", minutes: "0"));

// Deals the stroke trial and the biopsies to hospitals 200 times, and counts the findings of the checks.
Task("FalseAlarms").IsDependentOn("Build").Does(() => DotNetTest(analysisTests, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "FalseAlarmTests",
    Loggers = { "console;verbosity=detailed" },
    ArgumentCustomization = ShowOutput,
    EnvironmentVariables = { ["FEDACTORS_DEALS"] = "200" },
}));

// Measures dp-auto and local adaptation on real patients, draws the plots of docs/research/accuracy.md, and attacks
// dp-auto with 1,000 runs in each of two worlds. The first run computes image features into artifacts/image-features.
Task("DpAuto").IsDependentOn("Build").Does(() => DotNetTest(analysisTests, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "TwoWorldsTests|AccuracyPlots|DpAutoAccuracyTests|AdaptationGains",
    Loggers = { "console;verbosity=detailed" },
    ArgumentCustomization = ShowOutput,
    EnvironmentVariables = { ["FEDACTORS_WORLDS"] = "1000" },
}));

// Fits many resampled data sets of each model with differential privacy, and reports the coverage and the width of the intervals.
Task("Coverage").IsDependentOn("Build").Does(() => DotNetTest(analysisTests, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "CoverageTests",
    Loggers = { "console;verbosity=detailed" },
    ArgumentCustomization = ShowOutput,
    EnvironmentVariables = { ["FEDACTORS_COVERAGE"] = "full", ["FEDACTORS_COLON"] = Argument("colon", "") },
}));

// Writes the job settings into hocon/reference.conf, the commands into docs/reference/commands.md, and the faults into docs/reference/errors.md.
Task("Reference").IsDependentOn("Build").Does(() => DotNetTest(solution, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "Reference_conf_follows_from_the_settings|Commands_md_follows_from_the_commands|Errors_md_follows_from_the_faults"
        + "|The_table_of_combinations|Openapi_json_follows_from_the_commands",
    EnvironmentVariables = { ["FEDACTORS_WRITE_REFERENCE"] = "true" },
}));

// Walks through the demo in a browser, and replaces the README's pictures of the consoles. Look at them afterwards.
Task("Pictures").Does(() =>
{
    const string taken = $"{artifacts}/screenshots/readme";
    CleanDirectory(taken);
    DotNetTest(endToEndTests, new DotNetTestSettings
    {
        Configuration = configuration,
        NoBuild = HasArgument("no-build"),
        Filter = "DemoTests",
    });
    foreach (var picture in new[] { "hospital-console.png", "federation-console.png" })
        CopyFileToDirectory($"{taken}/{picture}", "docs/pictures");
});

// Has the release in --checkout=DIR (default: this one) write the federations in tests/frozen. See tests/README.md.
Task("Freeze").Does(() =>
{
    var checkout = MakeAbsolute(Directory(Argument("checkout", ".")));
    DotNetBuild($"{checkout}/src/FedActors.Cli", new DotNetBuildSettings { Configuration = "Release" });
    if (StartProcess(torchPython, $"-B tests/frozen/freeze.py \"{checkout}\" {Argument("port", "")}") != 0)
        throw new CakeException("The release could not be frozen.");
});

// Samples without their own data run only if --data=DIR names a folder with ist/.
// The samples with images need PyTorch. Their READMEs give the commands.
Task("Samples").IsDependentOn("Build").Does(() =>
{
    foreach (var (sample, folder) in new[] { ("cancer-prognosis", ""), ("breast-tumour", ""), ("stroke", "ist") })
        if (folder.Length == 0 || data.Length > 0)
            DotNetRun(
                "src/FedActors.Cli",
                $"simulate samples/{sample}/job.conf --fresh --out {artifacts}/samples/{sample}" + (folder.Length == 0 ? "" : $" --data \"{data}/{folder}\""),
                new DotNetRunSettings { Configuration = configuration, NoBuild = true });
        else
            Information($"{sample} was not run: it needs its publisher's file, --data=DIR.");
});

// A hub of three nodes and five hospitals run jobs for --minutes=N, while processes are killed. It needs what step 2 needs.
Task("Soak").IsDependentOn("Build").Does(() => DotNetTest("tests/FedActors.EndToEnd.Tests", new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = "Name=Nothing_acknowledged_is_lost_and_exact_results_stay_the_same",
    Loggers = { "console;verbosity=detailed" },
    ArgumentCustomization = ShowOutput,
    EnvironmentVariables =
    {
        ["FEDACTORS_SOAK_MINUTES"] = Argument("minutes", "30"),
        ["FEDACTORS_SOAK_SEED"] = Argument("seed", ""),
    },
}));

Task("Default").IsDependentOn("Lint").IsDependentOn("Test").IsDependentOn("Samples");

RunTarget(target);

// A test that passes is silent by default, but these targets exist for their figures.
ProcessArgumentBuilder ShowOutput(ProcessArgumentBuilder arguments) => arguments.Append("-- NUnit.ConsoleOut=1");

void Fuzz(string test, string minutes) => DotNetTest(attackTests, new DotNetTestSettings
{
    Configuration = configuration,
    NoBuild = true,
    Filter = $"Name={test}",
    Loggers = { "console;verbosity=detailed" },
    ArgumentCustomization = ShowOutput,
    EnvironmentVariables =
    {
        ["FEDACTORS_FUZZ_MINUTES"] = Argument("minutes", minutes),
        ["FEDACTORS_FUZZ_SEED"] = Argument("seed", ""),
        ["FEDACTORS_FUZZ_COMMAND"] = Argument("command", ""),
    },
});

// Returns the Python of python/environment.yml, which has Ruff, mypy and Hatchling.
string FindPythonTools()
{
    var python = pythonTools.CombineWithFilePath(IsRunningOnWindows() ? "python.exe" : "bin/python3");
    if (!FileExists(python))
        throw new CakeException("The Python tools (Ruff, mypy and Hatchling) are missing. Install them from conda-forge with "
            + $"micromamba, mamba or conda:\n  micromamba env create --prefix \"{pythonTools}\" --file python/environment.yml");
    return python.FullPath;
}

// Returns the exit code.
int TestExtended(string part)
{
    if (part == pythonTests)
        return StartProcess("/usr/bin/python3", $"-m unittest discover -s {part}");
    if (part == networkTests)
        return StartProcess(torchPython, $"-m unittest discover -s {part}");
    var selection = XmlPeek("tests/extended.runsettings", "//Where");
    if (isPublic)
        selection += " and cat != NeedsSharedData";
    return StartProcess("dotnet", $"test {part} --configuration {configuration} --no-build -- \"NUnit.Where={selection}\"");
}

int CountPrivateTests(string project)
{
    const string filter = "TestCategory=NeedsSharedData&TestCategory!=ManyRuns&TestCategory!=Measurement";
    var listing = new ProcessSettings
    {
        Arguments = $"test {project} --configuration {configuration} --no-build --list-tests --filter {filter}",
        RedirectStandardOutput = true,
    };
    if (StartProcess("dotnet", listing, out var lines) != 0)
        throw new CakeException($"The tests of {project} cannot be listed.");
    // Only the names of tests are indented.
    return lines.Count(line => line.StartsWith("    "));
}

// The programs are compiled ahead, because the extended tests start them hundreds of times.
void BuildProject(string project, bool isLint) => DotNetBuild(project, new DotNetBuildSettings
{
    Configuration = configuration,
    MSBuildSettings = new DotNetMSBuildSettings { TreatAllWarningsAs = MSBuildTreatAllWarningsAs.Error }
        .WithProperty("Ahead", "true")
        .WithProperty("Lint", isLint ? "true" : "false"),
});
