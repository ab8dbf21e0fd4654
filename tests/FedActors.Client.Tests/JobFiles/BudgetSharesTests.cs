using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>Planned jobs with a weight share the budget of their study.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class BudgetSharesTests : IDisposable
{
    private const string Budget = "privacy { epsilon = 2, delta = 1e-6 }";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void Weighted_jobs_share_all_that_the_others_leave_and_an_exact_job_stays_exact()
    {
        var file = WriteStudy(Budget, "privacy.weight = 1", "privacy.epsilon = 1", "privacy.weight = 3", "");

        var plan = StudyFile.Read(file);

        var jobs = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);
        Assert.That(PrivacyAccount.Measure(jobs[2].Cost) / PrivacyAccount.Measure(jobs[0].Cost),
            Is.EqualTo(3).Within(0.01));
        Assert.That(jobs[1].Cost.Epsilon, Is.EqualTo(1));
        Assert.That(jobs[3].HasNoise, Is.False);
        Assert.That(StudyReader.DescribeBudget(plan, jobs, [])!.UsedShare, Is.InRange(0.995, 1));
    }

    [Test]
    public void The_file_of_a_weighted_job_compiles_to_its_planned_job_and_simulates_with_its_epsilon()
    {
        var file = WriteStudy(Budget, "privacy.weight = 1", "privacy.weight = 2");
        var plan = StudyFile.Read(file);
        var job = Path.Combine(_folder, "job1.conf");

        Assert.That(JobSubmission.Prepare(JobSource.Read(job).Open(plan), plan).Compiled.Hash,
            Is.EqualTo(plan.Jobs[1].Hash));
        Assert.That(JobFile.Open(job, new SimulatedShares(file).ListOverrides(job)).Read().Privacy,
            Is.EqualTo(JobContext.Read(plan.Jobs[1]).Privacy));
    }

    [Test]
    public void A_simulation_makes_the_same_room_for_sampling_as_the_proposal()
    {
        const string Cost = "epsilon = 1.45, delta = 1e-5";
        var file = WriteStudy("privacy { epsilon = 2, delta = 1e-6 }", "privacy.weight = 1", $"privacy {{ {Cost} }}");
        var unsampled = ReadEpsilon(StudyFile.Read(file).Jobs[0]);
        File.WriteAllText(Path.Combine(_folder, "job1.conf"), $$"""
            job { name = job1, target = y, dictionary { x.type = boolean, y.type = boolean }
              training { algorithm = dp-sgd, rounds = 20 }, privacy { {{Cost}}, sampling-rate = 0.001 } }
            """);
        var job = Path.Combine(_folder, "job0.conf");

        var simulated = JobFile.Open(job, new SimulatedShares(file).ListOverrides(job)).Read().Privacy.Epsilon;

        Assert.That(simulated, Is.EqualTo(ReadEpsilon(StudyFile.Read(file).Jobs[0])).And.LessThan(unsampled));
    }

    [Test]
    public void A_job_that_has_begun_keeps_its_epsilon_in_an_amendment()
    {
        var first = StudyFile.Read(WriteStudy(Budget, "privacy.weight = 1", "privacy.weight = 1"));
        var file = WriteStudy(Budget, "privacy.weight = 1", "privacy.weight = 1", "privacy.weight = 1");

        var amended = StudyFile.Read(file, catalog: null, onNote: null, begun: [first.Jobs[0]]);

        Assert.That(amended.Jobs[0].Hash, Is.EqualTo(first.Jobs[0].Hash));
        Assert.That(ReadEpsilon(amended.Jobs[1]), Is.LessThan(ReadEpsilon(first.Jobs[1])));
        Assert.That(StudyFile.Check(amended, AnalysisCatalog.BuiltIn), Has.Length.EqualTo(3));
    }

    [TestCase("", "privacy.weight = 1")]
    [TestCase(Budget, "privacy.epsilon = 2")]
    [TestCase(Budget, "privacy { mode = patient-local, noise-multiplier = 900 }")]
    public void A_weight_needs_a_known_remainder(string budget, string other)
    {
        var refusal = Assert.Throws<FaultException>(
            () => StudyFile.Read(WriteStudy(budget, "privacy.weight = 1", other)))!;

        Assert.That(refusal.Faults[0].Number, Is.EqualTo(PrivacyFaults.WeightWithoutBudget));
    }

    private static double ReadEpsilon(CompiledJob job) => JobContext.Read(job).Privacy.Epsilon!.Value;

    private string WriteStudy(string budget, params string[] jobs)
    {
        foreach (var (index, keys) in jobs.Index())
            File.WriteAllText(Path.Combine(_folder, $"job{index}.conf"), $$"""
                job { name = job{{index}}, analysis = regression, family = binomial, formula = "y ~ x"
                  dictionary { x.type = boolean, y.type = boolean }
                  {{keys}} }
                """);
        var file = Path.Combine(_folder, "study.conf");
        File.WriteAllText(file, $$"""
            study { name = shares, purpose = "A test.", ends = 2099-12-31, people = [rita], hospitals = [h1, h2, h3]
              dataset = ward, columns = [x, y]
              jobs = [{{string.Join(", ", jobs.Select((_, index) => $"job{index}.conf"))}}]
              {{budget}} }
            """);
        return file;
    }
}
