using FedActors.Hospital.Agent;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Machines;

namespace FedActors.Hospital.Tests.Agent;

/// <summary>Whatever a hub sends, a hospital has few trainers, and each has one task.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class TrainersTests : IDisposable
{
    private readonly MadeUpStudy _study = new(MadeUpStudy.NameHospitals(4));
    private readonly ReactionBuilder _builder = new();
    private readonly List<Effect> _effects = [];
    private readonly StepExecutors _trainers;

    public TrainersTests() => _trainers = new StepExecutors(_study.Roster.Hospitals[0], programsAtOnce: 1, _builder);

    private List<Peer.Child> Children =>
        [.. Collect().OfType<HospitalMachine.StartExecutor>().Select(start => start.Child)];

    private List<StepExecutor.RunStep> Tasks =>
        [.. Collect().OfType<Effect.Send>().Select(send => send.Message).OfType<StepExecutor.RunStep>()];

    public void Dispose() => _study.Dispose();

    [Test]
    public void A_job_that_is_closed_and_offered_again_gets_its_next_trainer_only_when_the_last_has_stopped()
    {
        for (var time = 0; time < 100; time++)
            _trainers.Close(Add("job"));
        _trainers.OnAnswered(new StepExecutor.Prepared(Tasks[0]));
        Assert.That(Children, Has.Count.EqualTo(1));

        _trainers.OnStopped(Children[0]);

        Assert.That((Children.Count, Tasks.Count), Is.EqualTo((2, 2)));
    }

    [Test]
    public void Many_job_names_start_no_more_trainers_than_a_hospital_keeps_jobs()
    {
        for (var number = 0; number < 3 * HospitalMachine.MaxJobs; number++)
            _trainers.Close(Add($"job-{number}"));

        Assert.That(Children, Has.Count.EqualTo(HospitalMachine.MaxJobs));
    }

    [Test]
    public void Repeated_questions_do_not_pile_up_at_a_trainer()
    {
        for (var time = 0; time < 100; time++)
            Add("job");
        _trainers.OnAnswered(new StepExecutor.Prepared(Tasks[0]));
        _trainers.OnAnswered(new StepExecutor.Prepared(Tasks[1]));

        Assert.That(Tasks, Has.Count.EqualTo(2));
    }

    private string Add(string job)
    {
        var task = _study.CreateTask(TestPlans.Small(name: job));
        _trainers.Add(task, Peer.Parent);
        return task.Offer.Id.Job;
    }

    private List<Effect> Collect()
    {
        _effects.AddRange(_builder.Build().Effects);
        return _effects;
    }
}
