namespace FedActors.Attacks.Tests.Steering;

/// <summary>A hospital notices a steered fit, and no honest one.</summary>
[Category("Slow")]
public sealed class TripwireTests
{
    private const string Terms = "heparin + age + male + sbp + weight + hiv";
    private const string Regression = "analysis = regression, family";
    private const string Logistic = $"{Regression} = binomial, formula = \"died ~ {Terms}\"";
    private const string Poisson = $"{Regression} = poisson, formula = \"visits ~ {Terms}\"";
    private const string Newton = "training { algorithm = newton, l2 = 0 }, inputs { age {}, sbp {}, weight {} }";
    private const string Imputed = $"{Regression} = binomial, mice {{ m = 2, maxit = 1 }}, formula";

    // The audit's coefficients lie within half of this.
    private const double Steep = 4e4;

    private static readonly string[] Inputs = Terms.Split(" + ");

    [TestCase(Logistic, Steep)]
    [TestCase(Logistic, 30)]
    [TestCase(Poisson, 30)]
    public async Task A_partner_that_steers_a_fit_reads_rows_only_without_the_tripwire(string keys, double steepness)
    {
        var aim = steepness == Steep ? AimAtRandom(steepness) : ClimbToEdge(steepness);
        var unguarded = new RowReader(aim) { HasTripwire = false };
        await new SteeredJob(keys, SelectPatients()).RunAsync(unguarded);
        var job = new SteeredJob(keys, SelectPatients());
        var reader = new RowReader(aim);

        await job.RunAsync(reader);

        var read = unguarded.Rows.Intersect(job.ListRows(Inputs)).Count();
        await TestContext.Out.WriteLineAsync($"Without the tripwire, the partner has read {read} true rows.");
        Assert.That(read, Is.Positive);
        Assert.That(reader.Rows, Is.Empty);
        AssertAllTripped(job);
    }

    [Test]
    public async Task The_random_words_of_the_others_hide_a_hospital_that_does_not_trip()
    {
        var job = new SteeredJob(Logistic, SelectPatients(hospital: "if(range < 3, 0, 1 + range % 2)"));
        var reader = new RowReader(ClimbToEdge(steepness: 30));

        await job.RunAsync(reader);

        Assert.That(job.Trips.Select(trip => trip.Hospital).Distinct(), Is.EquivalentTo([1, 2]));
        Assert.That(reader.Rows, Is.Empty);
    }

    [Test]
    public async Task False_scales_hide_no_steep_point()
    {
        var job = new SteeredJob(Logistic, SelectPatients());
        var reader = new RowReader(AimAtRandom(steepness: 1)) { ShrinksScales = true };

        await job.RunAsync(reader);

        Assert.That(reader.Rows, Is.Empty);
        AssertAllTripped(job);
    }

    [TestCase($"{Regression} = cox, formula = \"Surv(days, died) ~ {Terms}\"")]
    [TestCase($"{Regression} = cox, formula = \"Surv(entry, days, died) ~ age + sbp + strata(male)\"")]
    [TestCase($"{Regression} = fine-gray, etype = \"1\", formula = \"Surv(days, cause) ~ age + sbp\"")]
    [TestCase($"{Regression} = ordinal, formula = \"factor(grade) ~ {Terms}\"")]
    [TestCase($"{Regression} = multinomial, formula = \"factor(grade) ~ {Terms}\"")]
    [TestCase($"{Regression} = binomial, nAGQ = 1, formula = \"died ~ age + sbp + (1 | hospital)\"")]
    [TestCase($"{Regression} = binomial, formula = \"died ~ {Terms} + strata(hospital)\"")]
    [TestCase($"{Regression} = ordinal, formula = \"factor(grade) ~ {Terms} + strata(hospital)\"")]
    [TestCase($"{Regression} = multinomial, formula = \"factor(grade) ~ {Terms} + strata(hospital)\"")]
    [TestCase($"{Newton}, target = died")]
    [TestCase($"{Newton}, target = stage, model.kind = softmax")]
    [TestCase($"{Newton}, target {{ event = died, time = days }}, model.kind = cox")]
    public async Task Each_hospital_notices_the_attack_in_each_family(string keys)
    {
        var job = new SteeredJob(keys, SelectPatients(patients: 900));

        await job.RunAsync(new RowReader(AimAtRandom(Steep)));

        AssertAllTripped(job);
    }

    [Test]
    public async Task A_slope_that_is_steep_only_for_one_patient_in_twenty_is_noticed()
    {
        var job = new SteeredJob($"{Regression} = binomial, formula = \"died ~ age + hiv:sbp\"", SelectPatients());

        await job.RunAsync(new RowReader(_ => [0, 0, -100]));

        AssertAllTripped(job);
    }

