using System.Collections.Concurrent;
using System.Diagnostics;
using FedActors.Client.Connection;
using FedActors.Client.Results;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Analyses.Tests.Revisions;

/// <summary>
/// Runs each analysis on real nodes. One hospital is a process with another mathematics library and a Turkish culture,
/// and another has a German culture.
/// </summary>
[Platform(Include = "Linux")]
[Category(Needs.Programs)]
public sealed class LastBitTests
{
    private const string Compiler = "/usr/bin/gcc", TurkishHospital = "north", GermanHospital = "south";
    private const string Noise = "privacy { mode = patient-distributed, epsilon = 8, delta = 1e-6 }";
    private const string Network = "inputs = [arm, score], target = sick, model { kind = mlp, hidden = [16] }";

    private static readonly string[] Jobs =
    [
        $"{Network}, training {{ algorithm = fedadam, rounds = 2 }}",
        "analysis = regression, family = binomial, formula = \"sick ~ log(score) + arm\"",
        "analysis = validate, model.from = job0",
        "analysis = validate, model.from = job1",
        $"{Network}, training.rounds = 2, {Noise}",
        "analysis = regression, family = gaussian, formula = \"score ~ log(crp) + sex\", mice { m = 2, maxit = 1 }",
        "analysis = regression, family = gaussian, formula = \"score ~ arm + sex\", test = lrt",
        $"analysis = regression, family = poisson, formula = \"ecog ~ log(score + 1)\", {Noise}",
        $"inputs = [arm, score], target = sick, training {{ algorithm = dp-auto, rounds = 3 }}, {Noise}",
        $"analysis = describe, inputs = [sick, score], by = arm, {Noise}",
        $"analysis = survival, formula = \"Surv(days, died) ~ arm\", times = [30, 60, 90], {Noise}",
        $"analysis = validate, target = sick, prediction = \"plogis(score / 70 - 1)\", {Noise}",
        // The first job of each analysis, and of each family.
        .. ExactJob.All.DistinctBy(job => job.Has("family") ? job.Keys.Split(',')[0] : job.Analysis)
            .Select(job => $"{job}"),
    ];

    [Test]
    public async Task Hospitals_with_other_last_bits_and_cultures_sign_the_same_result_of_each_analysis()
    {
        using var files = new MadeUpJob();
        var environments = new Dictionary<string, Dictionary<string, string>>
        {
            [TurkishHospital] = new(HostCulture.ListVariables("tr-TR")) { ["LD_PRELOAD"] = BuildLibrary(files) },
            [GermanHospital] = HostCulture.ListVariables("de-DE"),
        };
        var options = new SimulationOptions(WriteStudy(files), null, files.Out, [], Fresh: true);
        var study = RehearsedStudy.Load(options, long.MaxValue, CancellationToken.None) with { LifetimeEpsilon = 100 };
        var progress = new ProgressLog(TestContext.Out.WriteLine, TimeProvider.System);
        using var folder = RehearsalFolder.Open(files.Out);
        var processes = new ConcurrentDictionary<string, LocalNode>();
        await using var rehearsal = new Rehearsal(study, files.Out, FreePorts.Reserve(), progress)
        {
            StartNode = StartNode,
        };

        await rehearsal.RunAsync(CancellationToken.None);

        Assert.That(processes[TurkishHospital].Lines, Has.Some.EqualTo("A last bit was changed."));
        Assert.That(processes[TurkishHospital].Lines, Has.Some.EqualTo(HostCulture.Confirm("tr-TR")));
        Assert.That(processes[GermanHospital].Lines, Has.Some.EqualTo(HostCulture.Confirm("de-DE")));
        foreach (var job in study.Jobs.Select(one => one.Context.ShortName))
        {
            var answers = new ResultFolderVerifier(files.PathOf("out", "results", job)).ReadSignatures()
                .Evidence.Answers;
            Assert.That(answers.Count(answer => answer.Verdict == ResultVerdict.Computed), Is.EqualTo(3), job);
        }

        LocalNode StartNode(NodeLaunch launch, string home, Action<LocalNode, string> logged)
        {
            if (!environments.TryGetValue(launch.Name, out var variables))
                return HostedNode.Start(launch, home, logged);
            processes[launch.Name] = NodeProcess.Start(launch with { Variables = variables }, home, logged);
            return processes[launch.Name];
        }
    }

    private static string BuildLibrary(MadeUpJob files)
    {
        Needs.RequireProgram(Compiler, "gcc");
        var source = Path.Combine(Checkout.Root, "tests", "FedActors.Analyses.Tests", "Revisions", "other-math.c");
        var library = files.PathOf("other-math.so");
        using var compiler = Process.Start(Compiler, ["-shared", "-fPIC", "-fno-builtin", "-o", library, source]);
        compiler.WaitForExit();
        Assert.That(compiler.ExitCode, Is.Zero);
        return library;
    }

    // A round needs all three hospitals, so none can drop out unnoticed.
    private static string WriteStudy(MadeUpJob files)
    {
        var table = new PlantedTable(new Random(1));
        table.Remove("hospital", "west");
        table.Give(40, "crp", PlantedTable.Missing);
        File.WriteAllLines(files.PathOf("ward.csv"), [string.Join(',', table.Columns), table.Write()]);
        var names = new List<string>();
        foreach (var (index, keys) in Jobs.Index())
        {
            names.Add($"job{index}.conf");
            File.WriteAllText(files.PathOf(names[^1]), $$"""
                job {
                  name = job{{index}}, {{keys}}
                  participation.minimum = 3, data.query = "FROM 'ward.csv'"
                  {{PlantedTable.Dictionary}}
                }
                """);
        }
        File.WriteAllText(files.PathOf("study.conf"), $$"""
            study {
              name = bits, purpose = "A test.", ends = 2099-12-31, people = [researcher]
              hospitals = [east, north, south], dataset = ward, columns = ["*", hospital]
              privacy { epsilon = 80, delta = 1e-4 }
              jobs = [{{string.Join(", ", names)}}]
            }
            """);
        return files.PathOf("study.conf");
    }
}
