using Akka.Actor;
using FedActors.Core.Privacy;
using FedActors.Hospital.Records;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>
/// A hospital's ledger is restored from a backup or lost, after other hospitals and hubs have seen it. The tests use
/// all four actors.
/// </summary>
public sealed class LedgerRollbackTests : PrivateConsortiumTest
{
    private static readonly HospitalId Restored = Cohort[2];

    [TestCase("restored")]
    [TestCase("lost")]
    public void Peers_report_a_lost_or_restored_ledger_to_a_new_hub_and_accept_it_once_reconciled(string how)
    {
        File.Copy(PathOf(Restored), PathOf(Restored) + ".backup");
        Assert.That(Committed("first").Included, Is.EqualTo(Cohort));
        LoseLedger(how);

        Start(Plan("second"));
        ExpectStart();
        var attempt = ExpectMsg<JobProtocol.AttemptReported>();
        Assert.That(attempt.Number, Is.EqualTo(SumFaults.SecaggLedgerBehind));
        Assert.That(attempt.Reason, Does.Contain(Restored.ToString()));
        ExpectMsg<JobProtocol.JobWaits>();
        Continue();
        ExpectStart();
        // The next offer brought the peers' evidence to the hospital, so its own ledger now refuses.
        AssertRefused(ExpectMsg<JobProtocol.RoundReported>().Record);
        ExpectMsg<JobProtocol.JobFinished>();
        AssertRefused(Committed("third"));
        // The ledger was charged once, before the rollback could be detected. The refusals cost nothing.
        Assert.That(Ledgers[Restored].Ledger.Grants.Single().Charged, Is.EqualTo(1));

        var cost = Ledgers[Restored].Ledger.Grants.Single().Terms.Cost.Epsilon;
        var reconciled = Ledgers[Restored]
            .Reconcile("Dr. Ode", "restored after a fire", null, 0, default, DateTimeOffset.UnixEpoch);
        Assert.That(reconciled, Is.InstanceOf<LedgerDecision.Accepted>());
        Assert.That(Committed("fourth").Included, Is.EqualTo(Cohort));
        Assert.That(Ledgers[Restored].Ledger.Spent.Epsilon, Is.EqualTo(3 * cost).Within(1e-9),
            "the lost spending is charged");
    }

    [Test]
    public void A_restored_ledger_is_not_charged_if_the_hub_knows_a_later_head_under_a_former_key()
    {
        using var former = SiteKey.Create(SecureRandomSource.Instance);
        var (before, lost) = (Ledgers[Restored].Ledger.Head, new LedgerHead(9, Digest.Of([9]), new PrivacyBudget(0.1, 0)));
        using var present = SiteKey.Create(SecureRandomSource.Instance);
        var head = SignedLedgerHead.By(former, Restored, "ward", lost);
        LedgerDecision Witness() => Ledgers[Restored].Witness(head, present.Public, DateTimeOffset.UnixEpoch);

        Assert.That(((LedgerDecision.Refused)Witness()).Reason.What, Does.Contain($"{lost}"));
        Assert.That(Ledgers[Restored].Ledger.Head, Is.EqualTo(before), "a forged head must not stop the ledger");
        Ledgers[Restored].Reconcile("Dr. Ode", "restored after a fire", lost, 0, default, DateTimeOffset.UnixEpoch);
        Assert.That(Witness(), Is.InstanceOf<LedgerDecision.Accepted>());
    }

    [Test]
    public void A_hub_detects_a_restored_ledger_between_two_rounds_of_a_job()
    {
        File.Copy(PathOf(Restored), PathOf(Restored) + ".backup");
        Lines.Before = (hospital, message) =>
        {
            if (hospital == Restored && message is RoundProtocol.RoundOffered { Id.Round: 2 })
                LoseLedger("restored");
        };
        Start(Plan("own-noise", sharesNoise: false, rounds: 2));
        ExpectStart();
        Assert.That(ExpectMsg<JobProtocol.RoundReported>().Record.Included, Is.EqualTo(Cohort));
        AssertRefused(ExpectMsg<JobProtocol.RoundReported>().Record);
    }

    [Test]
    public void Hospitals_remember_the_others_ledgers_over_a_restart_and_tell_a_hub_that_asks()
    {
        Start(Plan("own-noise", sharesNoise: false, rounds: 2));
        ExpectStart();
        ExpectMsg<JobProtocol.RoundReported>();
        ExpectMsg<JobProtocol.RoundReported>();
        ExpectMsg<JobProtocol.JobFinished>();
        foreach (var hospital in Cohort)
        {
            var heads = Cohort.Remove(hospital).Select(other => (other, Ledgers[other].Ledger.Head)).ToList();
            // The last round's receipt may still be on its way. AwaitAssert would keep NUnit's first failure.
            Assert.That(() => AskForOthers(hospital), Is.EquivalentTo(heads).After(60_000, 50));
            Agents[hospital].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
            StartHospital(hospital);
            Assert.That(AskForOthers(hospital), Is.EquivalentTo(heads));
        }
    }

    private List<(HospitalId, LedgerHead)> AskForOthers(HospitalId hospital)
    {
        Agents[hospital].Tell(new WitnessProtocol.LedgersAsked(Cohort.Remove(hospital)), TestActor);
        return [.. ExpectMsg<WitnessProtocol.LedgersRemembered>().Heads.Select(head => (head.Hospital, head.Head))];
    }

    private static void AssertRefused(RoundRecord record)
    {
        Assert.That(record.Included, Is.EqualTo(Cohort.Remove(Restored)));
        var dropped = record.Dropped.Single();
        Assert.That((dropped.Hospital, dropped.Reason), Is.EqualTo((Restored, DropReason.PrivacyRefused)));
        Assert.That(dropped.Detail, Does.StartWith("FA-6025"));
    }

    private RoundRecord Committed(string job)
    {
        Start(Plan(job));
        ExpectStart();
        var record = ExpectMsg<JobProtocol.RoundReported>().Record;
        ExpectMsg<JobProtocol.JobFinished>();
        return record;
    }

    private void LoseLedger(string how)
    {
        Agents[Restored].GracefulStop(TimeSpan.FromSeconds(10)).Wait(TimeSpan.FromSeconds(10));
        Ledgers[Restored].Dispose();
        File.Delete(PathOf(Restored));
        if (how == "restored")
        {
            File.Copy(PathOf(Restored) + ".backup", PathOf(Restored));
            Ledgers[Restored] = PrivacyLedgerFile.Open(PathOf(Restored), "ward", isFlushed: false, out _)!;
        }
        else
        {
            Ledgers[Restored] = Create(Restored);
        }
        StartHospital(Restored);
    }
}
