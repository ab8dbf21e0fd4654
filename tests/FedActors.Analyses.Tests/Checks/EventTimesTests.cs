using FedActors.Core.Results;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>The checks of an outcome of survival. No column predicts the event, so only its time can tell a swap.
/// </summary>
public sealed class EventTimesTests
{
    private const string Curve = "analysis = survival, formula = \"Surv(days, died) ~ drug\"";
    private const string Regression = "analysis = regression, family =";
    private const string Swap = "has different event times";

    private static readonly string[] OfOneEvent =
    [
        Curve,
        "analysis = survival, formula = \"Surv(days, died == 1) ~ 1\"",
        $"{Regression} cox, formula = \"Surv(days, died) ~ drug\"",
        $"{Regression} cox, formula = \"Surv(age, age + days, died) ~ drug\"",
        $"{Regression} piecewise-exponential, formula = \"Surv(days, died) ~ drug\", times = [200, 800]",
        "model.kind = cox, target { time = days, event = died }, inputs = [drug]",
    ];

    private static readonly string[] OfTwoCauses =
    [
        "analysis = survival, formula = \"Surv(days, stage) ~ drug\"",
        $"{Regression} fine-gray, formula = \"Surv(days, stage) ~ drug\", etype = II",
    ];

    [TestCaseSource(nameof(OfOneEvent))]
    public async Task A_hospital_that_swaps_event_and_censoring_is_found_although_half_have_the_event(string job)
    {
        var clinics = Follow(shape: 1, (_, probability) => 900 + 500 * probability);
        clinics.Spoil("died", 1, (value, _) => 1 - value);

        var result = await clinics.RunAsync(job);

        Assert.That(ListFindings(result).Single(), Does.StartWith("FA-4112: At one hospital").And.Contain(Swap));
        var (hospital, finding) = clinics.Dealt.Findings.Single();
        Assert.That((hospital, finding.Column), Is.EqualTo((0, "died")));
    }

    [TestCase(1, 900)]
    [TestCase(1, 0)]
    [TestCase(0.4, 900)]
    [TestCase(3, 900)]
    public async Task Whatever_the_hazard_only_the_swap_is_found(double shape, double firstCensoring)
    {
        var clinics = Follow(shape, (_, probability) => firstCensoring + (2400 - 2 * firstCensoring) * probability);
        Assert.That(ListFindings(await clinics.RunAsync(Curve)), Is.Empty);

        clinics.Spoil("died", 1, (value, _) => 1 - value);

        Assert.That(ListFindings(await clinics.RunAsync(Curve)).Single(), Does.Contain("At one").And.Contain(Swap));
    }

    [Test]
    public async Task Swapped_causes_are_found(
        [ValueSource(nameof(OfTwoCauses))] string job, [Values(1, 2, 3)] int sumOfSwapped)
    {
        // Each ending has a third of the patients. The first cause comes early, and the second one later.
        var clinics = new MadeUpClinics();
        var random = new Random(1);
        int[] firstDays = [2000, 1, 500];
        clinics.Set("stage", _ => random.Next(3));
        clinics.Set("days", row => firstDays[(int)clinics.Read("stage", row)] + random.Next(900));
        clinics.Spoil("stage", 1, (value, _) => value == 3 - sumOfSwapped ? value : sumOfSwapped - value);

        Assert.That(ListFindings(await clinics.RunAsync(job)).Single(), Does.Contain("one hospital").And.Contain(Swap));
    }

    [TestCaseSource(nameof(OfOneEvent))]
    public async Task A_hospital_that_joined_late_has_no_finding(string job)
    {
        var clinics =
            Follow(shape: 1, (clinic, probability) => clinic == 0 ? 50 + 200 * probability : 2000 + 1000 * probability);

        Assert.That(ListFindings(await clinics.RunAsync(job)), Is.Empty);
        Assert.That(clinics.Dealt.Findings, Is.Empty);
    }

    [Test]
    public async Task Whatever_the_hazard_late_hospitals_have_no_finding(
        [Values(0.4, 3)] double shape, [Values(1, 3)] int late, [Values(0, 400)] int spread)
    {
        var clinics = Follow(shape, (clinic, probability) => (clinic < late ? 300 : 1500) + spread * probability);

        await clinics.RunAsync(Curve);

        Assert.That(clinics.Dealt.Findings.Select(one => one.Finding.Text), Is.Empty);
    }

