using CsCheck;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.SecureSum;
using static FedActors.Core.Tests.Privacy.TestLedgers;

namespace FedActors.Core.Tests.Privacy.Ledgers;

public sealed class PrivacyLedgerTests
{
    [Test]
    public void A_jobs_first_round_grants_the_whole_job_at_its_worst_case_and_charges_the_round()
    {
        var decision = New().Charge("stroke", 1);

        Assert.That(decision.Events().Select(@event => @event.GetType().Name),
            Is.EqualTo(new[] { "Granted", "Charged" }));
        Assert.That(decision.Next().Spent.Epsilon, Is.EqualTo(Terms.Cost.Epsilon));
        Assert.That(decision.Next().Grants.Single().RemainingReleases, Is.EqualTo(2));
    }

    [Test]
    public void Later_rounds_and_repeated_attempts_draw_on_the_grant_and_spend_nothing_more()
    {
        var ledger = New().Charged("stroke", 1, 2);
        var again = ledger.Charge("stroke", 2, attempt: 2);

        Assert.That(again.Events().Single(), Is.EqualTo(new LedgerEvent.Charged(Now, 1, 2, 2)));
        Assert.That(again.Next().Spent, Is.EqualTo(ledger.Spent));
    }

    [Test]
    public void A_round_beyond_the_grant_is_refused()
    {
        var refusal = New().Charged("stroke", 1, 2, 3).Charge("stroke", 4).Refusal();
        Assert.That(refusal, Is.EqualTo(new PrivacyRefusal.GrantExhausted("stroke", 3)));
        Assert.That(refusal.Number.Code(), Is.EqualTo("FA-6021"));
    }

    [Test]
    public void A_run_that_starts_again_needs_a_grant_of_its_own_until_nothing_is_left()
    {
        var ledger = New().Charged("stroke", 1, 2).Charged("stroke", 1, 2);
        Assert.That(ledger.Spent.Epsilon, Is.EqualTo(2 * Terms.Cost.Epsilon).Within(1e-14));

        var refusal = (PrivacyRefusal.BudgetExhausted)ledger.Charge("stroke", 1).Refusal();
        var left = ledger.OpenAccount(Limit).Describe();
        Assert.That(refusal, Is.EqualTo(new PrivacyRefusal.BudgetExhausted("ward", left, Terms.Cost, Limit)));
    }

    [Test]
    public void The_same_round_under_another_job_is_charged_again() =>
        Assert.That(New().Charged("stroke", 1).Charge("stroke-2", 1).Events()[0], Is.InstanceOf<LedgerEvent.Granted>());

    [Test]
    public void A_single_round_that_is_run_again_and_again_exhausts_its_grant_and_then_the_budget()
    {
        var ledger = New().Charged("once", 1, 1, 1, 1, 1, 1);
        Assert.That(ledger.Grants.Count(), Is.EqualTo(2));
        Assert.That(ledger.Charge("once", 1).Refusal(), Is.InstanceOf<PrivacyRefusal.BudgetExhausted>());
    }

    [Test]
    public void Another_release_under_a_granted_plan_is_refused()
    {
        var other = Request("stroke", 2, 1, PrivacyTerms.Of(new DpEvent.SampledGaussian(0.1, 1, 5), 3, 1e-6));
        Assert.That(New().Charged("stroke", 1).Charge(other, Limit, Now).Refusal(),
            Is.EqualTo(new PrivacyRefusal.PlanChanged("stroke")));
    }

    [Test]
    public void A_limit_that_was_lowered_holds_at_once_and_for_the_next_grant()
    {
        var ledger = New().Charged("stroke", 1);
        var lower = new PrivacyBudget(Terms.Cost.Epsilon / 2, 1e-5);
        Assert.That(ledger.Charge(Request("other", 1), lower, Now).Refusal(),
            Is.InstanceOf<PrivacyRefusal.BudgetExhausted>());
        Assert.That(ledger.Charge(Request("stroke", 2), lower, Now), Is.InstanceOf<LedgerDecision.Allowed>(),
            "an existing grant is already paid for");
    }

