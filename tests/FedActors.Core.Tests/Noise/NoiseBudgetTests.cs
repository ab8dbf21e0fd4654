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
        var sum = StepNoise.ForSum(job, budget, length: 1000, parts).ChooseGrid(Hospitals).ToDpEvent(rate: 1, steps: 1);
        var paid = budget.Terms.Release with { Steps = parts * localSteps };

        foreach (var order in (double[])[2, 3, 12, 63, 1024])
            Assert.That(Measure(sum, order), Is.LessThanOrEqualTo(Measure(paid, order)), $"order {order}");
        if (rate == 1)
            Assert.That(Measure(sum, 1024), Is.EqualTo(Measure(paid, 1024)).Within(1e-4).Percent, "nothing is wasted");
    }

    [TestCase(30, 5, 1000, 1, 32)]
    [TestCase(960_000, 5, 1000, 1, 32)]
    [TestCase(970_000, 5, 1000, 1, 64)]
    [TestCase(11_200_000, 3, 1000, 1, 64)]
    [TestCase(200_000, 5, 10_000, 1, 32)]
    [TestCase(300_000, 5, 10_000, 1, 64)]
    [TestCase(30, 10_000, 100_000, 1, 64)]
    [TestCase(30, 5, 0, 1, 64)]
    [TestCase(30, 5, 1000, 0.01, 64)]
    public void Gradients_take_32_bits_where_they_add_under_3_percent_of_noise_and_the_noise_fits(
        int weights, int hospitals, int patients, double epsilon, int bits)
    {
        foreach (var mode in (PrivacyMode[])[PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed])
        {
            var job = CreateJob(new PrivacyPlan(mode, epsilon, SamplingRate: 1))
                with
            { Start = new JobStart(NominalPatients: patients) };
            var budget = new NoiseBudget(job.Privacy) { Parts = 200, MostCostlySum = 20 };
            foreach (var parts in (int[])[1, 20])
            {
                var noise = StepNoise.ForGradients(job, budget, weights, parts);
                var encoding = noise.CreateEncoding(hospitals);
                var grid = noise.ChooseGrid(hospitals);
                var paid = budget.Terms.Release with { Steps = parts };

                Assert.That(encoding.RingBits, Is.EqualTo(bits));
                Assert.That(grid.L2 / encoding.Scale, Is.InRange(1, 1.03));
                Assert.That(
                    hospitals * (noise.WeightCap * encoding.Scale + 12 * grid.ShareSigma),
                    Is.LessThan(Math.ScaleB(1, bits - 1)));
                Assert.That(Measure(grid.ToDpEvent(rate: 1, steps: 1), 12), Is.LessThanOrEqualTo(Measure(paid, 12)));
            }
        }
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

        Assert.That(ledger.Grants.Single().RemainingReleases, Is.EqualTo(1));
        Assert.That(((LedgerDecision.Denied)Charge(2, 2, 3)).Reason, Is.TypeOf<PrivacyRefusal.GrantExhausted>());
        Assert.That(Charge(3, 1, 1), Is.TypeOf<LedgerDecision.Allowed>());

        LedgerDecision Charge(int round, int attempt, int parts) => ledger.Charge(
            new ChargeRequest("job", default, round, attempt, budget.Terms) { Releases = parts }, Limit,
            DateTimeOffset.UnixEpoch);
    }

    private static JobContext CreateJob(PrivacyPlan privacy) =>
        new JobContext(new JobTerms("job", new ParticipationRules()), new JobSettings()).With(privacy);

    private static double Measure(DpEvent release, double order) =>
        RdpAccountant.Empty([order]).Compose(release).ComputeSpent(1e-9).Epsilon;
}
