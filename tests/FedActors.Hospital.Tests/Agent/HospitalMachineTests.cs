using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Tests.Agent;

/// <summary>What a dishonest hub can ask of a hospital. The fault simulator has only honest nodes.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class HospitalMachineTests : IDisposable
{
    private readonly MadeUpStudy _study = new(MadeUpStudy.NameHospitals(4));
    private readonly ModelCaches _models = new();
    private readonly List<Effect> _effects = [];
    private readonly HospitalMachine _machine;

    public HospitalMachineTests() => _machine = new HospitalMachine(_study.CreateSite(), _models);

    private List<Peer.Child> Trainers => [.. _effects.OfType<HospitalMachine.StartTrainer>().Select(start => start.Child)];

    private List<JobTrainer.Train> Tasks =>
        [.. _effects.OfType<Effect.Send>().Select(send => send.Message).OfType<JobTrainer.Train>()];

    public void Dispose()
    {
        _machine.Dispose();
        _study.Dispose();
    }

    [Test]
    public void A_job_that_is_closed_and_offered_again_gets_its_next_trainer_only_when_the_last_has_stopped()
    {
        for (var time = 0; time < 100; time++)
        {
            Ask("job");
            Close("job");
        }
        Ask("job");
        Handle(new JobTrainer.Ready(Tasks[0].Offer), Trainers[0]);
        Assert.That(Trainers, Has.Count.EqualTo(1));

        Handle(new Signal.ChildStopped(), Trainers[0]);

        Assert.That((Trainers.Count, Tasks.Count), Is.EqualTo((2, 2)));
    }

    [Test]
    public void Many_job_names_start_no_more_trainers_than_a_hospital_keeps_jobs()
    {
        for (var number = 0; number < 3 * HospitalMachine.MostJobs; number++)
        {
            Ask($"job-{number}");
            Close($"job-{number}");
        }

        Assert.That(Trainers, Has.Count.EqualTo(HospitalMachine.MostJobs));
    }

    [Test]
    public void Repeated_questions_do_not_pile_up_at_a_trainer()
    {
        for (var time = 0; time < 100; time++)
            Ask("job");
        Handle(new JobTrainer.Ready(Tasks[0].Offer), Trainers[0]);
        Handle(new JobTrainer.Ready(Tasks[1].Offer), Trainers[0]);

        Assert.That(Tasks, Has.Count.EqualTo(2));
    }

    private void Ask(string job) =>
        Handle(_study.Offer(Plans.Small(name: job), _models) with { AsksOnly = true }, Peer.Parent);

    private void Close(string job) => Handle(new RoundProtocol.JobClosed(new RoundId(job, 2, 1)), Peer.Parent);

    private void Handle(object input, Peer sender) =>
        _effects.AddRange(_machine.Handle(input, sender, DateTimeOffset.UnixEpoch).Effects);
}
