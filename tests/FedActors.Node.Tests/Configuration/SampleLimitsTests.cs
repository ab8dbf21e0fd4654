using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Hospital.Policy;

namespace FedActors.Node.Tests.Configuration;

public sealed class SampleLimitsTests
{
    // Its thousand tiny hospitals have no nodes, and need a low weight-cap to fit their sum.
    private const string OnlySimulated = "scale";

    [Test]
    public void Every_sample_keeps_the_default_limits_on_training()
    {
        var limits = PolicyFile.DefaultUpdates;
        var samples = Directory.GetFiles(Path.Combine(Checkout.Root, "samples"), "job.conf",
            SearchOption.AllDirectories)
            .Where(sample => Path.GetFileName(Path.GetDirectoryName(sample)) != OnlySimulated)
            .Select(sample => JobFile.Open(sample, [])).Where(file => file.Trains).ToList();

        Assert.That(samples, Has.Count.GreaterThan(4));
        foreach (var sample in samples)
        {
            // A simulation counts the patients. No sample has fewer.
            var job = sample.Read();
            job = job with { Settings = job.Settings with { Patients = 100 } };
            var verdicts = limits.Training.Check(AnalysisRun.Open(job.Compile(), TrainKind.Outline).Model);

            Assert.That(verdicts.Where(verdict => verdict.Refusal is not null), Is.Empty, sample.Path);
        }
    }
}
