using FedActors.Core.Settings;
using FedActors.Learning.Training;

namespace FedActors.Learning.Tests.Training;

public sealed class PrivacyForecastTests
{
    private static readonly JobSize Size = new(Hospitals: 10, Patients: 1000, Parameters: 25);
    private static readonly SmallJob Plan = TestPlans.Small(rounds: 20, features: 1, patients: 1000, minimum: 8)
        .WithTraining(training => training with { LocalSteps = 1 })
        .With(new PrivacyPlan(PrivacyMode.PatientLocal, NoiseMultiplier: 2, SamplingRate: 0.1));

    private static readonly SmallJob Shared =
        Plan.WithPrivacy(privacy => privacy with { Mode = PrivacyMode.PatientDistributed, MinimumSurvivors = 9 });

    [Test]
    public void Signal_and_noise_are_those_of_one_step_over_all_hospitals()
    {
        // 100 patients of clip 1 against ten noises of 2 in 25 coordinates each: 100 / (2 * 5 * sqrt(10)).
        Assert.That(PrivacyForecast.Compute(Plan.Open(), Size).SignalToNoise,
            Is.EqualTo(100 / (10 * Math.Sqrt(10))).Within(1e-12));

        // Eight shares make up the full noise, and the sum contains ten.
        Assert.That(PrivacyForecast.Compute(Shared.Open(), Size).SignalToNoise,
            Is.EqualTo(100 / (10 * Math.Sqrt(10 / 8.0))).Within(1e-7));
    }

    [Test]
    [Category("Slow")]
    public void A_round_with_too_few_hospitals_left_has_no_sum()
    {
        var dropouts = PrivacyForecast.Compute(Plan.Open(), Size).Dropouts;
        Assert.That(dropouts.Select(dropout => dropout.Hospitals), Is.EqualTo(new[] { 9, 8, 7 }));
        Assert.That(dropouts.Select(dropout => dropout.SignalToNoise is null),
            Is.EqualTo(new[] { false, false, true }));
    }

    [Test]
    public void A_secure_sum_needs_its_quorum_even_if_the_job_allows_fewer_hospitals()
    {
        var plan = Plan.WithParticipants(cohort => cohort with { Minimum = 3 });
        Assert.That(PrivacyForecast.Compute(plan.Open(), Size with { Hospitals = 5 }).Dropouts
            .Select(dropout => (dropout.Hospitals, dropout.SignalToNoise is null)),
            Is.EqualTo(new[] { (4, false), (4, false), (3, true) }));
    }

    [Test]
    public void The_forecast_says_how_much_more_noise_would_allow_more_dropouts()
    {
        var shared = Shared.WithParticipants(cohort => cohort with { Minimum = 3 });
        // Eight honest shares now, seven among eight hospitals, six among seven.
        Assert.That(PrivacyForecast.Compute(shared.Open(), Size).Dropouts.Select(dropout => dropout.MoreNoise),
            Is.EqualTo(new double?[] { null, Math.Sqrt(8 / 7.0), Math.Sqrt(8 / 6.0) }));
        Assert.That(
            PrivacyForecast.Compute(Plan.Open(), Size).Dropouts.Select(dropout => dropout.MoreNoise), Is.All.Null);
    }

    [Test]
    public void Epsilon_grows_to_the_enforced_value()
    {
        var forecast = PrivacyForecast.Compute(Plan.Open(), null);
        Assert.That(forecast.EpsilonByRound.Select(point => point.Rounds), Is.EqualTo(new[] { 1, 5, 10, 20, 22 }));
        Assert.That(forecast.EpsilonByRound.Select(point => point.Epsilon), Is.Ordered);
        Assert.That(forecast.EpsilonByRound[^1].Epsilon, Is.EqualTo(forecast.Enforced.Epsilon));
        Assert.That((forecast.SignalToNoise, forecast.Dropouts.IsEmpty), Is.EqualTo(((double?)null, true)));
        Assert.That(forecast.TruePositiveRate, Is.InRange(0.01, 0.1));
        Assert.That(forecast.DescribeProtection, Does.Contain("1 in 100").And.Contain("patients who did"));
    }
}
