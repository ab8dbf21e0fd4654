using CsCheck;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.SecureSum;
using static FedActors.Core.Tests.Privacy.TestLedgers;

namespace FedActors.Core.Tests.Privacy;

/// <summary>Checks the facts about the ledger on which PrivacyFilter.md bases its proof for interleaved jobs.</summary>
public sealed class InterleavedJobsTests
{
    private static readonly PrivacyTerms[] Jobs =
    [
        Terms,
        Terms,
        PrivacyTerms.Of(new DpEvent.SampledGaussian(0.1, 4, 5), 2, 1e-6),
        PrivacyTerms.Of(new DpEvent.SampledGaussian(0.2, 3, 2), 6, 2e-6),
        PrivacyTerms.Of(new DpEvent.SampledGaussian(1, 5, 1), 1, 5e-6),
        PrivacyTerms.Of(new DpEvent.SampledGaussian(0.3, 4, 4), 4, 3e-6),
    ];

    // Each number names the job that asks for its next round. A refused job may ask again.
    private static readonly Gen<int[]> Interleavings = Gen.Int[0, Jobs.Length - 1].Array[1, 40];

    [Test]
    public void Interleaved_jobs_stay_within_the_limit_and_spend_the_same_as_one_after_the_other(
        [Values(null, 16)] int? order)
    {
        // Not all jobs fit, so the order of the requests decides which jobs are admitted.
        var all = Jobs.Aggregate(StartFilter(order), (filter, job) => filter.Add(job)).Spent;
        var limit = new PrivacyBudget(0.75 * all.Epsilon, 1e-5);

        Interleavings.Sample(requests =>
        {
            var ledger = New(order);
            var released = new int[Jobs.Length];
            var admitted = new List<int>();
            foreach (var job in requests)
            {
                var decision = Charge(ledger, job, released[job] + 1, limit);
                if (released[job] > 0)
                {
                    Assert.That(decision is LedgerDecision.Allowed, Is.EqualTo(released[job] < Jobs[job].Releases),
                        "an admitted job gets exactly its releases, whatever the other jobs do");
                }
                if (decision is not LedgerDecision.Allowed accepted)
                    continue;
                ledger = accepted.Next;
                released[job]++;
                if (released[job] == 1)
                    admitted.Add(job);
                Assert.That(ledger.Spent.Epsilon, Is.AtMost(limit.Epsilon));
                Assert.That(ledger.Spent.Delta, Is.AtMost(limit.Delta));
            }

            Assert.That(ledger.Grants.Select(grant => grant.Charged),
                Is.EqualTo(admitted.Select(job => released[job])));
            Assert.That(ledger.Spent, Is.EqualTo(RunInTurn(admitted, order, limit).Spent));
            Assert.That(ledger.Head.Spent,
                Is.EqualTo(admitted.Aggregate(StartFilter(order), (filter, job) => filter.Add(Jobs[job])).Spent));
        }, iter: 500);
    }

    private static PrivacyFilter StartFilter(int? order) => PrivacyFilter.Start(New(order).Rule);

    // Each job makes all its releases before the next job begins.
    private static PrivacyLedger RunInTurn(List<int> jobs, int? order, PrivacyBudget limit)
    {
        var ledger = New(order);
        foreach (var job in jobs)
        {
            for (var round = 1; round <= Jobs[job].Releases; round++)
                ledger = Charge(ledger, job, round, limit).Next();
        }
        return ledger;
    }

    private static LedgerDecision Charge(PrivacyLedger ledger, int job, int round, PrivacyBudget limit) =>
        ledger.Charge(Request($"job-{job}", round, terms: Jobs[job]), limit, Now);
}
