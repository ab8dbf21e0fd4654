using System.Text.Json;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>The sample of six processes.</summary>
[Parallelizable(ParallelScope.Self)]
[Category(Needs.Programs)]
public sealed class FederationLocalTests
{
    [Test]
    [Platform(Include = "Linux")]
    public void Six_processes_train_the_model_of_the_simulation_although_a_hospital_and_the_hub_are_killed() =>
        TrainsAsSimulated("breast-tumour", 60, "berlin@10", "hub@20");

    [Test]
    [Platform(Include = "Linux")]
    public void Five_PyTorch_scripts_train_the_model_of_the_simulation_although_one_a_hospital_and_the_hub_are_killed()
    {
        using var torch = new Fedactors.RunningProcess("/usr/bin/env", ["python3", "-c", "import torch"], Debian);
        if (torch.Wait().ExitCode != 0)
            Assert.Fail("PyTorch is not installed: apt-get install python3-torch.");
        TrainsAsSimulated("own-trainer", 4, "madrid/program@1", "berlin@2", "hub@3");
    }

    // Debian's Python has PyTorch. Another one may come first on the path.
    private static (string Name, string Value) Debian =>
        ("PATH", $"/usr/bin:{Environment.GetEnvironmentVariable("PATH")}");

    private static void TrainsAsSimulated(string name, int rounds, params string[] kills)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        try
        {
            using var sample = new Fedactors.RunningProcess("bash",
                [
                    Path.Combine(Fedactors.Root, "samples", "federation-local", "run"), "--no-build", "--out", folder,
                    "--sample", name, "--port", $"{SmallFederation.FreePort()}", "--rounds", $"{rounds}", "--bin", AppContext.BaseDirectory,
                    .. kills.SelectMany(kill => new[] { "--kill", kill }),
                ], Debian);
            var (exitCode, output, error) = sample.Wait(TimeSpan.FromMinutes(10));
            var logs = string.Join(
                '\n', Directory.GetFiles(folder, "log", SearchOption.AllDirectories).Select(File.ReadAllText));

            Assert.That(exitCode, Is.Zero, $"{output}\n{error}\n{logs}");
            foreach (var kill in kills)
                Assert.That(output, Does.Contain($"{kill.Split('@')[0]} is killed"));
            Assert.That(output, Does.Contain("The two are the same, byte for byte."), logs);
            using var result = JsonDocument.Parse(
                File.ReadAllText(Path.Combine(folder, "hub", "state", "results", $"{name}.json")));
            Assert.That(result.RootElement.GetProperty("rounds").GetInt32(), Is.EqualTo(rounds));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [TestCase("2", 0)]
    [TestCase("3", 1)]
    [Platform(Include = "Linux")]
    public void Six_processes_train_under_noise_that_every_policy_allows_and_not_under_less(string epsilon, int exits)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
        try
        {
            using var sample = new Fedactors.RunningProcess("bash",
                [Path.Combine(Fedactors.Root, "samples", "federation-local", "run"), "--no-build", "--out", folder,
                    "--port", $"{SmallFederation.FreePort()}", "--rounds", "3", "--bin", AppContext.BaseDirectory, "--epsilon", epsilon]);
            var (exitCode, output, error) = sample.Wait();

            Assert.That(exitCode, Is.EqualTo(exits), $"{output}\n{error}");
            Assert.That(output + error, exits == 0
                ? Does.Contain("spent         epsilon 2 at delta 1e-6").And.Contain("3 of 4 rounds charged")
                : Does.Contain("FA-6020").And.Not.Contain("spent"));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