    /// <summary>No budget comes back with time, and a clock that is wrong or set back changes no answer.</summary>
    [TestCase(0, 36_500)]
    [TestCase(0, -36_500)]
    [TestCase(36_500, -36_500)]
    public void The_clock_has_no_say_in_what_is_granted_charged_and_refused(params int[] days)
    {
        (string Job, int Round)[] script = [("a", 1), ("a", 2), ("b", 1), ("c", 1), ("a", 3), ("a", 4), ("b", 1)];
        Assert.That(Answers([.. days]), Is.EqualTo(Answers([0])));
        Assert.That(Answers([0]), Has.Some.Contains("FA-6010").And.Some.Contains("FA-6021"));

        string[] Answers(int[] clock)
        {
            var (ledger, answers) = (New(), new List<string>());
            foreach (var (job, round) in script)
            {
                var now = Now.AddDays(clock[answers.Count % clock.Length]);
                var answer = ledger.Charge(Request(job, round), Limit, now);
                ledger = (answer as LedgerDecision.Allowed)?.Next ?? ledger;
                answers.Add($"{ledger.Head.Sequence} {ledger.Spent} {(answer as LedgerDecision.Denied)?.Reason}");
            }
            return [.. answers];
        }
    }

    [Test]
    public void Nothing_is_given_back_once_a_round_was_charged()
    {
        var ledger = New().Charged("stroke", 1);
        var closed = Closed(ledger, "stroke");

        Assert.That(closed.Spent, Is.EqualTo(ledger.Spent));
        Assert.That(closed.Grants.Single().RemainingReleases, Is.Zero);
        Assert.That(closed.Charge("stroke", 2).Events()[0], Is.InstanceOf<LedgerEvent.Granted>(),
            "a closed job needs a new grant");
    }

    [Test]
    public void A_grant_that_was_never_charged_is_given_back_when_it_closes()
    {
        var first = ((LedgerDecision.Allowed)New().Charge("stroke", 1)).Records[0];
        // the process ended before the charge was written
        var granted = New().Apply(first);
        Assert.That(granted.Spent.Epsilon, Is.EqualTo(Terms.Cost.Epsilon));
        Assert.That(Closed(granted, "stroke").Spent.Epsilon, Is.Zero);
    }

    [TestCase(null)]
    [TestCase(12)]
    public void A_head_outside_the_chain_stops_the_ledger_until_an_operator_charges_the_difference(
        int? order)
    {
        var backup = New(order).Charged("a", 1);
        var lost = backup.Charged("b", 1, 2, 3);
        var stopped = backup.Witness(lost.Head, null, Now).Next();

        Assert.That(stopped.Charge("a", 2).Refusal(),
            Is.EqualTo(new PrivacyRefusal.LedgerRollback(stopped.Head, lost.Head)));
        Assert.That(stopped.Witness(lost.Head, null, Now).Events(), Is.Empty, "a contradiction is recorded only once");

        var reconciled = stopped
            .Reconcile("Dr. Ode", "restored after a fire", null, backup.Head, default, Now).Next();
        Assert.That(reconciled.Spent.Epsilon,
            Is.EqualTo(lost.Head.Spent.Epsilon).Within(1e-12).And.GreaterThanOrEqualTo(lost.Spent.Epsilon));
        Assert.That(reconciled.ReconciledAt, Is.EqualTo(lost.Head.Sequence + 1));
        Assert.That(reconciled.Witness(lost.Head, null, Now).Events(), Is.Empty, "the old head is accounted for");
        Assert.That(reconciled.Charge("a", 2).Refusal(), Is.InstanceOf<PrivacyRefusal.GrantExhausted>(),
            "the four lost records may have been rounds of this job");
    }

