using FedActors.TestKit.Reference;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>A command without noise in a sample's README prints the output shown there, and gives the recorded weights and
/// metrics. Only timings may differ.</summary>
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
        var blocks = File.ReadAllText(Path.Combine(Fedactors.Root, "samples", sample, "README.md")).Split("```\n");
        var command = blocks.First(block => block.Contains($"/{job ?? "job"}.conf", StringComparison.Ordinal)).Trim().Split(" -- ")[1].Split(' ');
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
}
