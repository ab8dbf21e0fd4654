using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;

namespace FedActors.Hospital.Tests.Agent;

/// <summary>No vector leaves a hospital without its entry in the release record.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ReleaseTests : IDisposable
{
    private readonly MadeUpStudy _study = new(MadeUpStudy.NameHospitals(4));
    private readonly MemoryReleases _releases = new();
    private readonly HospitalSite _site;

    public ReleaseTests() => _site = _study.CreateSite() with { ReleaseRecord = _releases };

    public void Dispose() => _study.Dispose();

    [Test]
    public async Task An_update_has_its_entry_when_the_trainer_hands_it_over()
    {
        var trained = (StepExecutor.Computed)await RunAsync(CreateTask(TestPlans.Small(name: "fit").Within("heparin")));

        var entry = _releases.Entries.Single();
        Assert.That((entry.Person, entry.Study, entry.Job), Is.EqualTo(("ada", "heparin", "fit")));
        Assert.That((entry.Round, entry.Attempt, entry.Step), Is.EqualTo((1, 2, "train")));
        Assert.That((entry.Noise, entry.Epsilon), Is.EqualTo(("off", (double?)null)));
        Assert.That(entry.Snapshot, Is.EqualTo($"{_study.Authorization.Snapshot}"));
        Assert.That(entry.Bytes, Is.EqualTo(trained.Update!.Length));
        Assert.That(entry.Partners, Is.EqualTo((string[])["h2", "h3", "h4"]));
    }

    [Test]
    public void An_entry_with_noise_has_the_jobs_epsilon_rounded_up()
    {
        var task = CreateTask(PrivatePlans.Of(features: 4));

        var entry = ReleaseEntry.DescribeVector(_site.Hospital, task.Authorization, task.Offer, task.Round);

        var exact = task.Round.Step.Noise!.Budget.Terms.Cost.Epsilon;
        Assert.That(entry.Epsilon, Is.InRange(exact, exact * 1.001));
        Assert.That(entry.Noise, Is.EqualTo("patient-local"));
    }

    [Test]
    public async Task A_question_gets_no_entry_and_is_refused_if_the_record_is_damaged()
    {
        var task = CreateTask(TestPlans.Small());
        task = task with { IsDryRun = true };
        Assert.That(await RunAsync(task), Is.InstanceOf<StepExecutor.Prepared>());
        Assert.That(_releases.Entries, Is.Empty);

        _releases.IsDamaged = true;

        Assert.That(await RunAsync(task), Is.InstanceOf<StepExecutor.NotRecorded>());
    }

    private async Task<StepExecutor.Result> RunAsync(StepExecutor.RunStep task) =>
        await new StepExecutor(_site, _ => { }).RunAsync(task);

    private StepExecutor.RunStep CreateTask(SmallJob job) => _study.CreateTask(job, attempt: 2);
}