    [Test]
    public async Task A_late_hospital_that_swaps_the_codes_is_not_accepted()
    {
        var clinics =
            Follow(shape: 1, (clinic, probability) => clinic == 0 ? 50 + 200 * probability : 2000 + 1000 * probability);
        clinics.Spoil("died", 1, (value, _) => 1 - value);

        Assert.That(ListFindings(await clinics.RunAsync(Curve)), Is.Not.Empty);
    }

    [Test]
    public async Task A_hospital_that_exports_only_its_events_is_not_accepted()
    {
        var clinics = Follow(shape: 1, (_, probability) => 1500 + 500 * probability);
        clinics.Spoil("days", 1, (value, row) => clinics.Read("died", row) == 0 ? double.NaN : value);

        Assert.That(ListFindings(await clinics.RunAsync(Curve)), Has.One.Contain("'died' is constant"));
    }

    [TestCase(30)]
    [TestCase(7)]
    public async Task Another_unit_of_time_is_taken_neither_for_a_late_start_nor_for_a_swap(int daysOfUnit)
    {
        var clinics = Follow(shape: 1, (_, probability) => 900 + 500 * probability);
        clinics.Spoil("days", 1, (value, _) => Math.Ceiling(value / daysOfUnit));

        Assert.That(ListFindings(await clinics.RunAsync(Curve)).Single(), Does.Contain("'days' is far"));
    }

    [Test]
    public async Task A_hospital_with_sicker_patients_is_not_told_of_a_swap()
    {
        var clinics = Follow(shape: 1, (_, probability) => 900 + 500 * probability, hazardOfFirst: 3);

        Assert.That(ListFindings(await clinics.RunAsync(Curve)), Has.None.Contain("swap"));
    }

    [TestCase(3)]
    [TestCase(0.3)]
    public async Task A_fixed_end_of_follow_up_is_no_heap_although_the_hazard_differs(double hazard)
    {
        var clinics = Follow(shape: 1, (clinic, probability) => clinic == 0 ? 730 : 600 + 800 * probability, hazard);

        Assert.That(ListFindings(await clinics.RunAsync(Curve)), Has.None.Contain("spike"));
    }

    [Test]
    public async Task A_code_for_the_time_of_censored_patients_is_a_heap()
    {
        var clinics = Follow(shape: 1, (clinic, probability) => clinic == 0 ? 730 : 600 + 800 * probability);
        clinics.Spoil("days", 1, (value, _) => value == 730 ? 1999 : value);

        Assert.That(ListFindings(await clinics.RunAsync(Curve)), Has.Some.Contain("spike"));
    }

    [Test]
    public async Task A_fixed_end_of_follow_up_does_not_hide_another_unit_of_time()
    {
        var clinics = Follow(shape: 1, (clinic, probability) => clinic == 0 ? 1095 : 900 + 500 * probability);
        clinics.Spoil("days", 1, (value, _) => Math.Ceiling(value / 30));

        Assert.That(ListFindings(await clinics.RunAsync(Curve)), Has.One.Contain("'days' is far"));
    }

    // Weibull times with a median of about 1,100 days. The end of follow-up follows from the clinic and a chance.
    private static MadeUpClinics Follow(double shape, Func<int, double, double> findEnd, double hazardOfFirst = 1)
    {
        var clinics = new MadeUpClinics();
        var random = new Random(1);
        var patients = Enumerable.Range(0, MadeUpClinics.Patients).Select(MadeUpClinics.FindClinic).Select(clinic =>
        {
            var halves = -Math.Log2(1 - random.NextDouble()) / (clinic == 0 ? hazardOfFirst : 1);
            return (Event: 1100 * Math.Pow(halves, 1 / shape), End: findEnd(clinic, random.NextDouble()));
        }).ToList();
        clinics.Set("days", row => Math.Ceiling(Math.Min(patients[row].Event, patients[row].End)));
        clinics.Set("died", row => patients[row].Event <= patients[row].End ? 1 : 0);
        return clinics;
    }

    private static List<string> ListFindings(JobResult result) =>
        [.. result.Warnings.Where(one => one.Code is "FA-4086" or "FA-4108" or "FA-4112").Select(one => $"{one}")];
}
