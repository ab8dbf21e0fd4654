using FedActors.Core.Noise;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Settings;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Tests.Privacy.Accounting;

/// <summary>What is shown as left can be spent, and no more.</summary>
public sealed class PrivacyAccountTests
{
    private static readonly PrivacyBudget Limit = new(4, 1e-5);

    private static readonly CompositionRule[] Rules =
        [CompositionRule.ExactFor(Limit), CompositionRule.For(Limit), new(20, 1e-5), CompositionRule.Basic];

    [Test]
    public void The_largest_job_and_the_jobs_of_epsilon_1_fit_but_nothing_more(
        [ValueSource(nameof(Rules))] CompositionRule rule, [Values(1, 0.05)] double samplingRate)
    {
        var account = PrivacyAccount.Open(rule, Limit).Add(Plan(2)).Add(Plan(0.6, samplingRate)).Add(Plan(1));

        var left = account.Describe();

        Assert.That(account.Admit(Plan(left.LargestJob.Epsilon)), Is.Not.Null);
        Assert.That(account.Admit(Plan(left.LargestJob.Epsilon + 0.002)), Is.Null);
        Assert.That(CountJobs(account, Plan(1)), Is.EqualTo(left.JobsOfEpsilonOne));
        Assert.That(left.UsedShare, Is.InRange(0.2, 0.99));
    }

    [Test]
    public void A_researcher_restores_the_same_account([ValueSource(nameof(Rules))] CompositionRule rule)
    {
        var account = PrivacyAccount.Open(rule, Limit).Add(Plan(1.7)).Add(Plan(1));
        var statement = new BudgetStatement("bern", account.Describe(), Limit, Limit, 100, account.Totals);

        var restored = PrivacyAccount.Restore(statement).Describe();

        Assert.That(restored.LargestJob, Is.EqualTo(statement.Left.LargestJob));
        Assert.That(restored.UsedShare, Is.EqualTo(statement.Left.UsedShare).Within(1e-6));
    }

    [Test]
    public void A_release_for_a_tenth_uses_a_tenth([ValueSource(nameof(Rules))] CompositionRule rule)
    {
        var account = PrivacyAccount.Open(rule, Limit);
        var (multiplier, delta) = account.PlanShare(0.1);

        var left = account.Add(PrivacyTerms.Of(new DpEvent.SampledGaussian(1, multiplier, 1), 1, delta)).Describe();

        Assert.That(left.FormatUsed(), Is.EqualTo("10%"));
    }

    // Balle and Wang's analytic Gaussian mechanism gives a multiplier of 1.0812 for epsilon 4 at delta 1e-5.
    [Test]
    public void An_exact_rule_admits_nearly_what_the_Gaussian_mechanism_allows_and_no_more()
    {
        var capacity = PrivacyAccount.Open(CompositionRule.ExactFor(Limit), Limit).MeasureRoom();

        Assert.That(capacity * 1.0812 * 1.0812, Is.InRange(0.97, 0.99));
    }

    [Test]
    public void Under_an_exact_rule_a_job_with_sampling_is_judged_by_its_divergence()
    {
        var exact = CompositionRule.ExactFor(Limit);
        var fifth = Limit with { Delta = Limit.Delta / 5 };

        Assert.That(CountJobs(PrivacyAccount.Open(exact, Limit), Plan(1, 0.05)),
            Is.EqualTo(CountJobs(PrivacyAccount.Open(CompositionRule.For(fifth), fifth), Plan(1, 0.05))));
    }

    // A shift by one unit must move no quantile of the discrete noise further than it moves the continuous one.
    [Test]
    public void The_smallest_discrete_noise_protects_like_continuous_noise_of_nearly_its_variance()
    {
        const double Sigma = 8;
        var weights = Enumerable.Range(-200, 401).Select(value => Math.Exp(-value * value / (2 * Sigma * Sigma)));
        var quantiles = Enumerable.Range(190, 70).Select(first => Invert(weights.Skip(first).Sum() / weights.Sum()));

        var steps = quantiles.Zip(quantiles.Skip(1), (lower, upper) => upper - lower);

        Assert.That(steps, Has.All.InRange(0.99 / Sigma, 1 / (Sigma * Math.Sqrt(0.996))));

        static double Invert(double tail) =>
            BracketedRoot.FindNonPositive(x => StandardNormal.UpperTail(x - 5) - tail, 1, 15, 1e-12);
    }

    private static PrivacyTerms Plan(double epsilon, double samplingRate = 1) =>
        new NoiseBudget(new PrivacyPlan(PrivacyMode.PatientLocal, epsilon, SamplingRate: samplingRate)) { Parts = 100 }
            .Terms;

    private static int CountJobs(PrivacyAccount account, PrivacyTerms job) =>
        account.Admit(job) is { } next ? 1 + CountJobs(next, job) : 0;
}