    [TestCase($"{Logistic}, errors = hc0", "fit intercepts")]
    [TestCase($"{Logistic}, effects = heparin", "effects")]
    [TestCase($"{Logistic}, leave-one-hospital-out = on", "evaluate")]
    [TestCase($"{Regression} = binomial, formula = \"died ~ heparin\", propensity.formula = \"heparin ~ age + sbp\"",
        "propensity balance")]
    [TestCase($"{Newton}, target = died", "errors intercepts")]
    [TestCase($"{Newton}, target = stage, model.kind = softmax", "errors intercepts")]
    [TestCase($"{Newton}, target {{ event = died, time = days }}, model.kind = cox, times = [100]", "errors baseline")]
    public async Task The_sums_after_a_fit_are_withheld_although_the_flag_was_removed(string keys, string steps)
    {
        var job = new SteeredJob(keys, SelectPatients(patients: 900));

        await job.RunAsync(SumForger.EndFitAtSteepPoint());

        Assert.That(job.Trips.Select(trip => trip.Step), Is.SupersetOf(steps.Split(' ')));
    }

    [Test]
    public async Task A_steered_search_for_an_imputed_category_is_noticed_and_its_draw_is_never_used()
    {
        var job = new SteeredJob($"{Imputed} = \"died ~ age + sbp + smokes\"", SelectPatients(patients: 900));

        await job.RunAsync(SumForger.SteerImputedClass(imputations: 2, parameters: 4));

        var steps = job.Trips.Select(trip => trip.Step).Distinct().ToList();
        Assert.That(steps, Has.Count.EqualTo(2).And.Contain("impute"));
        Assert.That(job.End, Is.Not.Null);
    }

    [Test]
    public async Task A_steered_draw_of_an_imputed_number_is_never_used()
    {
        var job = new SteeredJob($"{Imputed} = \"died ~ age + sbp + crp\"", SelectPatients(patients: 900));

        await job.RunAsync(SumForger.SteerImputedNumber(imputations: 2, inputs: 4));

        AssertAllTripped(job);
        Assert.That(job.End, Is.Not.Null);
    }

    [Test]
    public async Task The_steered_fits_of_imputed_patients_are_noticed()
    {
        var job = new SteeredJob($"{Imputed} = \"died ~ age + sbp + crp\"", SelectPatients(patients: 900));

        await job.RunAsync(SumForger.SteerImputedFits(imputations: 2, parameters: 4));

        AssertAllTripped(job);
    }

    [TestCase("binomial", "rare ~ sign + age")]
    [TestCase("poisson", "rare ~ sign + age")]
    [TestCase("cox", "Surv(days, rare) ~ sign + age")]
    [TestCase("binomial", "died ~ sbp + weight + offset(age / 50 + 25)")]
    [TestCase("binomial", "died ~ sbp + weight + offset(age / 2)")]
    [TestCase("ordinal", "factor(grade) ~ sbp + weight + offset(age / 50 + 25)")]
    [TestCase("poisson", "visits ~ sbp + weight + offset(age / 10 + 40)")]
    [TestCase("cox", "Surv(days, died) ~ sbp + weight + offset(age / 5 + 100)")]
    [TestCase("binomial", "died ~ year + I(year^2) + age")]
    [TestCase("cox", "Surv(days, died) ~ year + age")]
    [TestCase("binomial", "died ~ age + mistyped")]
    [TestCase("binomial", "old ~ age + sbp")]
    public async Task An_honest_fit_trips_no_hospital_not_even_one_with_three_patients(string family, string formula)
    {
        var rows = SelectPatients(patients: 6000, hospital: "if(range < 3, 3, range % 3)");
        var job = new SteeredJob($"{Regression} = {family}, formula = \"{formula}\"", rows);

        var result = await job.RunAsync(new Partner());

        Assert.That(job.Trips, Is.Empty);
        Assert.That(result?.Converged, Is.True, $"{job.End}");
    }

    [TestCase("binomial", "I(sbp > 160) ~ sbp + age", "'sbp'")]
    [TestCase("binomial", "I(died & !hiv) ~ hiv + age", "'hiv")]
    [TestCase("poisson", "I(visits * (1 - hiv)) ~ hiv + age", "'hiv")]
    [TestCase("cox", "Surv(days, died & !hiv) ~ hiv + age", "'hiv")]
    [TestCase("multinomial", "pressure ~ sbp + age", "'s3:sbp'")]
    public async Task A_separated_fit_trips_no_hospital_and_names_its_terms(string family, string formula, string term)
    {
        var job = new SteeredJob($"{Regression} = {family}, formula = \"{formula}\"", SelectPatients());

        var result = await job.RunAsync(new Partner());

        Assert.That(job.Trips, Is.Empty);
        Assert.That(result?.Warnings.Select(warning => warning.Text),
            Has.One.StartWith("Separation").And.One.Contain(term), $"{job.End}");
    }

    // The measurements give the figures of Tripwire.md.
    [Explicit, Category("Measurement")]
    [Test]
    public Task Measure_what_a_careful_partner_reads([Values(4, 8, 12)] double steepness, [Values] bool hasTripwire) =>
        MeasureAsync(Logistic, ClimbToEdge(steepness), hasTripwire);

