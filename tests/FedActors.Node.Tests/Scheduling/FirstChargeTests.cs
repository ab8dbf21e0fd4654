using Akka.Actor;
using FedActors.Hub.Scheduling;
using FedActors.Node.Hosting;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>A private training of five hospitals tolerates one dropout, but not before its first charge.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FirstChargeTests : IAsyncDisposable
{
    private const string Training = "training.algorithm = dp-auto, privacy.epsilon = 2";
    private const string Last = "vienna";

    private static readonly string[] Others = ["berlin", "madrid", "paris", "rome"];
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly SmallFederation _federation = new([.. Others, Last]);
    private NodeHost _hub = null!;

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task It_waits_for_an_offline_hospital_and_continues_if_that_hospital_leaves_later()
    {
        _federation.Brake.HoldAt(round: 3);
        await SubmitAsync(Training);

        Assert.That(() => ReadJob().Reason, Does.Contain($"Absent: {Last}").After(60_000, 50));
        Assert.That(CountGrants(), Is.Zero);
        await StartHospitalAsync(Last);
        await _federation.Brake.WhenHeldAsync();
        await _federation.StopAsync(Last);
        _federation.Brake.Release();

        Assert.That((await AwaitEndAsync()).Stage, Is.EqualTo(JobStage.Done));
        Assert.That(_federation.ReadResult("small")!.Hospitals, Has.Member(Last));
    }

    [Test]
    public async Task A_hospital_whose_policy_refuses_it_ends_it_before_anyone_is_charged()
    {
        await SubmitAsync(Training);

        await StartHospitalAsync(Last, "epsilon-per-job = 1");

        Assert.That((await AwaitEndAsync()).Reason, Does.Contain($"{Last} refused"));
        Assert.That(CountGrants(), Is.Zero);
    }

    [Test]
    public async Task With_its_own_minimum_it_starts_without_the_offline_hospital()
    {
        await SubmitAsync($"{Training}, participation.minimum = 4");

        Assert.That((await AwaitEndAsync()).Stage, Is.EqualTo(JobStage.Done));
        Assert.That(_federation.ReadResult("small")!.Hospitals, Is.EqualTo(Others));
    }

    private async Task SubmitAsync(string keys)
    {
        _federation.WriteJob(keys: keys);
        _hub = await _federation.StartHub("");
        foreach (var hospital in Others)
            await StartHospitalAsync(hospital);
        await _federation.SubmitAsync("small");
    }

    private Task<NodeHost> StartHospitalAsync(string hospital, string rules = "")
    {
        _federation.WritePolicy(hospital, $"modes = [patient-distributed]\n{rules}");
        return _federation.StartHospital(hospital, SmallFederation.PrivacySection);
    }

    private ScheduledJob ReadJob() => _hub.Operators!.GetJobAsync("study.small", default).Result.Scheduled;

    private Task<SchedulerProtocol.Ended> AwaitEndAsync() =>
        _hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout);

    private int CountGrants() => Others.Sum(hospital => _federation.LedgerOf(hospital).Grants.Count());
}
