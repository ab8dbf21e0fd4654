using NUnit.Framework.Interfaces;

namespace FedActors.TestKit;

/// <summary>Fails a test of a limit that takes far more memory or processor time than a refusal needs. Both are
/// measured for the whole process, so the fixture must be <see cref="NonParallelizableAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class CappedCostAttribute : Attribute, ITestAction
{
    // All allocations count, also those that are free again.
    private const long MaxBytes = 2L << 30;

    private static readonly TimeSpan MaxTime = TimeSpan.FromSeconds(30);

    private long _bytesBefore;
    private TimeSpan _timeBefore;

    public ActionTargets Targets => ActionTargets.Test;

    public void BeforeTest(ITest test)
    {
        _bytesBefore = GC.GetTotalAllocatedBytes();
        _timeBefore = Environment.CpuUsage.TotalTime;
    }

    public void AfterTest(ITest test)
    {
        Assert.That(GC.GetTotalAllocatedBytes() - _bytesBefore, Is.LessThan(MaxBytes));
        Assert.That(Environment.CpuUsage.TotalTime - _timeBefore, Is.LessThan(MaxTime));
    }
}
