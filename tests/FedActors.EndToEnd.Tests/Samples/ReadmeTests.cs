using FedActors.TestKit.Reference;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>A command without noise in a sample's README prints the output shown there, and gives the recorded weights
/// and metrics. Only timings may differ.</summary>
public sealed class ReadmeTests
{
    [TestCase("breast-tumour", "", "without-noise")]
    [TestCase("heart-disease", "heart-disease", Category = Needs.SharedData)]
    [TestCase("breast-survival", "tcga-brca", Category = Needs.SharedData)]
    [TestCase("scale", "")]
    [TestCase("stroke", "ist", Category = Needs.SharedData)]
    [Category("Slow")]
    public void A_sample_prints_what_its_readme_shows(string sample, string folder, string? job = null)
    {
        var blocks = File.ReadAllText(Path.Combine(Checkout.FindJobFolder(sample), "README.md")).Split("```\n");
        var command = blocks.First(block => block.Contains($"/{job ?? "job"}.conf", StringComparison.Ordinal)).Trim()
            .Split(" -- ")[1].Split(' ');
        var shown = blocks.First(block => block.StartsWith($"{job ?? sample}: ", StringComparison.Ordinal));
        var data = folder.Length > 0 ? SharedFolder.Path($"data/{folder}") : "";
        var results = Directory.CreateTempSubdirectory("fedactors-e2e-").FullName;
        try
        {
            var (exit, output, error) = Fedactors.RunHere(
                [.. command.Select(word => word == "DIR" ? data : word), "--out", results]);

            Assert.That(exit, Is.Zero, error);
            Assert.That(WithoutTime(output), Does.StartWith(WithoutTime(shown)));
            RecordedResult.Compare(sample, results);
        }
        finally
        {
            Directory.Delete(results, recursive: true);
        }

        static string WithoutTime(string text)
        {
            var lines = text.Trim().Split('\n').Select(line => line.TrimEnd()).ToArray();
            lines[0] = lines[0][..lines[0].LastIndexOf(" in ", StringComparison.Ordinal)];
            return string.Join('\n', lines);
        }
    }

    [Test]
    [Category("Slow")]
    public void The_front_page_simulates_a_thousand_hospitals()
    {
        var spans = File.ReadAllText(Path.Combine(Checkout.Root, "README.md")).Split('`');
        var command = spans.Single(span => span.StartsWith("fedactors simulate", StringComparison.Ordinal)).Split(' ');
        var results = Directory.CreateTempSubdirectory("fedactors-e2e-").FullName;
        try
        {
            var (exit, output, error) = Fedactors.RunHere([.. command[1..], "--out", results]);

            Assert.That(exit, Is.Zero, error);
            Assert.That(output, Does.Contain("1,000 simulated hospitals"));
            Assert.That(output, Does.Match(@"Federated, private +1,892 +0\.7"));
        }
        finally
        {
            Directory.Delete(results, recursive: true);
        }
    }

    [Test]
    [Category(Needs.Programs)]
    public void The_python_example_of_the_install_page_runs_as_written_and_gives_the_odds_ratios_of_R()
    {
        Needs.RequireProgram(Needs.TorchPython, "the environment of tests/environment.yml");
        var blocks = File.ReadAllText(Path.Combine(Checkout.Root, "docs", "start", "install.md")).Split("```");
        var install = blocks.Single(block => block.StartsWith("sh\npip install", StringComparison.Ordinal));
        var example = blocks.Single(block => block.StartsWith("python\n", StringComparison.Ordinal));
        var folder = Directory.CreateTempSubdirectory("fedactors-e2e-").FullName;
        try
        {
            File.WriteAllText(Path.Combine(folder, "example.py"), example["python".Length..]);
            // The venv sees the tests' Hatchling and pandas, so without build isolation pip needs no network.
            // It takes the program that is already built. The Cake target Install lets pip build its own.
            using var shell = new Fedactors.RunningProcess("bash", ["-ec", $"""
                ln -s "$PWD/python" "$PWD/samples" "$PWD/src" '{folder}'
                cd '{folder}'
                '{Needs.TorchPython}' -m venv --system-site-packages venv
                . venv/bin/activate
                export FEDACTORS_WHEEL_SYSTEM=none PATH="$PWD/src/FedActors.Cli/bin/Release/net10.0:$PATH"
                pip() (command pip "$@" --no-build-isolation)
                {install["sh".Length..]}
                python example.py
                """], ("PIP_NO_INDEX", "1"), ("FEDACTORS_PROGRAM", ""), ("PYTHONPATH", ""));

            var (exit, output, error) = shell.Wait();

            Assert.That(exit, Is.Zero, error);
            Assert.That(output, Does.Contain("2.88 (2.36 to 3.51)").And.Contain("1.24 (1.16 to 1.34)"));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