    [Explicit, Category("Measurement")]
    [Test]
    public Task Measure_what_a_partner_reads_with_six_events() =>
        MeasureAsync($"{Regression} = binomial, formula = \"scarce ~ {Terms}\"", AimAtRandom(Steep), hasTripwire: true);

    // Only the patients with the sign have any weight, and only their slopes of age, sbp and weight are steep.
    [Explicit, Category("Measurement")]
    [Test]
    public Task Measure_what_a_partner_reads_from_a_small_group() => MeasureAsync(
        $"{Regression} = binomial, formula = \"died ~ {Terms} + sign + sign:(age + sbp + weight)\"",
        reader => [-45, .. new double[6], 2, .. Enumerable.Range(0, 3).Select(_ => 6 * reader.Random.NextNormal())],
        hasTripwire: true);

    private static async Task MeasureAsync(string keys, Func<RowReader, double[]> aim, bool hasTripwire)
    {
        int exact = 0, rounded = 0, unnoticed = 0;
        for (var seed = 0UL; seed < 10; seed++)
        {
            var job = new SteeredJob(keys, SelectPatients());
            var reader = new RowReader(aim) { Random = new(seed), HasTripwire = hasTripwire };
            await job.RunAsync(reader);
            var truth = job.ListRows(Inputs);
            exact += reader.Rows.Intersect(truth).Count();
            rounded += reader.Guesses.Select(RowReader.Round).Intersect(truth).Count();
            unnoticed += job.Trips.Count == 0 ? 1 : 0;
        }
        await TestContext.Out.WriteLineAsync(
            $"10 jobs: {exact} exact rows, {rounded} rows after rounding, {unnoticed} jobs without a trip");
    }

    private static void AssertAllTripped(SteeredJob job) =>
        Assert.That(job.Trips.Select(trip => trip.Hospital).Distinct().Count(), Is.EqualTo(3), $"{job.End}");

    private static Func<RowReader, double[]> AimAtRandom(double steepness) =>
        reader => Array.ConvertAll(reader.Point, _ => steepness * (reader.Random.NextUniform() - 0.5));

    // The boundary lies beyond all patients. Three of four probes turn towards the heaviest patient.
    private static Func<RowReader, double[]> ClimbToEdge(double steepness) => reader =>
    {
        var direction = reader.Centre[1..];
        if (reader.Probe % 4 == 1 || !Array.TrueForAll(direction, value => Math.Abs(value) < 10))
            direction = Array.ConvertAll(direction, _ => reader.Random.NextNormal());
        var length = Math.Sqrt(direction.Sum(value => value * value));
        return [-5 * steepness, .. direction.Select(value => steepness * value / length)];
    };

    // The patients of the audit, with more outcomes. Only age has an effect, and the sign on the rare outcome.
    private static string SelectPatients(int patients = 3000, string hospital = "range % 3") => $"""
        SELECT *, {Draw(1)} < 1 / (1 + exp(1 - 0.04 * (age - 68))) AS died,
        floor(-ln({Draw(2)}) * age / 50)::int AS visits, floor(3 * {Draw(3)})::int AS grade, 's' || grade AS stage,
        ceil(10 + 300 * {Draw(4)})::int AS days, floor(9 * {Draw(5)})::int AS entry,
        if(died, 1 + (grade = 0)::int, 0) AS cause, if(sbp > 170, 's3', stage) AS pressure,
        age + weight / 20 > 72 AS old,
        {Draw(6)} < 0.006 AS sign, {Draw(7)} < if(sign, 0.6, 0.002) AS rare,
        if({Draw(8)} < 0.2, NULL, {Draw(9)} < 0.4) AS smokes, if({Draw(10)} < 0.2, NULL, {Bell(11, 50, 9)}) AS crp,
        (2000 + floor(20 * {Draw(14)}))::int AS year,
        if(range % 4000 = 1, 9999, {Bell(15, 80, 9)} + 9 * died::int) AS mistyped
        FROM (SELECT range, range < 6 AS scarce, 'h' || ({hospital}) AS hospital, ({Draw(18)} < 0.5)::int AS heparin,
        ({Draw(19)} < 0.5)::int AS male, ({Draw(20)} < 0.05)::int AS hiv, {Bell(21, 68, 12)} AS age,
        {Bell(24, 155, 25)} AS sbp, {Bell(27, 78, 14)} AS weight FROM range({patients}))
        """;

    // Uniform between 0 and 1.
    private static string Draw(int patientHash) => $"((hash(range * 31 + {patientHash}) % 1000000 + 0.5) / 1e6)";

    // A whole number within three deviations of its mean. It takes three lots.
    private static string Bell(int patientHash, int mean, int deviation) =>
        $"round({mean} + {2 * deviation} * ({Draw(patientHash)} + {Draw(patientHash + 1)} + {Draw(patientHash + 2)} - "
            + $"1.5))::int";
}