    [Test]
    public void The_rounds_that_a_lost_ledger_charged_cannot_be_used_again_for_free()
    {
        var backup = New().Charged("a", 1);
        var lost = backup.Charged("a", 2);
        PrivacyLedger Reconciled(LedgerHead? head) =>
            backup.Reconcile("Dr. Ode", "restored after a fire", head, backup.Head, default, Now).Next();

        Assert.That(Reconciled(lost.Head).Spent, Is.EqualTo(lost.Spent));
        Assert.That(Reconciled(lost.Head).Grants.Single()
            .RemainingReleases, Is.EqualTo(lost.Grants.Single().RemainingReleases).And.Positive);
        Assert.That(Reconciled(lost.Head).Charge("a", 3), Is.InstanceOf<LedgerDecision.Allowed>());
        Assert.That(Reconciled(null).Grants.Single().RemainingReleases, Is.Zero);
        Assert.That(Reconciled(null).Witness(lost.Charged("a", 3).Head, null, Now).Next().Contradiction, Is.Not.Null,
            "a head that turns up later still counts");
    }

    [Test]
    public void Both_forks_of_a_ledger_are_charged_in_full_if_the_fork_point_is_unknown()
    {
        var common = New().Charged("a", 1);
        var (mine, other) = (common.Charged("b", 1), common.Charged("c", 1));
        var stopped = mine.Witness(other.Head, localHash: mine.Head.Hash, Now).Next();
        var spent = stopped.Reconcile("Dr. Ode", "two agents ran", null, default, default, Now).Next().Spent;
        Assert.That(spent.Epsilon, Is.EqualTo(mine.Spent.Epsilon + other.Spent.Epsilon).Within(1e-12));
    }

    [Test]
    public void A_typed_head_cannot_lower_what_a_signed_head_has_spent()
    {
        var backup = New().Charged("a", 1);
        var lost = backup.Charged("b", 1);
        var reconciled = backup.Witness(lost.Head, null, Now).Next()
            .Reconcile("Dr. Ode", "restored", new LedgerHead(1000, default, default), backup.Head, default, Now).Next();
        Assert.That(reconciled.Spent.Epsilon, Is.GreaterThanOrEqualTo(lost.Spent.Epsilon));
    }

    [Test]
    public void A_ledgers_own_head_is_not_a_contradiction()
    {
        var ledger = New().Charged("a", 1);
        Assert.That(ledger.Witness(ledger.Head, ledger.Head.Hash, Now).Events(), Is.Empty);
    }

    [Test]
    public void Reconciling_needs_a_name_a_reason_and_a_charge_that_is_not_negative()
    {
        Assert.Throws<ArgumentException>(() => New().Reconcile("", "x", null, default, default, Now));
        Assert.Throws<ArgumentException>(() => New().Reconcile("x", " ", null, default, default, Now));
        Assert.Throws<ArgumentException>(() => New().Reconcile("x", "y", null, default, new PrivacyBudget(-1, 0), Now));
        Assert.Throws<ArgumentException>(() =>
            New().Reconcile("x", "y", null, default, new PrivacyBudget(double.NaN, 0), Now));
    }

    [Test]
    public void Records_follow_only_in_their_order()
    {
        var records = ((LedgerDecision.Allowed)New().Charge("a", 1)).Records;
        Assert.Throws<InvalidOperationException>(() => New().Apply(records[1]), "one is missing");
        Assert.Throws<InvalidOperationException>(() => New().Apply(records[0]).Apply(records[0]), "one stands twice");
        Assert.Throws<InvalidOperationException>(() => PrivacyLedger.From(records[0]), "the opening is missing");
    }

    [Test]
    public void A_record_that_was_changed_in_any_bit_is_not_read_as_whole()
    {
        var frame = LedgerCodec.Serialize(((LedgerDecision.Allowed)New().Charge("a", 1)).Records[0]);
        for (var bit = 0; bit < 8 * frame.Length; bit++)
        {
            frame[bit / 8] ^= (byte)(1 << bit % 8);
            Assert.That(LedgerCodec.Read(frame, out _, out _), Is.Not.EqualTo(LedgerCodec.Reading.Whole), $"bit {bit}");
            frame[bit / 8] ^= (byte)(1 << bit % 8);
        }
        for (var length = 0; length < frame.Length; length++)
            Assert.That(LedgerCodec.Read(frame.AsSpan(0, length), out _, out _), Is.EqualTo(LedgerCodec.Reading.CutOff),
                $"length {length}");
    }

