using FedActors.Core.Noise;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Settings;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Tests.Noise;

public sealed class NoiseBudgetTests
{
    private const int Hospitals = 5;

    private static readonly PrivacyBudget Limit = new(10, 1e-4);

    // The exact event of the grid knows the shares, the rounding and the dimension.
    [Test]
    public void A_sum_costs_no_more_than_its_parts_at_any_order(
        [Values(PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed)] PrivacyMode mode,
        [Values(1, 0.05)] double rate, [Values(1, 7, 20)] int parts, [Values(1, 3)] int localSteps)
    {
        var job = CreateJob(new PrivacyPlan(mode, Epsilon: 3, SamplingRate: rate));
        var budget = new NoiseBudget(job.Privacy) { Parts = 200, MostCostlySum = 20, SumsPerPart = localSteps };
        var sum = StepNoise.ForSum(job, budget, length: 1000, parts).ChooseGrid(Hospitals).Event(rate: 1, steps: 1);
        var paid = budget.Terms.Release with { Steps = parts * localSteps };

        foreach (var order in (double[])[2, 3, 12, 63, 1024])
            Assert.That(Measure(sum, order), Is.LessThanOrEqualTo(Measure(paid, order)), $"order {order}");
        if (rate == 1)
            Assert.That(Measure(sum, 1024), Is.EqualTo(Measure(paid, 1024)).Within(1e-4).Percent, "nothing is wasted");
    }

    [Test]
    public void A_round_with_sampling_cannot_take_several_parts()
    {
        var budget = new NoiseBudget(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1, SamplingRate: 0.1))
        {
            Parts = 10,
            MostCostlySum = 5,
        };

        Assert.That(new StepNoise(budget, 1, 100) { Parts = 1 }.IsCovered(), Is.True);
        Assert.That(new StepNoise(budget, 1, 100) { Parts = 2 }.IsCovered(), Is.False);
    }

    [Test]
    public void The_ledger_repeats_the_dearest_sum_once_and_then_refuses_what_is_not_left()
    {
        var budget =
            new NoiseBudget(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1)) { Parts = 10, MostCostlySum = 6 };
        var ledger = PrivacyLedger.From(PrivacyLedger.Open("ward", new(null, 0), Limit, DateTimeOffset.UnixEpoch));

        foreach (var (round, attempt, parts) in new[] { (1, 1, 6), (1, 2, 6), (2, 1, 3) })
            ledger = ((LedgerDecision.Allowed)Charge(round, attempt, parts)).Next;

        Assert.That(ledger.Grants.Single().Left, Is.EqualTo(1));
        Assert.That(((LedgerDecision.Denied)Charge(2, 2, 3)).Reason, Is.TypeOf<PrivacyRefusal.GrantExhausted>());
        Assert.That(Charge(3, 1, 1), Is.TypeOf<LedgerDecision.Allowed>());

        LedgerDecision Charge(int round, int attempt, int parts) => ledger.Charge(
            new ChargeRequest("job", default, round, attempt, budget.Terms) { Releases = parts }, Limit,
            DateTimeOffset.UnixEpoch);
    }

    private static JobContext CreateJob(PrivacyPlan privacy) =>
        new JobContext(new JobTerms("job", new ParticipationRules()), new JobSettings()).With(privacy);

    private static double Measure(DpEvent release, double order) =>
        RdpAccountant.Empty([order]).Compose(release).Spent(1e-9).Epsilon;
}
