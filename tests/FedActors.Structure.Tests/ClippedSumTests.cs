namespace FedActors.Structure.Tests;

/// <summary>Every number that gets noise has passed the one loop that clips patients. See ClippedSum.md.</summary>
public sealed class ClippedSumTests
{
    // The compiler hides the numbers of a ClippedSum from all projects but Core.
    [Test]
    public void Within_Core_only_the_noise_knows_a_clipped_sum() => Assert.That(
        FindUsers("ClippedSum", "Core"), Is.EquivalentTo(["ClippedSum.cs", "QuantizationGrid.cs", "NoisySum.cs"]));

    [Test]
    public void Only_the_loop_creates_a_clipped_sum()
    {
        var creators = Source.Of("Core").Files.Where(file => file.ToString().Contains("new ClippedSum"));

        Assert.That(creators.Select(file => file.FilePath), Is.EqualTo(["Privacy/Clipping/ClippedSum.cs"]));
    }

    [TestCase("NormClipping", "ClippedSum.cs NormClipping.cs")]
    [TestCase("DiscreteGaussian", "DiscreteGaussian.cs NoiseStream.cs QuantizationGrid.cs")]
    [TestCase("NoiseStream", "NoiseStream.cs QuantizationGrid.cs NoisySum.cs DpSgdClientUpdate.cs")]
    [TestCase("EncodeIntegers", "FixedPointEncoding.cs NoisySum.cs")]
    [TestCase("ReadPatients", "IJobData.cs JobPatients.cs PatientGate.cs")]
    public void No_other_code_clips_draws_noise_encodes_a_noisy_sum_or_opens_its_patients(string name, string files) =>
        Assert.That(FindUsers(name, "Core", "Tables", "Statistics", "Learning", "Datasets", "Runners", "Hospital"),
            Is.EquivalentTo(files.Split(' ')));

    private static IEnumerable<string> FindUsers(string name, params string[] projects) =>
        projects.SelectMany(project => Source.Of(project).ListNames())
            .Where(use => use.Name == name).Select(use => Path.GetFileName(use.File)).Distinct();
}
