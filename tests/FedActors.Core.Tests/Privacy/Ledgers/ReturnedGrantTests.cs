using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.SecureSum;
using static FedActors.Core.Tests.Privacy.TestLedgers;

namespace FedActors.Core.Tests.Privacy.Ledgers;

/// <summary>A ledger returns what a job has not used, and never what it has.</summary>
public sealed class ReturnedGrantTests
{
    private static readonly PrivacyBudget Lifetime = new(4, 1e-5);

    // Two such jobs fit, but not three.
    private static readonly PrivacyTerms Job = PrivacyTerms.Of(new DpEvent.SampledGaussian(1, 5.5, 1), 10, 1e-6);

    private static readonly LedgerRecord First =
        PrivacyLedger.Open("ward", CompositionRule.ExactFor(Lifetime), Lifetime, Now);

    private static PrivacyLedger Empty => PrivacyLedger.From(First);

    [Test]
    public void An_ended_job_costs_only_its_charged_releases_but_the_head_keeps_the_whole_grant()
    {
        var running = Charge(Empty, "a", round: 1, releases: 4).Next();

        var ended = ReturnAll(running);

        Assert.That(ended.Spent, Is.EqualTo(Job.Take(4).Cost));
        Assert.That(Used(ended), Is.EqualTo(0.4 * Used(running)).Within(1e-6));
        Assert.That(ended.Head.Spent, Is.EqualTo(running.Head.Spent));
    }

    [Test]
    public void A_job_that_continues_after_its_return_passes_the_limit_again_and_keeps_its_cap()
    {
        var ended = ReturnAll(Charge(Empty, "a", round: 1, releases: 4).Next());
        var full = Charge(Charge(ended, "b", 1, 1).Next(), "c", 1, 1).Next();

        Assert.That(Charge(ended, "a", round: 2, releases: 6).Next().Spent, Is.EqualTo(Job.Cost));
        Assert.That(Charge(ended, "a", round: 2, releases: 7).Refusal(), Is.TypeOf<PrivacyRefusal.GrantExhausted>());
        Assert.That(Charge(full, "a", round: 2, releases: 1).Refusal(), Is.TypeOf<PrivacyRefusal.BudgetExhausted>());
    }

    // The backup holds 2 charges of job a. The lost copy charged more, returned the rest, and ran job b.
    [Test]
    public void A_restored_ledger_never_shows_less_than_the_lost_one_has_released([Values] bool hasReturnedToo)
    {
        var backup = Charge(Empty, "a", round: 1, releases: 2).Next();
        var lost = ReturnAll(Charge(backup, "a", round: 2, releases: 3).Next());
        lost = ReturnAll(Charge(lost, "b", round: 1, releases: 9).Next());
        var restored = hasReturnedToo ? ReturnAll(backup) : backup;

        var reconciled = ReturnAll(restored.Reconcile("Dr. Ode", "fire", lost.Head, backup.Head, default, Now).Next());

        Assert.That(reconciled.Grants.Single().ReturnedAt, Is.Null);
        Assert.That(Used(reconciled), Is.GreaterThan(Used(lost)));
    }

    [Test]
    public void A_contradicted_ledger_and_one_with_basic_composition_return_nothing()
    {
        var running = Charge(Empty, "a", round: 1, releases: 2).Next();
        var contradicted = running.Witness(running.Head with { Sequence = 9 }, localHash: null, Now).Next();

        Assert.That(contradicted.Return(1, Now).Events(), Is.Empty);
        Assert.That(New().Charged("a", 1).Return(1, Now).Events(), Is.Empty);
    }

    [Test]
    public void The_new_records_are_read_back()
    {
        LedgerEvent[] events = [First.Event, new LedgerEvent.Returned(Now, 1), new LedgerEvent.Resumed(Now, 1)];

        foreach (var written in events)
        {
            LedgerCodec.Read(LedgerCodec.Serialize(LedgerCodec.CreateRecord(0, default, written)), out var read, out _);
            Assert.That(read!.Event, Is.EqualTo(written));
        }
    }

    private static double Used(PrivacyLedger ledger) => ledger.OpenAccount(Lifetime).Describe().UsedShare;

    private static LedgerDecision Charge(PrivacyLedger ledger, string job, int round, int releases) =>
        ledger.Charge(Request(job, round, terms: Job) with { Releases = releases }, Lifetime, Now);

    private static PrivacyLedger ReturnAll(PrivacyLedger ledger) =>
        ledger.Grants.Aggregate(ledger, (soFar, grant) => soFar.Return(grant.Sequence, Now).Next());
}
