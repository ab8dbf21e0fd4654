using System.Collections.Concurrent;
using System.Text;
using Akka.Actor;
using FedActors.Analyses;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Hospital.SecureAggregation;
using FedActors.Hospital.Site;
using FedActors.Hub.Scheduling;
using FedActors.Node.Hosting;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests.Transport;

/// <summary>What a hub on real nodes can read, and what it can change.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class BlindHubTests : IAsyncDisposable
{
    private const string Job = "study.small";

    private readonly SmallFederation _federation = new();
    private readonly ConcurrentQueue<string> _log = new();
    private NodeHost _hub = null!;
    private TappedHub _tap = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _hub = await _federation.StartHub("");
        _hub.System.EventStream.SetLogLevel(Akka.Event.LogLevel.DebugLevel);
        LogLine.Keep(_hub, "hub", _log);
        _tap = await TappedHub.OpenAsync(_federation.Office, _hub);
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital, _tap.Setting);
    }

    public async ValueTask DisposeAsync()
    {
        await _tap.DisposeAsync();
        await _federation.DisposeAsync();
    }

    [Test]
    public async Task The_hubs_traffic_database_and_log_hold_no_key_sum_state_model_or_result_and_no_hash_of_one()
    {
        var keys = new JobKeys();
        _tap.Change = offered =>
        {
            if (offered.Previous is not null)
                lock (keys)
                    keys.Import(OpenFiles("berlin").Read(Job, JobFileKind.Keys)?[0] ?? []);
            return offered;
        };
        Assert.That((await RunAsync()).Stage, Is.EqualTo(JobStage.Done));
        var secrets = await ListSecretsAsync(keys);
        await _federation.StopAsync(LocalFederation.Hub);

        var seen = Directory.GetFiles(_federation.Office.PathOf(LocalFederation.Hub), "*", SearchOption.AllDirectories)
            .ToDictionary(file => file, File.ReadAllBytes);
        seen["the traffic"] = [.. _tap.Pieces.SelectMany(piece => piece.Bytes.Span.ToArray())];
        seen["the log"] = Encoding.UTF8.GetBytes(string.Join('\n', _log));

        Assert.That(secrets, Has.Count.GreaterThan(20));
        foreach (var (name, secret) in secrets)
        {
            Assert.That(FindHolders(seen, secret), Is.Empty, name);
            Assert.That(FindHolders(seen, Digest.Of(secret).ToBytes()), Is.Empty, $"the hash of {name}");
        }

        // The search finds what is known to be there. The database divides a long sum among its pages.
        var shortest = ListSums().Select(sum => sum.Vector.Words).MinBy(words => words.Length)!;
        Assert.That(FindHolders(seen, shortest.TakeBytes()), Has.Count.AtLeast(2));
        Assert.That(seen["the log"], Is.Not.Empty);
    }

    [Test]
    public async Task No_hospital_folds_a_sum_with_one_changed_bit_and_each_tells_its_officer()
    {
        _tap.Change = FlipBit;

        var ended = await RunAsync();

        Assert.That((ended.Stage, ended.Reason[..7]), Is.EqualTo((JobStage.Failed, "FA-5016")));
        foreach (var hospital in SmallFederation.Hospitals)
        {
            var entries = ListReleases(hospital);
            Assert.That(entries.Select(entry => entry.Round), Is.All.EqualTo(1), hospital);
            Assert.That(entries.Select(entry => entry.Kind), Does.Contain(ReleaseKind.Rejection), hospital);
        }
    }

    [Test]
    public async Task A_sum_that_is_damaged_once_is_made_again_and_the_model_is_the_same()
    {
        _tap.Change = offered => offered.Previous?.Offer.Id is { Round: 2, Attempt: 1 } ? FlipBit(offered) : offered;

        var ended = await RunAsync();

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(ListReleases("paris").Select(entry => entry.Kind), Does.Contain(ReleaseKind.Rejection));
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(await SmallFederation.Simulated(_federation.WriteJob())));
    }

    private static RoundProtocol.Offered FlipBit(RoundProtocol.Offered offered)
    {
        if (offered.Previous is not { } sum)
            return offered;
        var words = sum.Vector.Words.TakeBytes();
        words[0] ^= 1;
        return offered with { Previous = sum.With(Payload.Of(ByteString.Wrap(words))) };
    }

    private static List<string> FindHolders(Dictionary<string, byte[]> seen, byte[] secret)
    {
        string[] texts =
            [Convert.ToHexString(secret), Convert.ToHexStringLower(secret), Convert.ToBase64String(secret)[..^4]];
        var forms = texts.Select(Encoding.UTF8.GetBytes).Append(secret).ToList();
        return [.. seen.Keys.Where(name => forms.Exists(form => seen[name].AsSpan().IndexOf(form) >= 0))];
    }

    private async Task<SchedulerProtocol.Ended> RunAsync(string keys = "")
    {
        _federation.WriteJob(keys: keys);
        await _federation.SubmitAsync("small");
        return await _hub.Scheduler.Ask<SchedulerProtocol.Ended>(
            new SchedulerProtocol.WhenEnded(), TimeSpan.FromMinutes(3));
    }

    // Follows the job as a hospital does.
    private async Task<Dictionary<string, byte[]>> ListSecretsAsync(JobKeys keys)
    {
        var job = _federation.Study.Compile(_federation.WriteJob());
        var opened = AnalysisRun.Open(job, AnalysisCatalog.BuiltIn.Create);
        var history = JobHistory.Begin(opened, GlobalModel.None, members: 3);
        var secrets = new Dictionary<string, byte[]>();
        foreach (var sum in ListSums())
        {
            var id = sum.Offer.Id;
            var key = keys.Find(sum.Offer.KeyId)!;
            var round = history.PlanRound(sum.Offer.Participants);
            var shape = history.GetSumShape(round);
            var words = new SumCipher(key, sum.Offer, shape).Open(sum)!;
            history = history.Update(sum, words.ToArray())!;
            secrets[$"the sum of {id}"] = words[..round.Encoding.Bytes];
            secrets[$"the plan of {id}"] = shape.Plan.ToBytes();
            secrets[$"the state after {id}"] = history.State.Hash.ToBytes();
        }

        var kept = OutcomeJson.Read<StoredResult>(OpenFiles("berlin").Read(Job, JobFileKind.Result)![0])!;
        secrets["the job key"] = keys.Find(ListSums().First().Offer.KeyId)!.Span.ToArray();
        secrets["the key of the result"] = kept.Key;
        secrets["the result"] = JobOutcome.Parse(kept.Outcome)!.Result!;
        secrets["the model"] = [.. (await _federation.Study.FetchWeightsAsync("small")).ToBytes()];
        return secrets;
    }

    private List<SealedSum> ListSums() =>
    [
        .. _tap.Pieces.Select(piece => (TappedHub.Read(piece) as RoundProtocol.Offered)?.Previous).OfType<SealedSum>()
            .DistinctBy(sum => sum.Offer.Id),
    ];

    private JobFolder OpenFiles(string hospital) => new(_federation.Office.PathOf(hospital, "state", JobFolder.Name));

    private List<ReleaseEntry> ListReleases(string hospital)
    {
        var entries = new List<ReleaseEntry>();
        new ReleaseFile(_federation.Office.PathOf(hospital, "state"), TimeProvider.System).Verify(
            line => entries.Add(line.Entry));
        return entries;
    }
}
