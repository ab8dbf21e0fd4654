using Akka.Actor;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Node.Tests.Transport;

/// <summary>Counts the requests of a round that must wait for each other. Each costs one round trip.</summary>
[Category("Slow")]
public sealed class RoundTripTests : IAsyncDisposable
{
    // As many as the biopsies have. The standard errors of so many coefficients need a file.
    private const int Inputs = 30;

    private const string Dictionary =
        "dictionary { \"x*\" { type = number, minimum = 0, maximum = 1 }, y { type = boolean } }";

    private readonly SmallFederation _federation = new();
    private readonly Dictionary<HospitalId, long> _newestPieces = [];
    private readonly Dictionary<HospitalId, TaskCompletionSource> _heldReports = [];

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task A_direct_round_that_counts_trains_or_tests_takes_one_round_trip()
    {
        var hub = await _federation.StartHub("");
        await using var tap = await TappedHub.OpenAsync(_federation.Office, hub);
        tap.HoldAnswer = HoldReportsUntilNextPost;
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartAsync(WriteHospital(hospital, tap.Setting));
        await File.WriteAllTextAsync(_federation.Office.PathOf("hub", "wide.conf"), $$"""
            job {
              name = wide, dataset = ward, target = y, inputs = [{{string.Join(", ", NameInputs())}}]
              training { algorithm = fedavg, rounds = 10 }
              {{Dictionary}}
            }
            """);

        await _federation.SubmitAsync("wide");
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(
            new SchedulerProtocol.WhenEnded(), TimeSpan.FromMinutes(3));

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(ListMessages(tap), Has.Some.InstanceOf<RoundProtocol.Reported>());
        var firstAfterTraining = ListMessages(tap).OfType<RoundProtocol.Upload>()
            .Where(upload => upload.Iteration > 0).Max(upload => upload.Id.Round) + 1;
        // The first round also exchanges keys, and the last one signs. The sum of standard errors is fetched in the
        // round after theirs.
        var last = ListMessages(tap).OfType<RoundProtocol.Upload>().Max(upload => upload.Id.Round);
        var small = Enumerable.Range(2, last - 1).Except([firstAfterTraining, firstAfterTraining + 1]).ToList();
        Assert.That(small, Has.Count.GreaterThan(14));
        foreach (var round in small)
            Assert.That(CountRoundTrips(tap, round), Is.EqualTo(1), $"round {round}");
        Assert.That(CountRoundTrips(tap, firstAfterTraining), Is.GreaterThan(1), "The count must notice a file.");
    }

    // Each answer of a hospital waits for a message of the hub. A file needs a request of its own.
    private static int CountRoundTrips(TappedHub tap, int round)
    {
        var answers = ListMessages(tap).OfType<IRoundAnswer>()
            .Where(answer => answer.Id.Round == round && answer is not RoundProtocol.Reported);
        return answers.GroupBy(answer => answer.Hospital).Max(own => own.Sum(CountRequests));

        static int CountRequests(IRoundAnswer answer) =>
            answer is RoundProtocol.SumsRequested or RoundProtocol.Upload { Vector.Words.IsLarge: true } ? 2 : 1;
    }

    private static IEnumerable<IWireMessage?> ListMessages(TappedHub tap) =>
        tap.Pieces.DistinctBy(piece => (piece.Session, piece.IsUp, piece.Number)).Select(TappedHub.Read);

    private static IEnumerable<string> NameInputs() => Enumerable.Range(0, Inputs).Select(input => $"x{input}");

    // If an upload waited for the confirmation of the report before it, the job would never end.
    private Task HoldReportsUntilNextPost(SessionProtocol.ISessionQuestion question)
    {
        if (question is not SessionProtocol.Posted post)
            return Task.CompletedTask;
        var newest = post.Messages[^1];
        if (newest.Number < _newestPieces.GetValueOrDefault(post.Hospital))
            return Task.CompletedTask;
        _newestPieces[post.Hospital] = newest.Number;
        if (TappedHub.Read(newest) is RoundProtocol.Reported)
            return (_heldReports[post.Hospital] = new TaskCompletionSource()).Task;
        _heldReports.GetValueOrDefault(post.Hospital)?.TrySetResult();
        return Task.CompletedTask;
    }

    private string WriteHospital(string hospital, string hubSetting)
    {
        var random = new Random(hospital[0]);
        var rows = Enumerable.Range(0, 200).Select(
            row => string.Join(',', NameInputs().Select(_ => $"{random.NextDouble():0.000}").Append($"{row % 2}")));
        File.WriteAllLines(
            _federation.Office.PathOf(hospital, "p.csv"), rows.Prepend(string.Join(',', NameInputs().Append("y"))));
        return _federation.Office.NodeFile(hospital, $$"""
            hospital {
              maximum-access = trusted
              {{hubSetting}}
              datasets.ward { query = "FROM 'p.csv'", one-row-per-patient = true, {{Dictionary}} }
            }
            """);
    }
}
