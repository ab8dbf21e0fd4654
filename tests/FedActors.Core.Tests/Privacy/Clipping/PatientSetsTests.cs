using CsCheck;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Ledgers;
using static FedActors.Core.Tests.Privacy.TestLedgers;

namespace FedActors.Core.Tests.Privacy.Clipping;

/// <summary>The ledger's part of parallel composition. The job has three releases.</summary>
public sealed class PatientSetsTests
{
    private static readonly PatientSets[] Choices = [PatientSets.Training, PatientSets.HeldOut, PatientSets.All];

    [Test]
    public void Each_set_can_spend_the_whole_grant_and_the_job_costs_it_once()
    {
        var ledger = Spend(PatientSets.All, PatientSets.Training, PatientSets.Training, PatientSets.HeldOut);

        Assert.That(Charge(ledger, 5, PatientSets.HeldOut).Next().Spent.Epsilon, Is.EqualTo(Terms.Cost.Epsilon));
        Assert.That(Charge(ledger, 5, PatientSets.Training).Refusal(), Is.InstanceOf<PrivacyRefusal.GrantExhausted>());
        Assert.That(Charge(ledger, 5, PatientSets.All).Refusal(), Is.InstanceOf<PrivacyRefusal.GrantExhausted>());
    }

    [Test]
    public void Whatever_a_hub_asks_no_patient_is_in_more_sums_than_the_grants_pay_for() =>
        Gen.Select(Gen.Int[1, 4], Gen.Int[1, 3], Gen.Int[1, 2], Gen.Int[0, 2]).Array[1, 30].Sample(asked =>
        {
            var ledger = New();
            int ofTrainee = 0, ofHeldOut = 0;
            foreach (var (round, attempt, releases, choice) in asked)
            {
                var sets = Choices[choice];
                var request = Request("job", round, attempt) with { Releases = releases, Sets = sets };
                if (ledger.Charge(request, Limit, Now) is not LedgerDecision.Allowed allowed)
                    continue;
                ledger = allowed.Next;
                ofTrainee += sets == PatientSets.HeldOut ? 0 : releases;
                ofHeldOut += sets == PatientSets.Training ? 0 : releases;
            }
            return Math.Max(ofTrainee, ofHeldOut) <= ledger.Grants.Count() * Terms.Releases;
        });

    [Test]
    public void A_stored_charge_keeps_its_sets([ValueSource(nameof(Choices))] PatientSets sets)
    {
        var record = ((LedgerDecision.Allowed)Charge(New(), 1, sets)).Records[^1];

        LedgerCodec.Read(LedgerCodec.Serialize(record), out var read, out _);

        Assert.That(((LedgerEvent.Charged)read!.Event).Sets, Is.EqualTo(sets));
    }

    [Test]
    public void After_lost_records_the_held_out_patients_lose_their_releases_although_the_training_has_none_left()
    {
        var ledger = Spend(PatientSets.Training, PatientSets.Training, PatientSets.Training);

        var reconciled = ledger.Reconcile("ada", "lost disk", knownHead: null, shared: default, charge: default, Now);

        Assert.That(reconciled.Next().Grants.Single().CountRemainingReleases(PatientSets.HeldOut), Is.Zero);
    }

    private static LedgerDecision Charge(PrivacyLedger ledger, int round, PatientSets sets) =>
        ledger.Charge(Request("job", round) with { Sets = sets }, Limit, Now);

    private static PrivacyLedger Spend(params PatientSets[] rounds) =>
        rounds.Index().Aggregate(New(), (ledger, round) => Charge(ledger, round.Index + 1, round.Item).Next());
}
