using System.Numerics;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hospital.Tests.SecureAggregation;

/// <summary>The audit's hub closed a job after each attempt, and got 40 vectors for round 1.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ClosedJobTests : IDisposable
{
    private static readonly BigInteger CurveOrder = new(
        Convert.FromHexString("FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551"), true, true);

    private readonly PlayedHub _hub = new(TestPlans.Small(), needsAll: true);
    private int _vectors;

    public ClosedJobTests()
    {
        var trainer = new WatchedTrainer(new MadeUpData(Victim), task => task with { Seed = (ulong)++_vectors });
        _hub[0].Site = _hub[0].Site with { Data = new TrainerData(trainer) };
        _hub.Approve(0, MadeUpSite.Lenient);
        _hub.Collect(_hub.MakeOffer(isGuarded: false));
    }

    private HospitalId Victim => _hub.Ids[0];

    private JobClosed Closed => new(_hub.Next with { Attempt = int.MaxValue }, IsFinal: false);

    public void Dispose() => _hub.Dispose();

    [Test]
    public void A_closed_job_gets_no_further_answer([Values] bool restarts, [Values] bool isFinal)
    {
        _hub.Ask(Victim, Closed with { IsFinal = isFinal });
        if (restarts)
            _hub[0].Restart();

        Assert.That((OfferAgain() as Declined)?.Number, Is.EqualTo(StudyFaults.JobRunsOnce));
        Assert.That(_hub[0].Releases.Entries, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_new_submission_opens_the_job_until_it_is_closed_too_and_gets_the_same_vector()
    {
        _hub.Ask(Victim, Closed);
        _hub[0].Restart();

        _hub.Submission = SubmitAgain();
        Assert.That(OfferAgain(), Is.InstanceOf<Upload>());
        Assert.That(_vectors, Is.EqualTo(1));

        _hub.Ask(Victim, Closed with { Submission = _hub.Submission });
        Assert.That(OfferAgain(), Is.InstanceOf<Declined>());
        _hub.Submission = _hub.Authorization.SignedJob.Signature;
        Assert.That(OfferAgain(), Is.InstanceOf<Declined>());
    }

    [Test]
    public void The_hub_cannot_make_a_submission_of_its_own()
    {
        _hub.Ask(Victim, Closed);
        var twin = Negate(_hub.Authorization.SignedJob.Signature);
        Assert.That((_hub.Authorization.SignedJob with { Signature = twin }).HasValidSignature(_hub.Study.Roster));

        foreach (var forged in (Signature[])[twin, _hub.Study.Keys[Victim].Sign(_hub.Authorization.SignedJob.Hash)])
        {
            _hub.Submission = forged;
            Assert.That(OfferAgain(), Is.InstanceOf<Declined>());
        }
    }

    [Test]
    public void No_submission_opens_a_job_that_has_its_last_result_and_no_vector_stays()
    {
        _hub.Ask(Victim, Closed with { IsPause = true });
        _hub.Ask(Victim, Closed with { IsFinal = true });

        _hub.Submission = SubmitAgain();

        Assert.That(OfferAgain(), Is.InstanceOf<Declined>());
        Assert.That(_hub[0].Site.Store.Read(_hub.Next.Job, JobFileKind.Vector), Is.Null);
    }

    // A hub need not say that a job is closed.
    [Test]
    public void A_pause_or_a_list_without_the_job_gets_no_new_vector([Values] bool isPause, [Values] bool restarts)
    {
        for (var time = 0; time < 3; time++)
        {
            _hub[0].Receive(isPause ? Closed with { IsPause = true } : new StudyProtocol.AnswersRequested(time, []));
            if (restarts)
                _hub[0].Restart();
            Assert.That(OfferAgain(), Is.InstanceOf<Upload>());
        }

        Assert.That(_vectors, Is.EqualTo(1));
        _hub.RunRounds(2);
    }

    private static Signature Negate(Signature signature)
    {
        const int Half = Signature.Size / 2;
        var other = CurveOrder - new BigInteger(signature.Span[Half..], isUnsigned: true, isBigEndian: true);
        var digits = other.ToByteArray(isUnsigned: true, isBigEndian: true);
        return new Signature([.. signature.Span[..Half], .. new byte[Half - digits.Length], .. digits]);
    }

    private Signature SubmitAgain() => _hub.Authorization.SignedJob.SignedBy(_hub.Study.Researcher).Signature;

    private IWireMessage? OfferAgain()
    {
        _hub.BeginGeneration(_hub.Ids);
        return _hub.Ask(Victim, _hub.MakeOffer(isGuarded: false));
    }
}
