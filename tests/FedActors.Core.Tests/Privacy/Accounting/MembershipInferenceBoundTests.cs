using FedActors.Core.Privacy.Accounting;

namespace FedActors.Core.Tests.Privacy.Accounting;

public sealed class MembershipInferenceBoundTests
{
    // Rate 0.05, 1,000 steps, delta 1e-6: dp_accounting's get_true_positive_rates, for enforced epsilons of 1, 2 and 3.
    [TestCase(7.26, 0.018)]
    [TestCase(3.90, 0.028)]
    [TestCase(2.75, 0.042)]
    public void The_bound_lies_a_little_above_the_exact_reference(double noise, double found) =>
        Assert.That(
            MembershipInferenceBound.ComputeMaxTruePositiveRate(
                RdpAccountant.Integer.Compose(new DpEvent.SampledGaussian(0.05, noise, 1000)), 0.01),
            Is.InRange(found, 1.7 * found));

    [TestCase(0.5, 0.01)]
    [TestCase(1, 0.01)]
    [TestCase(2, 0.05)]
    [TestCase(1, 0.5)]
    public void Without_sampling_it_bounds_the_power_of_the_likelihood_test_of_two_gaussians(double mu, double alarms)
    {
        var found =
            MembershipInferenceBound.ComputeMaxTruePositiveRate(
                RdpAccountant.Integer.Compose(new DpEvent.SampledGaussian(1, 1 / mu, 1)), alarms);
        var exact = MathNet.Numerics.Distributions.Normal.CDF(
            0, 1, MathNet.Numerics.Distributions.Normal.InvCDF(0, 1, alarms) + mu);
        Assert.That(found / exact, Is.InRange(1, 2));
    }

    [Test]
    public void Without_a_release_the_bound_equals_blind_guessing() =>
        Assert.That(MembershipInferenceBound.ComputeMaxTruePositiveRate(RdpAccountant.Integer, 0.01), Is.EqualTo(0.01)
            .Within(1e-15));

    [TestCase(0)]
    [TestCase(1)]
    [TestCase(double.NaN)]
    public void An_invalid_false_alarm_rate_is_refused(double alarms) =>
        Assert.Throws<ArgumentOutOfRangeException>(() =>
            MembershipInferenceBound.ComputeMaxTruePositiveRate(RdpAccountant.Integer, alarms));
}
