using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.ResultProtocol;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests.SecureAggregation;

/// <summary>What a hospital signs, and when it lets a researcher read it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ResultTests : IDisposable
{
    private const int Rounds = 3;

    private readonly PlayedHub _hub = new(TestPlans.Small(Rounds));

    private ImmutableArray<HospitalId> Ids => _hub.Ids;

    public void Dispose() => _hub.Dispose();

    [Test]
    public void The_researcher_reads_a_result_that_each_hospital_has_recorded_and_signed()
    {
        _hub.RunRounds(Rounds);
        var result = Propose();
        var verdicts = Sign(result, Ids);

        var released = _hub.Ask<Released>(Ids[0], WantRelease(result, verdicts));

        using var key = released.Boxes.Single().Unwrap(_hub.Study.Reader)!;
        var outcome = JobOutcome.Parse(ResultPart.Outcome.Decrypt(key, result.Content.Bytes))!;
        var claim = outcome.Claim(_hub.Authorization.Study, _hub.Authorization.SignedJob);
        Assert.That(
            verdicts.Select(verdict => verdict.Open(key)!.HasValidSignature(claim, _hub.Study.Roster)), Is.All.True);
        Assert.That($"{Digest.Of(ResultPart.Model.Decrypt(key, released.Model.Bytes))}",
            Is.EqualTo(JobResult.Parse(outcome.Result).WeightsSha256));
        Assert.That(_hub[4].Releases.Entries[^1].Note, Does.Contain($"{claim.Result}"));
    }

    [Test]
    public void A_result_that_a_colluder_has_changed_is_disputed([Values] bool changesModel)
    {
        _hub.RunRounds(Rounds);
        var jobKey = _hub.StealKey(4, _hub.Generation!.KeyId);
        var honest = Propose();
        var history = _hub.Sums.Aggregate(_hub.Authorization.SignedJob.Compiled.Hash, JobHistory.Extend);
        using var key = honest.Unwrap(jobKey, history)!;
        var outcome = JobOutcome.Parse(ResultPart.Outcome.Decrypt(key, honest.Content.Bytes))!;
        outcome = changesModel
            ? outcome with { Model = Digest.Of([1]) }
            : outcome with { Result = (JobResult.Parse(outcome.Result) with { MinimumCount = 77 }).ToBytes() };
        var forged = SealedResult.Encrypt(
            jobKey, history, key, outcome.ToBytes(), paddedLength: 0, hasFailed: false, SecureRandomSource.Instance);

        var verdicts = Sign(forged, Ids[..4]);

        Assert.That(verdicts.Select(verdict => verdict.Agrees), Is.All.False);
        Assert.That(verdicts[0].Open(key)!.Detail, Does.Contain(changesModel ? "model" : "minimumCount"));
        _hub.Ask<Declined>(Ids[0], WantRelease(forged, verdicts));
    }

    // The audit's hub got a signed dissent in this way.
    [Test]
    public void The_true_result_offered_a_round_early_makes_no_hospital_sign_a_dissent()
    {
        _hub.RunRounds(Rounds);
        var early = _hub.Next with { Round = Rounds };

        _hub.Ask<Declined>(Ids[1], new ResultOffered(early, _hub.Generation!.Generation, Propose()));

        Assert.That(_hub[1].Releases.Entries.Select(entry => entry.Kind), Has.None.EqualTo(ReleaseKind.Signature));
        Assert.That(_hub[1].Log.Select(line => line.Severity), Has.None.EqualTo(Severity.Error));
        Assert.That(Sign(Propose(), Ids[1..2]).Single().Agrees, Is.True);
    }

    [Test]
    public void The_true_result_of_another_sum_of_the_same_round_makes_no_hospital_sign_a_dissent()
    {
        var other = _hub.Collect(_hub.MakeOffer(isGuarded: true, Ids[..4]));
        _hub.RunRounds(1);
        var result = Propose();
        _hub.Sums[0] = other;

        _hub.Ask<Declined>(Ids[1], new ResultOffered(_hub.Next, _hub.Generation!.Generation, result));

        Assert.That(_hub[1].Releases.Entries.Select(entry => entry.Kind), Has.None.EqualTo(ReleaseKind.Signature));
    }

    [Test]
    public void A_hub_cannot_present_a_result_as_failed()
    {
        _hub.RunRounds(Rounds);

        _hub.Ask<Declined>(
            Ids[1], new ResultOffered(_hub.Next, _hub.Generation!.Generation, Propose() with { HasFailed = true }));
    }

    [Test]
    public void A_hospital_that_has_restarted_and_missed_the_last_round_still_signs()
    {
        _hub.RunRounds(Rounds - 1);
        _hub[4].Restart();
        _hub.RunRounds(1, Ids[..4]);

        _hub.BeginGeneration(Ids);

        Assert.That(Sign(Propose(), Ids[4..]).Single().Agrees, Is.True);
    }

    // The difference of two models is a sum.
    [Test]
    public void Without_noise_a_hospital_that_has_signed_the_newest_model_goes_no_further()
    {
        _hub.RunRounds(1);
        Sign(Propose(), Ids);

        _hub[0].Restart();
        _hub.BeginGeneration(Ids);

        Assert.That(_hub.Ask<Declined>(Ids[0], _hub.MakeOffer(isGuarded: true)).Number,
            Is.EqualTo(StudyFaults.JobRunsOnce));
    }

    [Test]
    public void Without_noise_a_hospital_signs_one_result_and_no_minority_releases_a_model()
    {
        _hub.RunRounds(1);
        var early = Propose(Ids[4]);
        var alone = Sign(early, Ids[4..]);

        _hub.RunRounds(Rounds - 1, Ids[..4]);

        Assert.That(_hub.Ask<Declined>(Ids[4], WantRelease(early, alone)).Reason, Is.EqualTo(DropReason.Held));
        Assert.That(
            _hub.Ask<Declined>(Ids[4], new ResultOffered(_hub.Next, _hub.Generation!.Generation, Propose())).Number,
            Is.EqualTo(StudyFaults.JobRunsOnce));
    }

    // The majorities of two later sums need not overlap.
    [Test]
    public void Without_noise_only_a_majority_of_the_first_sum_releases_a_model()
    {
        _hub.RunRounds(1, Ids[..4]);
        _hub.RunRounds(Rounds - 1, Ids[1..]);
        var result = Propose(Ids[4]);
        var late = Sign(result, Ids[2..]);

        Assert.That(_hub.Ask<Declined>(Ids[4], WantRelease(result, late)).Reason, Is.EqualTo(DropReason.Held));
        _hub.Ask<Released>(Ids[4], WantRelease(result, [.. late, .. Sign(result, Ids[1..2])]));
    }

    [Test]
    public void No_hospital_releases_progress_or_a_result_that_an_officer_holds()
    {
        var book = _hub.Review(4);
        _hub.RunRounds(Rounds);
        var result = Propose();
        var held = _hub.Ask<Declined>(Ids[4], new ResultOffered(_hub.Next, _hub.Generation!.Generation, result));
        var others = Sign(result, Ids[..4]);

        Assert.That(held.Reason, Is.EqualTo(DropReason.Held));
        Assert.That(_hub[0].Said, Has.None.InstanceOf<Reported>());
        var forged = others[0] with { Hospital = Ids[4] };
        Assert.That(_hub.Ask<Declined>(Ids[0], WantRelease(result, [.. others, forged])).Detail, Does.Contain("h5"));

        var (_, job, seen) = book.Events.OfType<StudyEvent.ResultHeld>().Single();
        book.Add(new StudyEvent.ResultAccepted(default, job, Digest.Of("another result"u8), "officer"));
        _hub.Ask<Declined>(Ids[4], new ResultOffered(_hub.Next, _hub.Generation!.Generation, result));
        book.Add(new StudyEvent.ResultAccepted(default, job, seen, "officer"));
        _hub.Ask<Released>(Ids[0], WantRelease(result, [.. others, .. Sign(result, Ids[4..])]));
    }

    [Test]
    public void A_hospital_whose_hello_the_hub_has_hidden_counts_as_reviewing()
    {
        _hub.BeginGeneration(Ids[1..]);
        _hub.RunRounds(Rounds, Ids[1..]);
        _hub.BeginGeneration(Ids[..4]);
        var result = Propose();

        var verdicts = Sign(result, Ids[..4]);

        Assert.That(_hub.Ask<Declined>(Ids[0], WantRelease(result, verdicts)).Detail, Does.Contain("h5"));
        _hub.Ask<Released>(Ids[1], WantRelease(result, verdicts));
    }

    [Test]
    public void The_first_hospital_reports_progress_that_only_the_researcher_reads()
    {
        _hub.RunRounds(2);

        var letter = _hub[0].Said.OfType<Reported>().Single().Progress;

        using var key = letter.Boxes.Single().Unwrap(_hub.Study.Reader)!;
        var text = letter.Read(key, _hub.Authorization.SignedJob.Hash, (_, _) => true);
        Assert.That(
            JobProgressReport.Parse(text)!.Rounds.Single().TotalWeight, Is.EqualTo(5 * MadeUpData.PatientsEach));
        Assert.That(_hub[1].Said, Has.None.InstanceOf<Reported>());
    }

    [Test]
    public void Without_room_in_its_record_a_hospital_signs_nothing()
    {
        _hub.RunRounds(Rounds);
        _hub[1].Releases.IsFull = true;

        var answer = _hub.Ask<Declined>(Ids[1], new ResultOffered(_hub.Next, _hub.Generation!.Generation, Propose()));

        Assert.That(answer.Reason, Is.EqualTo(DropReason.StateNotKept));
    }

    [Test]
    public void A_hub_that_asks_again_and_again_cannot_fill_the_release_record()
    {
        _hub.RunRounds(Rounds);

        for (var time = 0; time < 20; time++)
            Sign(Propose(), Ids[..1]);

        Assert.That(_hub[0].Releases.Entries.Count(entry => entry.Kind == ReleaseKind.Signature), Is.EqualTo(1));
    }

    [Test]
    public void A_closed_job_keeps_its_result_and_no_key()
    {
        _hub.RunRounds(Rounds);
        var result = Propose();
        var wanted = WantRelease(result, Sign(result, Ids));

        _hub.Ask(Ids[0], new JobClosed(_hub.Next, IsFinal: true));

        Assert.That(_hub[0].Site.Store.Read(_hub.Next.Job, JobFileKind.Keys), Is.Null);
        _hub.Ask<Released>(Ids[0], wanted);
    }

    [Test]
    public void An_unreadable_file_stops_its_job_and_is_not_overwritten(
        [Values(JobFileKind.Result, JobFileKind.State)] JobFileKind file)
    {
        _hub.RunRounds(1);
        var store = _hub[0].Site.Store;
        store.Write(_hub.Next.Job, file, ["{}"u8.ToArray()]);
        _hub[0].Restart();

        _hub.BeginGeneration(Ids);
        var answer = _hub.Ask<Declined>(Ids[0], _hub.MakeOffer(isGuarded: true));

        Assert.That(_hub[0].Log.SelectMany(line => line.Values).OfType<Fault>().Select(fault => fault.Number),
            Does.Contain(FileFaults.RecordUnreadable), $"{answer}");
        Assert.That(store.Read(_hub.Next.Job, file)!.Single(), Is.EqualTo("{}"u8.ToArray()));
    }

    private SealedResult Propose(HospitalId? by = null) =>
        _hub.Ask<ResultProposed>(by ?? Ids[0], new ResultRequested(_hub.Next, _hub.Generation!.Generation)).Result;

    private ImmutableArray<SealedVerdict> Sign(SealedResult result, ImmutableArray<HospitalId> signers) =>
        [.. signers.Select(
            id => _hub.Ask<ResultAnswered>(
                id, new ResultOffered(_hub.Next, _hub.Generation!.Generation, result)).Verdict)];

    private ReleaseRequested WantRelease(SealedResult result, ImmutableArray<SealedVerdict> verdicts) =>
        new(_hub.Next, result.ComputeHash(), verdicts, WithModel: true);
}