    [Test]
    public void Every_event_is_read_as_it_was_written()
    {
        LedgerEvent[] events =
        [
            new LedgerEvent.Opened(Now, "ward", new CompositionRule(12, 1e-6), Limit),
            new LedgerEvent.Opened(Now, "ward", new CompositionRule(null, 0), Limit),
            new LedgerEvent.Granted(Now, "übung", Digest.Of([1]), Terms, Limit),
            new LedgerEvent.Granted(Now, "b", Digest.Of([2]),
                PrivacyTerms.Of(new DpEvent.DistributedDiscreteGaussian(0.5, 10, 20, 300, 4, 31, 1), 7, 1e-6), Limit),
            new LedgerEvent.Granted(Now, "stroke", Digest.Of([3]),
                PrivacyTerms.Of(new DpEvent.DeclaredGaussian(0.5, 3, 2), 7, 1e-6), Limit),
            new LedgerEvent.Charged(Now, 1, 2, 3),
            new LedgerEvent.Closed(Now, 1),
            new LedgerEvent.Contradicted(Now, new LedgerHead(9, Digest.Of([4]), new PrivacyBudget(1.5, 1e-6))),
            new LedgerEvent.Reconciled(Now, "Dr. Ode", "fire", new PrivacyBudget(0.25, 1e-7)),
        ];
        foreach (var @event in events)
        {
            var record = LedgerCodec.CreateRecord(5, Digest.Of([9]), @event);
            Assert.That(LedgerCodec.Read(LedgerCodec.Serialize(record), out var read, out _),
                Is.EqualTo(LedgerCodec.Reading.Whole));
            Assert.That(read, Is.EqualTo(record));
        }
    }

    [Test]
    [Category("Slow")]
    public void However_two_jobs_interleave_restart_and_close_the_limit_is_never_passed_and_no_release_is_uncharged() =>
        Gen.Select(Gen.Int[0, 1], Gen.Int[0, 9], Gen.Int[1, 4]).Array[1, 12].Sample(
            steps =>
            {
                var (ledger, released) = (New(), new Dictionary<string, long>());
                foreach (var (job, what, round) in steps)
                {
                    var name = job == 0 ? "a" : "b";
                    if (what == 0)
                        ledger = Closed(ledger, name);
                    else if (ledger.Charge(name, round, attempt: what) is LedgerDecision.Allowed accepted)
                    {
                        // A process may die after any record, so only a prefix of the records may be durable.
                        ledger = what == 9 ? ledger.Apply(accepted.Records[0]) : accepted.Next;
                        released[name] = released.GetValueOrDefault(name) + (ledger.Head == accepted.Next.Head ? 1 : 0);
                    }
                }
                // The counted grants cover all releases, and stay within the limit.
                var counted = ledger.Grants.Where(grant => grant.CountsAgainstLimit).ToArray();
                return ledger.Spent.Epsilon <= Limit.Epsilon
                    && counted.Sum(grant => grant.Terms.Cost.Epsilon) <= Limit.Epsilon + 1e-12
                    && released.All(pair => counted.Where(grant => grant.Job == pair.Key)
                        .Sum(grant => grant.Charged) >= pair.Value)
                    && counted.All(grant => grant.Charged <= grant.Terms.Releases);
            },
            iter: 100_000);

    // The ledger after a record that closes the job's newest grant, if that grant is open.
    private static PrivacyLedger Closed(PrivacyLedger ledger, string job) =>
        ledger.Grants.LastOrDefault(grant => grant.Job == job) is { IsClosed: false } open
            ? ledger.Apply(LedgerCodec.CreateRecord(
                ledger.Head.Sequence + 1, ledger.Head.Hash, new LedgerEvent.Closed(Now, open.Sequence)))
            : ledger;
}
