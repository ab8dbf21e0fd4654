using System.Collections.Concurrent;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Infrastructure.Tests.Transport;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class LeaderLocatorTests
{
    private static readonly HostPort[] Nodes = [new("hub1", 1), new("hub2", 1), new("hub3", 1)];

    private readonly ConcurrentDictionary<HostPort, Task<NodeStatus>> _answers = [];
    private readonly FakeTimeProvider _clock = new();
    private readonly LeaderLocator _locator;

    public LeaderLocatorTests() => _locator = new LeaderLocator(() => [.. Nodes], node => _answers[node], _clock);

    private static Task<NodeStatus> Frozen => new TaskCompletionSource<NodeStatus>().Task;

    private static Task<NodeStatus> Dead => Task.FromException<NodeStatus>(new HttpRequestException("Refused."));

    private static Task<NodeStatus> Standby => Leads(term: null);

    [Test]
    public async Task A_frozen_node_does_not_delay_the_search()
    {
        Answer(Frozen, Dead, Leads(1));

        using var call = await BeginAsync();

        Assert.That(call.Address, Is.EqualTo(Nodes[2]));
        Assert.That(_locator.ListNodes(), Is.EqualTo([Nodes[2], Nodes[0], Nodes[1]]));
    }

    [Test]
    public async Task A_late_failure_neither_leads_away_from_the_leader_nor_ends_its_calls()
    {
        Answer(Dead, Leads(2), Standby);
        using var running = await BeginAsync();

        _locator.Invalidate();

        using var next = await BeginAsync();
        Assert.That((next.Address, next.HasLeader), Is.EqualTo((Nodes[1], true)));
        Assert.That(running.Token.IsCancellationRequested, Is.False);
    }

    [Test]
    public async Task A_waiting_call_ends_when_another_node_leads_with_a_higher_term()
    {
        Answer(Leads(1), Standby, Standby);
        using var waiting = await BeginAsync();

        Answer(Leads(1), Standby, Leads(2));

        Assert.That(() =>
        {
            _clock.Advance(LeaderLocator.ProbeInterval);
            return waiting.Token.IsCancellationRequested;
        }, Is.True.After(1).Minutes.PollEvery(10).MilliSeconds);
        using var next = await BeginAsync();
        Assert.That((waiting.IsReplaced, next.Address), Is.EqualTo((true, Nodes[2])));
    }

    [Test]
    public async Task Without_a_leader_a_call_goes_to_a_node_that_answers_and_the_next_one_searches_again()
    {
        Answer(Dead, Standby, Dead);
        using var first = await BeginAsync();
        Answer(Dead, Standby, Leads(2));
        using var second = await BeginAsync();

        Assert.That((first.Address, first.HasLeader), Is.EqualTo((Nodes[1], false)));
        Assert.That((second.Address, second.HasLeader), Is.EqualTo((Nodes[2], true)));
    }

    [Test]
    public void If_no_node_answers_the_caller_gets_the_reason()
    {
        Answer(Dead, Dead, Dead);

        Assert.ThrowsAsync<HttpRequestException>(async () => await BeginAsync());
    }

    private static Task<NodeStatus> Leads(long? term) => Task.FromResult(new NodeStatus(term, Cluster: null));

    private Task<LeaderCall> BeginAsync() => _locator.BeginAsync(default).WaitAsync(TimeSpan.FromMinutes(1));

    private void Answer(params Task<NodeStatus>[] answers)
    {
        foreach (var (node, answer) in Nodes.Zip(answers))
            _answers[node] = answer;
    }
}
