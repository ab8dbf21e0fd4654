using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Agent;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Tests.Agent;

/// <summary>What a hospital signs when a hub, honest or not, shows it a result.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ResultWitnessTests : IDisposable
{
    private const int Rounds = 3;

    private static readonly ImmutableArray<HospitalId> Hospitals = MadeUpStudy.NameHospitals(4);

    private readonly MadeUpStudy _study = new(Hospitals);
    private readonly MemoryReleases _releases = new();
    private readonly List<FollowedRound> _rounds = [];
    private readonly HospitalMachine _machine;
    private readonly ResultWitness _witness;
    private AnalysisRun _run = null!;

    public ResultWitnessTests()
    {
        _machine = new HospitalMachine(_study.CreateSite() with { Releases = _releases }, new ModelCaches());
        _witness = new ResultWitness(_machine);
    }

    private ImmutableArray<RoundRecord> Records => [.. _rounds.Select(round => round.Record)];

    public void Dispose()
    {
        _machine.Dispose();
        _study.Dispose();
    }

    [Test]
    public void A_hospital_that_followed_the_sums_records_and_signs_that_it_computed_the_result()
    {
        RunJob();
        var offer = Offer(Records);

        var answer = Ask(offer);

        var permit = _study.Permit;
        var claim = new ResultClaim(permit.Study, permit.Job, Digest.Of(offer.Result.AsSpan()), offer.Model);
        Assert.That(answer.Verdict, Is.EqualTo(ResultVerdict.Computed));
        Assert.That(answer.IsGenuine(claim, _study.Roster), Is.True);
        Assert.That(_releases.Entries.Single().Note, Does.Contain($"{claim.Result}"));
        Assert.That(answer.Link, Is.Not.Default);
    }

    [Test]
    public void A_changed_figure_and_a_changed_model_are_refused()
    {
        RunJob();
        var offer = Offer(Records);
        var changed = JobResult.Parse(offer.Result.AsSpan()) with { MinimumCount = 77 };

        var figure = Ask(offer with { Result = [.. changed.ToBytes()] });
        var model = Ask(offer with { Model = Digest.Of([1]) });

        Assert.That((figure.Verdict, model.Verdict), Is.EqualTo((ResultVerdict.Differs, ResultVerdict.Differs)));
        Assert.That(figure.Detail, Does.Contain("minimumCount"));
    }

    [Test]
    public void The_hub_cannot_rewrite_a_round_that_the_hospital_followed([Values] bool namesOtherAttempt)
    {
        RunJob();
        var id = Records[0].Id with { Attempt = namesOtherAttempt ? 2 : 1 };

        var answer = Ask(Offer(Records.SetItem(0, Records[0] with { Id = id, Loss = 0.001 })));

        Assert.That(answer.Verdict, Is.EqualTo(ResultVerdict.Differs));
    }

    [Test]
    public void A_hospital_takes_the_hubs_record_of_a_round_that_it_missed()
    {
        RunJob(missed: 2);

        Assert.That(Ask(Offer(Records)).Verdict, Is.EqualTo(ResultVerdict.Computed));
    }

    [Test]
    public void Without_the_last_sum_a_hospital_signs_only_that_it_took_part()
    {
        RunJob(missed: Rounds);

        Assert.That(Ask(Offer(Records)).Verdict, Is.EqualTo(ResultVerdict.MissedLastSum));
    }

    [Test]
    public void A_last_round_that_was_repeated_without_the_hospital_is_no_dispute()
    {
        RunJob();
        var repeated = Records[^1] with { Id = Records[^1].Id with { Attempt = 2 }, Loss = 0.5 };

        Assert.That(Ask(Offer(Records.SetItem(Rounds - 1, repeated))).Verdict, Is.EqualTo(ResultVerdict.MissedLastSum));
    }

    [Test]
    public void The_result_of_an_unfinished_job_is_refused()
    {
        RunJob(rounds: Rounds - 1);

        Assert.That(Ask(Offer(Records)).Verdict, Is.EqualTo(ResultVerdict.Differs));
    }

    [Test]
    public void Without_a_permit_or_without_room_in_its_record_a_hospital_signs_nothing([Values] bool hasPermit)
    {
        RunJob(hasPermit: hasPermit);
        _releases.IsFull = hasPermit;

        var answer = Ask(Offer(Records));

        Assert.That((answer.Verdict, answer.Signature), Is.EqualTo((ResultVerdict.Unsigned, default(Signature))));
    }

    [Test]
    public void A_hospital_that_does_not_know_the_job_says_so_at_once()
    {
        RunJob();

        var effects = _machine.Handle(Offer(Records), Peer.Parent, DateTimeOffset.UnixEpoch).Effects;

        var answered = (SigningProtocol.ResultAnswered)effects.OfType<Effect.Send>().Single().Message;
        Assert.That(answered.Answer.Verdict, Is.EqualTo(ResultVerdict.Unsigned));
    }

    [Test]
    public void A_hub_that_asks_again_and_again_cannot_fill_the_release_record()
    {
        RunJob();
        var offer = Offer(Records);
        var first = Ask(offer);

        for (byte time = 0; time < 20; time++)
            Ask(offer with { Result = [time] });

        Assert.That(Ask(offer), Is.EqualTo(first));
        Assert.That(_releases.Entries, Has.Count.EqualTo(3));
    }

    private void RunJob(bool hasPermit = true, int missed = 0, int rounds = Rounds)
    {
        _run = Plans.Small(Rounds, name: "fit").Within("heparin").Open();
        var state = _run.Start(GlobalModel.None);
        for (var number = 1; number <= rounds; number++)
        {
            var id = new RoundId(_run.Job.Name, number, 1);
            var round = _run.PlanRound(state, Hospitals);
            var update = new byte[round.Code.Bytes];
            round.Code.Encode([.. Enumerable.Repeat(0.25, round.Code.Values)], weight: 1, update);
            var sum = round.Code.Decode(update, parties: 1)! with { Loss = 1.0 / number };
            var next = _run.Fold(round, sum);
            _rounds.Add(new FollowedRound(state.Hash, round.Describe(id, Hospitals, sum, next), next));
            state = next;
            if (number == missed)
                continue;
            var offer = new RoundProtocol.RoundOffered(id, _run.Compiled, default, Hospitals);
            var request = new Request(offer, round, Peer.Parent, _machine.Site);
            _witness.RememberRelease(request with { Permit = hasPermit ? _study.Permit : null });
            _witness.Follow(_rounds[^1]);
        }
    }

    private SigningProtocol.ResultOffered Offer(ImmutableArray<RoundRecord> records)
    {
        var last = _rounds[^1].Next;
        var result = _run.Finish(last, records, Hospitals);
        var id = new RoundId(_run.Job.Name, records.Length + 1, 1);
        return new(id, [.. result.ToBytes()], result.Parameters, records);
    }

    private ResultAnswer Ask(SigningProtocol.ResultOffered offer)
    {
        _witness.Answer(offer, Peer.Parent);
        var message = TakeMessage();
        if (message is SigningTask task)
        {
            _witness.TryTake(task.Run());
            message = TakeMessage();
        }
        return ((SigningProtocol.ResultAnswered)message).Answer;
    }

    private object TakeMessage() => _machine.Effects.Build().Effects.OfType<Effect.Send>().Single().Message;
}
