using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Records;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;

namespace FedActors.Faults.Tests.Rounds;

/// <summary>
/// A hospital's ledger is restored from a backup or lost, after other hospitals and hubs have seen it. The tests use
/// all four actors.
/// </summary>
public sealed class LedgerRollbackTests : PrivateConsortiumTest
{
    private static readonly HospitalId Restored = Participants[2];

    [TestCase("restored")]
    [TestCase("lost")]
    public void Peers_report_a_lost_or_restored_ledger_to_a_new_hub_and_accept_it_once_reconciled(string how)
    {
        File.Copy(PathOf(Restored), PathOf(Restored) + ".backup");
        Assert.That(Committed("first").Included, Is.EqualTo(Participants));
        LoseLedger(how);

        // The peers' evidence reaches the hospital while the key generation begins, so its own ledger refuses.
        AssertRefused(Committed("second"));
        AssertRefused(Committed("third"));

        Assert.That(Ledgers[Restored].Ledger.Grants, Is.Empty, "the refusals cost nothing");
        var cost = Ledgers[Participants[0]].Ledger.Grants.First().Terms.Cost.Epsilon;
        var reconciled = Ledgers[Restored]
            .Reconcile("Dr. Ode", "restored after a fire", null, 0, default, DateTimeOffset.UnixEpoch);
        Assert.That(reconciled, Is.InstanceOf<LedgerDecision.Allowed>());
        Assert.That(Committed("fourth").Included, Is.EqualTo(Participants));
        Assert.That(Ledgers[Restored].Ledger.Spent.Epsilon, Is.EqualTo(2 * cost).Within(1e-9),
            "the lost spending is charged");
    }

    [Test]
    public void A_restored_ledger_is_not_charged_if_the_hub_knows_a_later_head_under_a_former_key()
    {
        using var former = SigningKey.Create(SecureRandomSource.Instance);
        var (before, lost) =
            (Ledgers[Restored].Ledger.Head, new LedgerHead(9, Digest.Of([9]), new PrivacyBudget(0.1, 0)));
        using var present = SigningKey.Create(SecureRandomSource.Instance);
        var head = SignedLedgerHead.Sign(former, Restored, "ward", lost);
        LedgerDecision Witness() => Ledgers[Restored].Witness(head, present.Public, DateTimeOffset.UnixEpoch);

        Assert.That(((LedgerDecision.Denied)Witness()).Reason.What, Does.Contain($"{lost}"));
        Assert.That(Ledgers[Restored].Ledger.Head, Is.EqualTo(before), "a forged head must not stop the ledger");
        Ledgers[Restored].Reconcile("Dr. Ode", "restored after a fire", lost, 0, default, DateTimeOffset.UnixEpoch);
        Assert.That(Witness(), Is.InstanceOf<LedgerDecision.Allowed>());
    }

    [Test]
    public void A_hub_detects_a_restored_ledger_between_two_rounds_of_a_job()
    {
        File.Copy(PathOf(Restored), PathOf(Restored) + ".backup");
        var wasLost = false;
        Lines.Before = (hospital, message) =>
        {
            if (hospital == Restored && message is RoundProtocol.Offered { Id: { Round: 2, Attempt: 1 } } && !wasLost)
            {
                wasLost = true;
                LoseLedger("restored");
            }
        };
        var rounds = Run(Plan("own-noise", sharesNoise: false, rounds: 3));

        Assert.That(rounds[0].Included, Is.EqualTo(Participants));
        Assert.That(rounds[1].Included, Has.No.Member(Restored));
        AssertRefused(rounds[2]);
    }

    [Test]
    public void Hospitals_remember_the_others_ledgers_over_a_restart_and_tell_a_hub_that_asks()
    {
        Run(Plan("own-noise", sharesNoise: false, rounds: 2));
        foreach (var hospital in Participants)
        {
            var heads = Participants.Remove(hospital).Select(other => (other, Ledgers[other].Ledger.Head)).ToList();
            Assert.That(AskForOthers(hospital), Is.EquivalentTo(heads));
            StopHospital(hospital);
            StartHospital(hospital);
            Assert.That(AskForOthers(hospital), Is.EquivalentTo(heads));
        }
    }

    private List<(HospitalId, LedgerHead)> AskForOthers(HospitalId hospital)
    {
        Agents[hospital].Tell(new WitnessProtocol.LedgersAsked(Participants.Remove(hospital)), TestActor);
        return [.. ExpectMsg<WitnessProtocol.LedgersRemembered>().Heads.Select(head => (head.Hospital, head.Head))];
    }

    private static void AssertRefused(CommittedSum record)
    {
        Assert.That(record.Included, Is.EqualTo(Participants.Remove(Restored)));
        var dropped = record.Dropped.Single();
        Assert.That((dropped.Hospital, dropped.Reason), Is.EqualTo((Restored, DropReason.PrivacyRefused)));
        Assert.That(dropped.Detail, Does.StartWith("FA-6025"));
    }

    private CommittedSum Committed(string job) => Run(Plan(job)).Single();

    private void LoseLedger(string how)
    {
        StopHospital(Restored);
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
