using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Tests.Privacy;

/// <summary>A large hospital must lower the delta with which <c>join</c> has opened its ledger.</summary>
public sealed class LoweredDeltaTests
{
    private static readonly PrivacyBudget First = new(4, 1e-5);
    private static readonly PrivacyBudget Lowered = new(4, 5e-6);
    private static readonly PrivacyTerms Job = PrivacyTerms.Of(new DpEvent.SampledGaussian(1, 10, 1), 1, 1e-6);

    [Test]
    public void A_lower_delta_admits_fewer_jobs_and_all_of_them_stay_within_it()
    {
        var jobs = CountAdmitted(Lowered);

        Assert.That(jobs, Is.InRange(1, CountAdmitted(First) - 1));
        var together = RdpAccountant.Integer.Compose(new DpEvent.SampledGaussian(1, 10, jobs));
        Assert.That(together.ComputeSpent(Lowered.Delta).Epsilon, Is.InRange(3.9, Lowered.Epsilon));
    }

    private static int CountAdmitted(PrivacyBudget limit)
    {
        var filter = PrivacyFilter.Start(CompositionRule.For(First));
        var jobs = 0;
        for (; filter.Admit(Job, limit) is { } next; jobs++)
            filter = next;
        return jobs;
    }
}
