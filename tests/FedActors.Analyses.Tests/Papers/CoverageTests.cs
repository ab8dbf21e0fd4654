namespace FedActors.Analyses.Tests.Papers;

/// <summary>Regressions with epsilon 1 against the exact fit, on two trials. The Cake target <c>Coverage</c> draws 200
/// data sets for each model, and gives the figures of docs/research/private-statistics.md.</summary>
[Category(Needs.SharedData)]
public sealed class CoverageTests
{
    private const int WholeTrial = 19_435;
    private const string Four = "aspirin + age + male + impaired";
    private const string Eight = "aspirin + heparin + age + male + delay + drowsy + unconscious + fibrillation";
    private const string Hazards = "piecewise-exponential, times = [7, 30, 90, 180]";

    private const string Strokes = """
        dictionary {
          age { type = number, minimum = 0, maximum = 110 }, sbp { type = number, minimum = 50, maximum = 300 }
          delay { type = number, minimum = 0, maximum = 48 }, deficits { type = number, minimum = 0, maximum = 8 }
          days { type = number, minimum = 0, maximum = 2000, step = 1 }
          aspirin.type = boolean, heparin.type = boolean, male.type = boolean, impaired.type = boolean
          drowsy.type = boolean, unconscious.type = boolean, fibrillation.type = boolean
          dependent.type = boolean, dead14.type = boolean, died.type = boolean
        }
        data.query = QUOTES
          SELECT 'h' || HOSPNUM % 5 AS hospital, AGE AS age, RSBP AS sbp, RDELAY AS delay, TD + 1 AS days,
            len(list_filter([RDEF1, RDEF2, RDEF3, RDEF4, RDEF5, RDEF6, RDEF7, RDEF8], x -> x = 'Y')) AS deficits,
            RXASP = 'Y' AS aspirin, RXHEP <> 'N' AS heparin, SEX = 'M' AS male, RCONSC <> 'F' AS impaired,
            RCONSC = 'D' AS drowsy, RCONSC = 'U' AS unconscious, coalesce(RATRIAL = 'Y', false) AS fibrillation,
            if(OCCODE BETWEEN 1 AND 4, OCCODE <= 2, NULL) AS dependent, ID14 = 1 AS dead14, DIED = 1 AS died
          FROM read_csv('ist/ist_compact.csv', types = {'RXASP': 'VARCHAR', 'RATRIAL': 'VARCHAR'})
        QUOTES
        """;

    // No constant was chosen on these patients.
    private const string Pregnancies = """
        dictionary {
          age { type = number, minimum = 10, maximum = 60 }, bmi { type = number, minimum = 10, maximum = 80 }
          pd0 { type = number, minimum = 0, maximum = 10 }, teeth { type = number, minimum = 0, maximum = 32 }
          weight { type = number, minimum = 0, maximum = 6000 }, ga { type = number, minimum = 0, maximum = 320, step = 1 }
          arm { type = category, values = [control, treatment] }
          black.type = boolean, preterm37.type = boolean, born.type = boolean
        }
        data.query = QUOTES
          SELECT 'h' || row_number() OVER () % 5 AS hospital, outcome = 'live' AS born, * EXCLUDE (hospital)
          FROM 'pregnancy-trial/patients.csv'
        QUOTES
        """;

    private static int DataSets => Resampling.IsFull ? 200 : 4;

    private static double MinCoverage => Resampling.IsFull ? 0.92 : 0.75;

    // The last number is the width of the weighted fit of version 2.0, as a multiple of the exact width.
    [TestCase("binomial", $"dependent ~ {Four}", 1.09)]
    [TestCase("binomial", $"dead14 ~ {Eight} + sbp", 1.33)]
    [TestCase("gaussian", $"sbp ~ {Eight}", 1.80)]
    [TestCase("poisson", $"deficits ~ {Four}", 1.30)]
    [TestCase(Hazards, $"Surv(days, died) ~ {Four}", 1.14)]
    [Category("ManyRuns")]
    public async Task The_intervals_of_the_strokes_cover_the_truth(string family, string formula, double width)
    {
        var model = await FitExactlyAsync(Strokes, family, formula);

        var whole = await MeasureAsync(model, WholeTrial);
        var part = await MeasureAsync(model, 5000);

        Assert.That(whole.Covered, Is.AtLeast(MinCoverage));
        Assert.That(part.Covered, Is.AtLeast(MinCoverage));
        Assert.That(whole.Shown, Is.AtLeast(Resampling.IsFull ? 0.95 : 0.85));
        Assert.That(whole.Width, Is.AtMost(1.5 * width));
    }

    [TestCase("binomial", "preterm37 ~ arm + age + black + bmi")]
    [TestCase("gaussian", "weight ~ arm + age + black + pd0")]
    [TestCase("poisson", "teeth ~ arm + age + black + bmi")]
    [TestCase("piecewise-exponential, times = [259, 273, 280, 294]", "Surv(ga, born) ~ arm + age + black")]
    public async Task The_intervals_of_the_pregnancies_cover_the_truth(string family, string formula)
    {
        var model = await FitExactlyAsync(Pregnancies, family, formula);

        // 823 women stand for 19,435, so each flaw of a model is large here.
        var coverage = await MeasureAsync(model, WholeTrial);

        Assert.That(coverage.Covered, Is.AtLeast(MinCoverage));
    }

    // Intercepts are left out.
    private static async Task<Resampling> FitExactlyAsync(string table, string family, string formula)
    {
        var model = new Resampling(family, formula, table.Replace("QUOTES", "\"\"\""), Rows: 0, Truths: []);
        var robust = family == "poisson" ? "errors = hc0" : "";
        var exact = await Paper.RunTextAsync(
            $"job {{ minimum-count = 1\n{model.Keys}\n{robust} }}", SharedFolder.Path("data"));
        var truths = exact.Terms.Where(term => term.Name != "(Intercept)" && !term.Name.StartsWith("interval"))
            .Select(term => new Truth(term.Name, term.Estimate!.Value, term.StandardError!.Value));
        return model with { Rows = (int)exact.Patients!.Total.Value, Truths = [.. truths] };
    }

    private static async Task<Coverage> MeasureAsync(Resampling model, int rows)
    {
        var coverage = new Coverage(await model.FitAsync(SharedFolder.Path("data"), epsilon: 1, rows, DataSets));
        TestContext.Out.WriteLine($"{model.Formula}, {rows} rows: {coverage}");
        return coverage;
    }
}
