using FedActors.Hospital.Faults;
using FedActors.Hospital.Releases;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Studies;
using Microsoft.Extensions.Logging;
using static FedActors.Protocol.Messages.ResultProtocol;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests.SecureAggregation;

/// <summary>What a hub can make a hospital fetch, store and log for a job that the officer has approved.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class FloodTests : IDisposable
{
    private const int Seed = 1;

    private readonly PlayedHub _hub = new(TestPlans.Small(), needsAll: true);

    private InlineHospital Victim => _hub[0];

    public void Dispose() => _hub.Dispose();

    [Test]
    public void A_file_that_the_job_has_not_asked_for_is_not_fetched()
    {
        _hub.RunRounds(1);
        var file = _hub.Sums[0].Vector.Words.WithoutBytes();

        Victim.Receive(new StartSent(_hub.Next, file));
        Victim.Receive(new Sums(_hub.Next, 1, [_hub.Sums[0].With(file)]));

        Assert.That(Victim.Expected, Is.Empty);
    }

    [TestCase(0, 1)]
    [TestCase(4, 0)]
    [TestCase(2_000_000_000, 0)]
    public void A_sum_is_fetched_only_at_the_length_that_the_hospital_has_derived(int excess, int downloads)
    {
        _hub.RunRounds(1);
        var words = _hub.Sums[0].Vector.Words;
        Victim.Receive(_hub.MakeOffer(isGuarded: false) with { Previous = null });

        var file = words.WithoutBytes() with { Length = words.Length + excess };
        Victim.Receive(new Sums(_hub.Next, 1, [_hub.Sums[0].With(file)]));

        Assert.That(Victim.Expected.Select(one => one.Length), Is.EqualTo(Enumerable.Repeat(words.Length, downloads)));
    }

    [TestCase(0, 1)]
    [TestCase(1, 0)]
    public void A_result_is_fetched_only_at_the_length_of_the_hospitals_own(int excess, int downloads)
    {
        _hub.RunRounds(3);
        var generation = _hub.Generation!.Generation;
        var result = _hub.Ask<ResultProposed>(_hub.Ids[1], new ResultRequested(_hub.Next, generation)).Result;
        var length = result.Content.Length;

        var file = result.Content.WithoutBytes() with { Length = length + excess };
        _hub.Ask(_hub.Ids[0], new ResultOffered(_hub.Next, generation, result with { Content = file }));

        Assert.That(Victim.Expected.Select(one => one.Length), Is.EqualTo(Enumerable.Repeat(length, downloads)));
    }

    [Test]
    public void A_hub_that_repeats_a_round_cannot_fill_the_release_record_even_across_a_restart()
    {
        for (var attempt = 0; attempt < LastRelease.SpareEntries + 50; attempt++)
            Victim.Receive(_hub.MakeOffer(isGuarded: false));
        Victim.Restart();
        _hub.BeginGeneration(_hub.Ids);

        var answer = _hub.Ask<Declined>(_hub.Ids[0], _hub.MakeOffer(isGuarded: false));

        Assert.That(answer.Number, Is.EqualTo(HospitalFaults.TooManyAttempts));
        Assert.That(Victim.Releases.Entries, Has.Count.EqualTo(LastRelease.SpareEntries + 2));
    }

    // The audit's messages added 2,479 lines to the log.
    [Test]
    [Category("Slow")]
    public void Four_thousand_damaged_messages_leave_a_short_log_and_a_hospital_that_goes_on()
    {
        _hub.Approve(0, MadeUpSite.Lenient);
        _hub.RunRounds(1);
        var samples = ListSamples();
        var random = new Random(Seed);

        for (var sent = 0; sent < 4000; sent++)
        {
            var sample = samples[sent % samples.Length];
            var bytes = Damage(WireSerializer.Write(sample), random);
            if (WireSerializer.TryRead(WireSerializer.ManifestOf(sample), bytes, out var message, out _))
                Victim.Receive(message);
        }

        var quota = new LogQuota();
        var lines = Victim.Log.Count(line => quota.Admit(ToRecord(line), line.Template) is not null);
        Assert.That(lines, Is.LessThan(400), $"seed {Seed}");
        Assert.That(Victim.Expected, Is.Empty, $"seed {Seed}");
        Assert.That(Victim.Releases.Entries, Has.Count.LessThan(100), $"seed {Seed}");
        _hub.BeginGeneration(_hub.Ids);
    }

    private static LogRecord ToRecord(Effect.Log line) =>
        new(default, line.Severity == Severity.Info ? LogLevel.Information : LogLevel.Warning, "", line.Template);

    private static byte[] Damage(byte[] bytes, Random random)
    {
        for (var changes = random.Next(1, 4); changes > 0; changes--)
        {
            var reach = random.Next(2) == 0 ? bytes.Length : Math.Min(bytes.Length, 200);
            bytes[random.Next(reach)] = (byte)(random.Next(3) == 0 ? 0 : random.Next(256));
        }
        return bytes;
    }

    private IWireMessage[] ListSamples()
    {
        var sum = _hub.Sums[0];
        var id = sum.Offer.Id;
        var all = _hub.Ids;
        var generation = _hub.Generation!.Generation;
        var hellos =
            all.Select((_, index) => _hub[index].Said.OfType<KeyProtocol.AnnouncementSent>().Last().Announcement);
        var result = new SealedResult(new(new byte[60]), HasFailed: false, Payload.Of(new(new byte[64])));
        return
        [
            new Offered(sum.Offer with { Serial = 9 }, OfferStage.Usual),
            _hub.MakeOffer(isGuarded: false) with { Stage = OfferStage.Asks },
            new Sums(_hub.Next, 1, [sum]),
            new StartSent(id, Payload.Empty),
            new ModelRequested(id, generation),
            new Inbox(id, all, [new(new byte[92])]),
            new Survivors(id, all),
            new UnmaskRequest(id, [new(id, all[0], default)]),
            _hub.WantAnnouncement(),
            new KeyProtocol.Members(id, [.. hellos]),
            new KeyProtocol.AllKeys(id, generation, _hub.Generation.Envelopes),
            new ResultOffered(id, generation, result),
            new ReleaseRequested(id, default, [], WithModel: true),
            new AttemptClosed(id),
            new StudyProtocol.JobRelayed(_hub.Authorization.SignedJob),
            new StudyProtocol.StudyRelayed(_hub.Authorization.Study),
            new StudyProtocol.AnswersRequested(2, [_hub.Authorization.SignedJob.Hash]),
            new WitnessProtocol.LedgersAsked(all),
        ];
    }
}
