using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Tests.Privacy;

public sealed class CalibrationTests
{
    [Test]
    public void The_noise_meets_the_target_and_a_billionth_less_does_not()
    {
        (double, double, long)[] targets =
            [(1.0, 0.05, 1000), (3, 0.01, 1000), (0.5, 1, 10), (8, 1e-4, 5), (100, 0.3, 1)];
        foreach (var (epsilon, rate, steps) in targets)
        {
            double Spent(double noise) =>
                RdpAccountant.Standard.Compose(new DpEvent.SampledGaussian(rate, noise, steps)).ComputeSpent(1e-6)
                    .Epsilon;
            var (found, spent) =
                NoiseCalibration.FindNoiseMultiplier(RdpAccountant.Standard, epsilon, 1e-6, rate, steps);

            Assert.That(spent.Epsilon, Is.LessThanOrEqualTo(epsilon).And.EqualTo(Spent(found)));
            Assert.That(Spent(found * (1 - 2e-9)), Is.GreaterThan(epsilon));
        }
    }

    [Test]
    [Category(Needs.SharedData)]
    public void Every_noise_of_the_renyi_reference_is_met_or_bettered()
    {
        foreach (var row in ReferenceTable.Of("i_calibrated_sigma_rdp"))
            Assert.That(
                NoiseCalibration.FindNoiseMultiplier(RdpAccountant.Standard, row["target_eps"], row["delta"], row["q"],
                    row.Steps).NoiseMultiplier,
                Is.LessThanOrEqualTo(row["sigma_dp_accounting_tol1e-6"] * (1 + 1e-5)), row.Line);
    }

    [Test]
    [Category(Needs.SharedData)]
    public void At_integer_orders_epsilon_and_noise_are_those_of_the_learning_reference()
    {
        foreach (var row in ReferenceTable.Of("dp_epsilon", "learning"))
            Assert.That(
                RdpAccountant.Integer.Compose(new DpEvent.SampledGaussian(row["q"], row["sigma"], row.Steps))
                    .ComputeSpent(row["delta"]).Epsilon,
                Is.EqualTo(row["epsilon"]).Within(1e-9).Percent, row.Line);
        foreach (var row in ReferenceTable.Of("dp_sigma", "learning"))
            Assert.That(
                NoiseCalibration.FindNoiseMultiplier(
                    RdpAccountant.Integer, row["epsilon"], row["delta"], row["q"], row.Steps)
                    .NoiseMultiplier,
                Is.EqualTo(row["sigma"]).Within(1e-6).Percent, row.Line);
    }

    [Test]
    public void What_was_already_spent_counts()
    {
        var spent = RdpAccountant.Standard.Compose(new DpEvent.SampledGaussian(0.02, 1.4, 500));

        Assert.That(
            NoiseCalibration.FindNoiseMultiplier(spent, 3, 1e-6, 0.02, 500).NoiseMultiplier,
            Is.GreaterThan(
                NoiseCalibration.FindNoiseMultiplier(RdpAccountant.Standard, 3, 1e-6, 0.02, 500).NoiseMultiplier));
        Assert.That(
            Assert.Throws<FaultException>(() =>
                NoiseCalibration.FindNoiseMultiplier(spent, 0.5, 1e-6, 0.02, 1))!.Faults.Single()
                .Number,
            Is.EqualTo(PrivacyFaults.BudgetOutOfReach));
    }

    [Test]
    public void Where_no_noise_is_needed_the_least_is_given() =>
        Assert.That(NoiseCalibration.FindNoiseMultiplier(RdpAccountant.Standard, 1e6, 1e-3, 0.5, 1).NoiseMultiplier,
            Is.EqualTo(PrivacyRange.MinNoiseMultiplier));

    [Test]
    public void Every_bad_argument_is_reported() =>
        Assert.That(
            Assert.Throws<FaultException>(() =>
                NoiseCalibration.FindNoiseMultiplier(RdpAccountant.Standard, 0, 1, 2, 0))!.Faults.Select(fault =>
                    fault.Number),
            Is.EqualTo((FaultNumber[])
            [
                PrivacyFaults.EpsilonOutOfRange, PrivacyFaults.DeltaOutOfRange, PrivacyFaults.SamplingRateOutOfRange,
                PrivacyFaults.StepsOutOfRange,
            ]));
}
