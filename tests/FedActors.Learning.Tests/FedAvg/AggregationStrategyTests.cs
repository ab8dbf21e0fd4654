using FedActors.Core.Numerics;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Tests.FedAvg;

public class AggregationStrategyTests
{
    [Test]
    public void FedAvg_adds_the_mean() =>
        Assert.That(new FedAvgServerOptimizer().Apply([1, 2], [], new AggregatedUpdate(new[] { 0.5, -1 }, 10, 2)),
            Is.EqualTo(new[] { 1.5, 1 }));

    [Test]
    public void A_mean_that_is_not_finite_is_a_named_fault([Values(double.NaN, double.PositiveInfinity)] double bad)
    {
        Assert.That(() => new FedAvgServerOptimizer().Apply([1], [], new AggregatedUpdate(new[] { bad }, 10, 2)),
            Throws.InstanceOf<FaultException>().With.Message.Contains("FA-4004"));
        Assert.That(
            () => new FedAvgServerOptimizer()
                .Apply([double.MaxValue], [], new AggregatedUpdate(new[] { double.MaxValue }, 10, 2)),
            Throws.InstanceOf<FaultException>().With.Message.Contains("FA-4004"));
    }

    [Test]
    public void Lengths_that_do_not_fit_are_refused()
    {
        Assert.That(() => new FedAvgServerOptimizer().Apply([1, 2], [], new AggregatedUpdate(new[] { 1.0 }, 1, 1)),
            Throws.ArgumentException);
    }

    [Test]
    public void A_packed_triangle_has_its_rows_one_after_the_other()
    {
        Assert.That(PackedSymmetricMatrix.Length(4), Is.EqualTo(10));
        Assert.That(Enumerable.Range(0, 4).Select(row => PackedSymmetricMatrix.RowStart(4, row)),
            Is.EqualTo(new[] { 0, 4, 7, 9 }));
    }
}
