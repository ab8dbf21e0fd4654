using FedActors.Client.JobFiles;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>One study plans a training without one hospital, and the test of its model at that hospital.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PlannedTestTests : IDisposable
{
    private const string Noise = "privacy { mode = patient-distributed, epsilon = 2 }";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    public void Dispose() => _folder.Delete(recursive: true);

    [TestCase("target = sick")]
    [TestCase($"target = sick, {Noise}, training.rounds = 3")]
    [TestCase("analysis = regression, family = binomial, formula = \"sick ~ old + sex\"")]
    [Category("Slow")]
    public void The_planned_test_takes_the_model_that_its_training_gives(string training)
    {
        var study = WriteStudy(training);
        var plan = StudyFile.Read(study);
        var planned = StudyFile.Check(plan, AnalysisCatalog.BuiltIn);

        var (exitCode, _, error) = Fedactors.RunHere(
            "simulate", study, "--data", Paper.Folder, "--out", In("out"), "--no-comparison");

        Assert.That(exitCode, Is.Zero, error);
        Assert.That(StudyAccess.Derive(plan, planned, policyMinCount: 5).Level, Is.EqualTo(AccessLevel.Planned));
        var (trained, tested) = (Read("fit"), Read("test"));
        Assert.That(trained.Steps.Select(step => step.Hospitals.Length), Is.All.EqualTo(4), "Nobody may drop out.");
        Assert.That((tested.Patients!.Hospitals, tested.Metrics!.Auroc > 0), Is.EqualTo((1, true)));

        // A hospital completes the signed job with the result in its own files.
        var signed = planned[1].Run;
        var start = new JobStart(Inherited: signed.WarmStart!.Inherit(trained)!);
        Assert.That(start.Inherited, Is.Not.Null.And.Not.Empty);
        var completed = AnalysisRun.Open(signed.Compiled with { Start = start }, AnalysisCatalog.BuiltIn.Create);
        Assert.That(completed.Limits.Columns, Is.SubsetOf(signed.Limits.Columns));
        Assert.That(tested.Warnings.Select(warning => warning.Code), Does.Not.Contain("FA-4116"));

        // A plan that freezes the simulated model says so.
        var notes = new List<string>();
        WriteJob("test", "analysis = validate, model.from = out/fit");
        StudyFile.Read(study, onNote: notes.Add);
        Assert.That(notes, Has.One.Contains("'test'"));

        // Only a test of other hospitals is external.
        Assert.That(SelectedPatients.WarnOfTrainedPatients(completed.Context, tested), Is.SameAs(tested));
        var atSource = SelectedPatients.WarnOfTrainedPatients(completed.Context, tested.WithSelectedHospitals(["b"]));
        Assert.That((atSource.Warnings[^1].Code, atSource.Evaluation!.HeldOut), Is.EqualTo(("FA-4081", false)));
    }

    [TestCase(null, "year > 2020", Overlap.Shared)]
    [TestCase("year > 2020", "year > 2020", Overlap.Shared)]
    [TestCase("year > 2020", "sex == 'F'", Overlap.Shared)]
    [TestCase("year > 2020", "year <= 2020", Overlap.Unknown)]
    public void Only_filters_on_one_column_can_make_a_test_external(string? trained, string tested, Overlap overlap)
    {
        static SelectedPatients Select(string? where) =>
            SelectedPatients.FromResult(new JobResult("", "", []) { Where = where });

        Assert.That(Select(trained).Compare(Select(tested)), Is.EqualTo(overlap));
    }

    [Test]
    public void The_planned_test_stays_the_same_job_when_a_folder_gets_the_name_of_its_training()
    {
        var plan = StudyFile.Read(WriteStudy("target = sick"));
        _folder.CreateSubdirectory("fit");

        var again = JobSubmission.Prepare(JobFile.Open(In("test.conf"), [], study: plan), plan);

        Assert.That((again.Compiled.Hash, again.Compiled.Terms.StartFrom), Is.EqualTo((plan.Jobs[1].Hash, "fit")));
        Assert.That(again.ShowsModel, Is.False);
    }

    [Test]
    public void A_planned_job_without_a_model_cannot_be_tested()
    {
        var fault = Assert.Throws<FaultException>(() => StudyFile.Read(WriteStudy("analysis = describe")))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(JobFaults.NoModelToStartFrom));
        Assert.That(fault.Where, Does.EndWith("job.model.from"));
    }

    [Test]
    public void Jobs_that_wait_for_each_other_are_refused()
    {
        var study = WriteStudy("target = sick, start-from = test");

        var fault = Assert.Throws<FaultException>(() => StudyFile.Read(study))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(JobFaults.NoModelToStartFrom));
    }

    private string In(string name) => Path.Combine(_folder.FullName, name);

    private JobResult Read(string job) => JobResult.Parse(File.ReadAllBytes(In($"out/{job}/result.json")));

    private string WriteStudy(string training)
    {
        WriteJob("fit", $"{training}, where = \"hospital != 'a'\"");
        WriteJob("test", "analysis = validate, model.from = fit, where = \"hospital == 'a'\"");
        File.WriteAllText(In("study.conf"), """
            study {
              name = unseen, purpose = "Does the model work elsewhere?", ends = 2099-12-31, people = [researcher]
              hospitals = [a, b, c, d], dataset = ward, columns = [age, sex, sick], variables.old.is = "age >= 70"
              privacy { epsilon = 2, delta = 1e-5 }
              jobs = [test.conf, fit.conf]
            }
            """);
        return In("study.conf");
    }

    private void WriteJob(string name, string keys) => File.WriteAllText(In($"{name}.conf"), $$"""
        job {
          name = {{name}}, {{keys}}
          dictionary {
            age { type = number, minimum = 0, maximum = 120, step = 1 }
            sex { type = category, values = [F, M] }
            sick { type = boolean }
          }
          data.query = "SELECT hospital, round(age) AS age, sex, sick FROM 'ward.csv'"
        }
        """);
}
