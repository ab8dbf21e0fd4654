using System.Numerics.Tensors;
using FedActors.Core.Noise;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>Computes a job's epsilon from the noise in the sums that it has really released, without the product's
/// accountant, and compares it with what a ledger keeps after it has returned the job's remainder.</summary>
[Category("Slow")]
public sealed class ReleasedEpsilonTests
{
    private const double Epsilon = 2, Delta = 1e-6;
    private const string Weights = "propensity { formula = \"arm ~ age + male\", estimand = overlap }";

    // One of the five hospitals may reveal its share of the noise.
    private const double HonestShare = 0.8;

    private static readonly PrivacyBudget Lifetime = new(4, 1e-5);

    private static readonly PrivacyLedger NewLedger =
        PrivacyLedger.From(PrivacyLedger.Open("ward", CompositionRule.ExactFor(Lifetime), Lifetime, default));

    private static readonly NoisyStudy Study = new("0.2 + 0.1 * site", "-1 - 0.5 * arm + 0.3 * site");

    [TestCase("family = binomial, formula = \"dead ~ arm\", effects = arm, hospitals-alike = true")]
    [TestCase("family = binomial, formula = \"dead ~ arm + age\", effects = arm, subgroups = [smoker]")]
    [TestCase($"family = cox, formula = \"Surv(days, died) ~ arm\", times = [365], {Weights}")]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ arm\", rmean = 365")]
    [TestCase($"analysis = survival, formula = \"Surv(days, died) ~ arm\", {Weights}")]
    [TestCase("analysis = validate, target = dead, prediction = \"plogis(age / 50 - 2)\"")]
    public async Task The_ledger_is_charged_the_epsilon_of_the_released_sums(string keys)
    {
        var run = Study.Open($"{keys}, where = \"age < 55\"", Epsilon);
        var precision = 0.0;
        var standardised = new List<double>();
        var ledger = NewLedger;
        var round = 0;
        run.Observe = async (step, released) =>
        {
            var deviation = step.Noise!.ComputeDeviation(run.Hospitals.Length);
            precision += 1 / (HonestShare * deviation * deviation);
            ledger = Charge(ledger, "job", ++round, step.Noise.Budget, step.Noise.Parts)!;
            Assert.That(ComputeEpsilon(precision), Is.AtMost(ReturnRemainder(ledger).Spent.Epsilon + 1e-9),
                "A job that fails or is cancelled here pays for all that it has released.");
            standardised.AddRange(
                released.Zip(await AddClippedAsync(run, step), (sent, sum) => (sent - sum) / deviation));
        };

        var finished = await run.RunAsync(seed: 1);

        var charged = ReturnRemainder(ledger).Spent.Epsilon;
        var reported = run.Run.Budget!.ComputeEpsilon(finished.Rounds.Sum(record => record.BudgetParts));
        var measured = Math.Sqrt(standardised.Average(value => value * value));
        Assert.That(
            measured, Is.EqualTo(1).Within(3 / Math.Sqrt(2 * standardised.Count)), "The noise is not as stated.");
        Assert.That(ComputeEpsilon(precision), Is.InRange(0.999 * charged, charged + 1e-9));
        Assert.That(charged, Is.EqualTo(reported).And.InRange(0.85 * Epsilon, 0.97 * Epsilon));
        Assert.That(ledger.Spent.Epsilon, Is.EqualTo(Epsilon).Within(1e-6), "A running job counts in full.");
    }

    [TestCase("family = binomial, formula = \"dead ~ arm + age\"")]
    [TestCase("family = cox, formula = \"Surv(days, died) ~ arm\"")]
    public void The_default_lifetime_budget_holds_19_regressions_whose_exact_loss_is_within_it(string keys)
    {
        var budget = Study.Open(keys, epsilon: 1).Run.Budget!;
        var ledger = NewLedger;
        var jobs = 0;

        for (; Charge(ledger, $"{jobs}", round: 1, budget, budget.Parts) is { } next; jobs++)
            ledger = ReturnRemainder(next);

        // Source: Balle and Wang, ICML 2018, Theorem 8.
        var mu = Math.Sqrt(jobs * budget.Parts) / budget.Multiplier;
        var shown = ledger.Spent.Epsilon;
        var delta = StandardNormal.UpperTail(shown / mu - mu / 2)
            - Math.Exp(shown) * StandardNormal.UpperTail(shown / mu + mu / 2);
        Assert.That(jobs, Is.AtLeast(19));
        Assert.That(shown, Is.AtMost(Lifetime.Epsilon));
        Assert.That(delta, Is.InRange(0.7 * Lifetime.Delta, Lifetime.Delta));
    }

    // Null if the ledger refuses.
    private static PrivacyLedger? Charge(PrivacyLedger ledger, string job, int round, NoiseBudget budget, int parts)
    {
        var request = new ChargeRequest(job, PlanHash: default, round, Attempt: 1, budget.Terms) { Releases = parts };
        return (ledger.Charge(request, Lifetime, default) as LedgerDecision.Allowed)?.Next;
    }

    private static PrivacyLedger ReturnRemainder(PrivacyLedger ledger) =>
        ((LedgerDecision.Allowed)ledger.Return(ledger.Grants.Last().Sequence, default)).Next;

    // Gaussian sums of sensitivity 1 have the Renyi divergence order × precision / 2. Source: Canonne, Kamath,
    // Steinke, NeurIPS 2020, Proposition 12.
    private static double ComputeEpsilon(double precision) => Enumerable.Range(2, 1023)
        .Min(order => order * precision / 2 + Math.Log(1 - 1.0 / order) - Math.Log(Delta * order) / (order - 1));

    private static async Task<double[]> AddClippedAsync(NoisyRun run, SumStep step)
    {
        var sum = new double[step.Question.Length];
        var vector = new double[sum.Length];
        foreach (var (site, hospital) in run.Hospitals.Index())
        {
            var patients = await hospital.SplitByPatientAsync(step.Question.For(new HospitalId($"h{site}")), default);
            for (var patient = 0; patient < patients.Patients; patient++)
            {
                Array.Clear(vector);
                await patients.WriteAsync(patient, vector, default);
                var factor = 1 / Math.Max(1, TensorPrimitives.Norm<double>(vector));
                if (patients.GetStatus(patient) == PatientStatus.Used)
                    TensorPrimitives.MultiplyAdd<double>(vector, factor, sum, sum);
            }
        }
        return sum;
    }
}
