using System.Diagnostics;
using System.Text.Json.Nodes;
using FedActors.Core.Results;
using FedActors.Simulation.Rehearsals;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Regression;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>The paper of <c>samples/private-paper</c>, at hospitals with the policy that <c>join</c> writes.</summary>
[Platform(Include = "Linux")]
[Category(Needs.SharedData)]
[Category(Needs.Programs)]
[Parallelizable(ParallelScope.Self)]
public sealed class PrivatePaperTests
{
    private static readonly string Sample = Path.Combine(Checkout.Root, "samples", "private-paper");

    private string _folder = "";

    [SetUp]
    public void CreateFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;

    [TearDown]
    public void DeleteFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task Python_and_R_reach_the_conclusions_of_pooled_R_with_half_of_the_budget()
    {
        Needs.RequireProgram(Needs.Python, "python3-pandas");
        Needs.RequireProgram("/usr/bin/Rscript", "r-base-core");
        var data = SharedFolder.Path("data/ist");
        using var federation = Start($"{Sample}/federation.sh", data, "federation", $"{FreePorts.Reserve()}");
        try
        {
            Run("R", "CMD", "INSTALL", "--no-docs", "--library=.", Path.Combine(Checkout.Root, "r"));
            await federation.HearAsync("The nodes run until");

            var inPython = Run(Needs.Python, $"{Sample}/paper.py");
            var inR = Run("Rscript", $"{Sample}/paper.R");

            Assert.That((string[])[inPython, inR], Has.All.Contain("Balance before").And.All.Contain("C-index"));
            AssertConclusions();
            foreach (var hospital in (string[])["british-isles", "italy", "western-europe"])
                AssertHalfIsLeft(Path.Combine(_folder, "federation", hospital));
        }
        finally
        {
            await Process.Start("kill", ["-TERM", $"{federation.Id}"]).WaitForExitAsync();
            federation.Wait();
        }
    }

    // The expected figures are those of pooled.R. Each margin is more than six deviations of the noise.
    private void AssertConclusions()
    {
        var results = Directory.GetFiles(Path.Combine(_folder, "out"), "result.json", SearchOption.AllDirectories)
            .Select(file => JobResult.Parse(File.ReadAllBytes(file))).ToList();
        Assert.That(results, Has.Count.EqualTo(6), "Both scripts ask for the same jobs.");
        var table = results.Single(result => result.Analysis == "describe");
        var curves = results.Single(result => result.Analysis == "survival");
        var adjusted = results.Single(result => result.FindTable("subgroups") is not null);
        var weighted = results.Single(BalanceRow.Table.IsIn);
        var external = results.Single(result => result.Analysis == "validate");

        Assert.That(table.Patients!.Used, Is.EqualTo(12_816).Within(600));
        Assert.That(FindEffect(curves, "difference:1"), Is.EqualTo(-28.1).Within(15));
        Assert.That(curves.Tests!.Value[0].P, Is.LessThan(0.05));
        Assert.That(adjusted.Terms[0].Estimate, Is.EqualTo(Math.Log(1.429)).Within(0.28));
        Assert.That(FindEffect(adjusted, "sex: F"), Is.EqualTo(Math.Log(1.460)).Within(0.37));
        Assert.That(weighted.Terms[0].Estimate, Is.EqualTo(Math.Log(1.384)).Within(0.3));
        Assert.That(external.Metrics!.CIndex, Is.EqualTo(0.761).Within(0.25));

        static double? FindEffect(JobResult result, string name) =>
            result.Effects!.Value.Single(effect => effect.Name == name).Estimate;
    }

    private static void AssertHalfIsLeft(string hospital)
    {
        Assert.That(File.ReadAllText(Path.Combine(hospital, "policy.conf")),
            Does.Contain("maximum-access = private").And.Contain("epsilon-lifetime = 4"));
        var status = Fedactors.RunHere("privacy", "status", "--ledger", $"{hospital}/patients.ledger", "--json");
        Assert.That((double)JsonNode.Parse(status.Output)!["spent"]!["epsilon"]!, Is.InRange(1.3, 1.7));
    }

    private string Run(params string[] command)
    {
        using var process = Start(command);
        var (exitCode, output, error) = process.Wait();
        Assert.That(exitCode, Is.Zero, output + error);
        return output;
    }

    private Fedactors.RunningProcess Start(params string[] command) => new(
        "/usr/bin/env", ["--chdir", _folder, .. command],
        ("FEDACTORS_PROGRAM", Path.Combine(AppContext.BaseDirectory, "fedactors")),
        ("FEDACTORS_IDENTITY", Path.Combine(_folder, "federation", "researcher-1")),
        ("PYTHONPATH", Path.Combine(Checkout.Root, "python")),
        ("R_LIBS", _folder),
        ("PATH", $"{AppContext.BaseDirectory}:/usr/bin:{Environment.GetEnvironmentVariable("PATH")}"),
        ("LC_ALL", "C.UTF-8"));
}
