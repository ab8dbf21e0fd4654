using System.Text.RegularExpressions;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Learning.Training;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Node.Tests.Configuration;

public sealed class SampleLimitsTests
{
    [Test]
    public void Every_sample_keeps_the_default_limits_on_training()
    {
        var limits = PolicyFile.DefaultUpdates;
        var samples = Directory.GetFiles(Path.Combine(Checkout.Root, "samples"), "job.conf",
            SearchOption.AllDirectories)
            .Select(sample => JobFile.Open(sample, [])).Where(file => file.Trains).ToList();

        Assert.That(samples, Has.Count.GreaterThan(4));
        foreach (var sample in samples)
        {
            // A simulation counts the patients. No sample has fewer.
            var job = sample.Read();
            job = job with { Settings = job.Settings with { Patients = 100 } };
            var verdicts = limits.Training.Check(AnalysisRun.Open(job.Compile(), new TrainKind().Outline).Model);

            Assert.That(verdicts.Where(verdict => verdict.Refusal is not null), Is.Empty, sample.Path);
        }
    }

    [TestCase("--job", "cancer-prognosis/job.conf")]
    [TestCase("--job", "cancer-prognosis/demo.conf")]
    [TestCase("--job", "cancer-prognosis/thousand-hospitals.conf")]
    [TestCase("--job", "breast-tumour/job.conf")]
    [TestCase("--study", "stroke-trial/study-with-noise.conf")]
    public async Task The_policy_that_join_writes_allows_a_private_sample(string option, string sample)
    {
        await using var federation = new SmallFederation();
        var office = federation.Office;
        var invitation = office.Federation.Invite("rome", Role.Hospital, office.Folder, TimeSpan.FromDays(1));
        Fedactors.RunHere("join", invitation, "--dir", office.PathOf("rome"));

        var (exit, output, error) = Fedactors.RunHere("policy", "test", "--policy",
            office.PathOf("rome", "policy.conf"), option, Path.Combine(Checkout.Root, "samples", sample));

        Assert.That(exit, Is.Zero, output + error);
        Assert.That(error, Does.Not.Contain("would decline"));
    }

    [Test]
    public void The_README_of_each_sample_names_its_access_level()
    {
        foreach (var folder in Directory.GetDirectories(Path.Combine(Checkout.Root, "samples")))
        {
            var readme = File.ReadAllText(Path.Combine(folder, "README.md"));
            var line = readme.Split('\n').Single(text => text.Contains("#three-levels-of-access"));
            var firstLevel = Regex.Match(line, "`(private|planned|trusted)`").Groups[1].Value;

            Assert.That(firstLevel, Is.EqualTo(EnumText.Of(Derive(folder))), folder);
        }
    }

    private static AccessLevel Derive(string folder)
    {
        if (File.Exists(Path.Combine(folder, "study.conf")))
        {
            var plan = StudyFile.Read(Path.Combine(folder, "study.conf"));
            var planned = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
            return StudyAccess.Derive(plan, planned, StudyAccess.LowestMinCount).Level;
        }
        // Some samples write their jobs in code. Two of those always use differential privacy, and queries need no job.
        if (!File.Exists(Path.Combine(folder, "job.conf")))
            return Path.GetFileName(folder) is "skin-lesions" or "csharp" or "queries"
                ? AccessLevel.Private
                : AccessLevel.Trusted;
        var job = JobFile.Open(Path.Combine(folder, "job.conf"), []).Read();
        var run = AnalysisRun.Open(job.Compile(), new TrainKind().Outline);
        return StudyAccess.Derive(run, MadeUpStudy.NameHospitals(6), policyMinCount: 5).Level;
    }
}
