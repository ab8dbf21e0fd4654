using NUnit.Framework.Interfaces;

namespace FedActors.TestKit;

/// <summary>Fails a test of a limit that takes far more memory or processor time than a refusal needs. Both are
/// measured for the whole process, so the test must be <see cref="NonParallelizableAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class CappedCostAttribute : Attribute, ITestAction
{
    /// <summary>All allocations count, also those that are free again.</summary>
    public const long MaxBytes = 2L << 30;

    public const int MaxSeconds = 30;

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
        Assert.That(Environment.CpuUsage.TotalTime - _timeBefore, Is.LessThan(TimeSpan.FromSeconds(MaxSeconds)));
    }
}
