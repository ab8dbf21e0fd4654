using FedActors.Core.Noise;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Settings;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Tests.Privacy;

/// <summary>A ledger whose order follows from its limit.</summary>
public sealed class RenyiLedgerTests
{
    private static readonly PrivacyBudget Limit = new(1, 1e-6);

    [TestCase(0.3, 9)]
    [TestCase(1, 1)]
    public void Many_small_jobs_fit_and_so_does_one_with_the_whole_limit(double epsilon, int jobs)
    {
        var ledgers = Fill(epsilon).ToList();

        Assert.That(ledgers, Has.Count.EqualTo(jobs));
        Assert.That(ledgers[0].Spent.Epsilon, Is.EqualTo(epsilon).Within(1e-6));
        Assert.That(ledgers.Select(ledger => ledger.Spent.Epsilon), Is.Ordered.And.All.AtMost(Limit.Epsilon));
    }

    private static IEnumerable<PrivacyLedger> Fill(double epsilon)
    {
        var terms = new NoiseBudget(new PrivacyPlan(PrivacyMode.PatientLocal, epsilon)).Terms;
        var ledger = PrivacyLedger.From(PrivacyLedger.Open("ward", CompositionRule.For(Limit), Limit, default));
        for (var job = 0; ledger.Charge(
            new($"{job}", default, 1, 1, terms), Limit, default) is LedgerDecision.Allowed next; job++)
            yield return ledger = next.Next;
    }
}
