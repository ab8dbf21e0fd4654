using System.Runtime.Versioning;
using FedActors.Client.Connection;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A training of ten rounds on real nodes. It moves only when the test lets it.</summary>
[SupportedOSPlatform("linux")]
public sealed class HeldJob
{
    public const int Rounds = 10;

    private const int FirstHold = 3;

    private readonly ProcessFederation _federation;
    private readonly string _name;
    private readonly string _file;

    private HeldJob(ProcessFederation federation, string name, string keys)
    {
        _federation = federation;
        _name = name;
        _file = federation.WriteJob(name, $$"""
            training.rounds = {{Rounds}}
            participation { minimum = 3, attempts = 1000, deadline = 20s }
            secure-aggregation.phase-deadline = 5s
            {{keys}}
            """);
    }

    /// <summary>The job's name at the nodes.</summary>
    public string FullName => _federation.Study.Qualify(_name);

    /// <summary>The round that is open, and held.</summary>
    public int Round => _federation.Brake.Round;

    /// <summary>Submits the job, and holds it in round 3.</summary>
    /// <param name="keys">More keys of the job.</param>
    public static async Task<HeldJob> SubmitAsync(ProcessFederation federation, string name, string keys = "")
    {
        var job = new HeldJob(federation, name, keys);
        federation.Brake.HoldAt(FirstHold);
        await federation.Study.SubmitAsync(job._file);
        await job.WhenHeldAsync();
        return job;
    }

    /// <summary>Lets some rounds pass, and holds the next one.</summary>
    public Task AdvanceAsync(int rounds = 1)
    {
        _federation.Brake.HoldAt(Round + rounds);
        return WhenHeldAsync();
    }

    /// <summary>Lets all hospitals but one answer the open round. A fault then hits a sum that is half done.</summary>
    public async Task HoldOnlyAsync(string hospital)
    {
        _federation.Brake.HoldAt(Round, hospital: hospital);
        foreach (var other in _federation.Hospitals.Except([hospital]))
            await _federation.WhoSaysAsync($"{other} computed its update for {FullName}#{Round}", other);
    }

    /// <summary>The node of the hub that has opened the held round.</summary>
    public Task<string> FindLeaderAsync() =>
        _federation.WhoSaysAsync($"Opened aggregation {FullName}#{Round}", _federation.Hubs);

    public async Task<int> CountHospitalsOfLastRoundAsync()
    {
        using var hub = await HubEndpoint.ConnectAsync(_federation.Office.Researcher, OpenStudy.Silent, default);
        var listing =
            await OperatorClient.AskAsync<RoundListing>(hub, new OperatorRequest.ListRounds(FullName), default);
        return listing.Rounds[^1].Included.Length;
    }

    public long CountCommits() => _federation.Count("round-committed/1", _name);

    /// <summary>Releases the job, and waits until it is done.</summary>
    public Task FinishAsync()
    {
        _federation.Brake.Release();
        return _federation.WhoSaysAsync($"Job {FullName} finished after training round {Rounds}", _federation.Hubs);
    }

    /// <summary>Finishes a job without noise. The hub must have committed each round once.</summary>
    public async Task EndsWithEachRoundOnceAsync()
    {
        await FinishAsync();
        Assert.That(CountCommits(), Is.EqualTo(SmallFederation.CountSums(Rounds)));
    }

    /// <summary>Finishes a job without noise. It must have the rounds and the model of a simulation.</summary>
    public async Task EndsAsUndisturbedAsync()
    {
        await EndsWithEachRoundOnceAsync();
        await AssertSimulatedModelAsync();
    }

    public async Task AssertSimulatedModelAsync()
    {
        var simulated = await SmallFederation.Simulated(_file, _federation.Hospitals);
        Assert.That(_federation.ResultOf(_name), Is.EqualTo(simulated));
    }

    private Task WhenHeldAsync() => _federation.Brake.WhenHeldAsync(FullName);
}
