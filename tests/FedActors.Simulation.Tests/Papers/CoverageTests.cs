using FedActors.Analyses.Questions;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Core.Results;
using FedActors.Protocol.Numerics;

namespace FedActors.Simulation.Tests.Papers;

/// <summary>
/// Draws data sets from real patients with replacement, and fits each with epsilon 1 at five hospitals. The truth is
/// the exact fit of all rows, so the model is wrong, as in real life. The Cake target <c>Coverage</c> draws 300 data
/// sets.</summary>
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

    private static readonly int DataSets =
        int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_DATA_SETS"), out var count) ? count : 5;

    // The last number is the width of the review's prototype, as a multiple of the exact width.
    [TestCase("binomial", $"dependent ~ {Four}", 1.09)]
    [TestCase("binomial", $"dead14 ~ {Eight} + sbp", 1.28)]
    [TestCase("gaussian", $"sbp ~ {Eight}", 1.70)]
    [TestCase("poisson", $"deficits ~ {Four}", 1.24)]
    [TestCase(Hazards, $"Surv(days, died) ~ {Four}", 1.12)]
    public async Task The_intervals_of_the_strokes_cover_the_truth(string family, string formula, double width)
    {
        var whole = await MeasureAsync(Strokes, family, formula, WholeTrial);
        var part = await MeasureAsync(Strokes, family, formula, 5000);

        AssertCoverage(whole);
        AssertCoverage(part);
        Assert.That(whole.Shown, Is.AtLeast(DataSets < 300 ? 0.85 : 0.95));
        Assert.That(whole.Width, Is.AtMost(1.5 * width));
    }

    [TestCase("binomial", "preterm37 ~ arm + age + black + bmi")]
    [TestCase("gaussian", "weight ~ arm + age + black + pd0")]
    [TestCase("poisson", "teeth ~ arm + age + black + bmi")]
    [TestCase("piecewise-exponential, times = [259, 273, 280, 294]", "Surv(ga, born) ~ arm + age + black")]
    public async Task The_intervals_of_the_pregnancies_cover_the_truth(string family, string formula)
    {
        var summary = await MeasureAsync(Pregnancies, family, formula, WholeTrial);

        // 823 women stand for 19,435, so each flaw of a model is large here. docs/noise.md reports the figures.
        Assert.That(summary.Coverage, Is.AtLeast(DataSets < 300 ? 0.75 : 0.9));
    }

    private static void AssertCoverage(Summary summary) =>
        Assert.That(summary.Coverage, DataSets < 300 ? Is.AtLeast(0.75) : Is.InRange(0.92, 0.98));

    private static async Task<Summary> MeasureAsync(string table, string family, string formula, int patients)
    {
        var job = $"name = coverage, analysis = regression, family = {family}, formula = \"{formula}\"\n"
            + table.Replace("QUOTES", "\"\"\"");
        var data = SharedFolder.Path("data");
        var robust = family == "poisson" ? "errors = hc0" : "";
        var exact = await Paper.RunTextAsync($"job {{ minimum-count = 1\n{job}\n{robust} }}", data);
        var run = NoisyRun.Open($"job {{ {job}\nprivacy {{ mode = patient-distributed, epsilon = 1 }} }}", data);
        var all = Records.All(run.Hospitals.Select(own => own.Train));
        var drawn = (int)(patients * exact.Patients!.Total / exact.Patients.Used);

        var estimates = new List<JobResult.Term>();
        for (var set = 0; set < DataSets; set++)
        {
            var random = new SplitMix64((ulong)(patients + set));
            run.Hospitals = [.. run.Hospitals.Select(_ => Draw(all, drawn / run.Hospitals.Length, random.NextUniform))];
            estimates.AddRange((await run.RunAsync((ulong)set)).Result.Terms);
        }
        var summary = Summarise(exact, estimates, Math.Sqrt(exact.Patients.Used / patients));
        TestContext.Out.WriteLine($"{formula}, {patients} patients: {summary}");
        return summary;
    }

    private static JobPatients Draw(Records all, int count, Func<double> uniform)
    {
        int[] rows = [.. Enumerable.Range(0, count).Select(_ => all.Rows[(int)(uniform() * all.Rows.Length)])];
        var columns = all.Table.Columns.Select(column => column.IsText
            ? new Column(column.Name, Array.ConvertAll(rows, column.Code), column.Words)
            : new Column(column.Name, Array.ConvertAll(rows, column.Number)));
        int[] numbers = [.. Enumerable.Range(0, count)];
        var records = new Records(new Table([.. columns], count), numbers, numbers);
        var none = records.Where(_ => false);
        return new JobPatients(records, none, new TabularTrainer(records, none));
    }

    // Intercepts are left out.
    private static Summary Summarise(JobResult exact, List<JobResult.Term> estimates, double widening)
    {
        var truths = exact.Terms.Where(term => term.Name != "(Intercept)" && !term.Name.StartsWith("interval"))
            .ToDictionary(term => term.Name);
        var asked = estimates.FindAll(term => truths.ContainsKey(term.Name));
        var shown = asked.FindAll(term => term.Estimate is not null);
        var widths =
            shown.Select(term => term.StandardError!.Value / widening / truths[term.Name].StandardError!.Value);
        var byName = shown.GroupBy(term => term.Name).Where(own => 3 * own.Count() >= DataSets).ToList();
        return new Summary(
            (double)shown.Count / asked.Count, Cover(shown), widths.Order().ElementAtOrDefault(shown.Count / 2),
            byName.Select(Cover).DefaultIfEmpty().Min(), byName.Select(MeasureBias).DefaultIfEmpty().Max());

        double Cover(IEnumerable<JobResult.Term> terms) => terms
            .Select(term => term.Low <= truths[term.Name].Estimate && truths[term.Name].Estimate <= term.High ? 1.0 : 0)
            .DefaultIfEmpty().Average();

        double MeasureBias(IEnumerable<JobResult.Term> terms) =>
            Math.Abs(terms.Average(term => term.Estimate - truths[term.Name].Estimate)!.Value)
            / terms.Average(term => term.StandardError!.Value);
    }

    /// <param name="Width">The median standard error, as a multiple of the exact one.</param>
    /// <param name="WorstBias">In standard errors.</param>
    private sealed record Summary(double Shown, double Coverage, double Width, double WorstCoverage, double WorstBias)
    {
        public override string ToString() => $"shown {Shown:0.000}, coverage {Coverage:0.000}, width {Width:0.00}, "
            + $"worst coverage {WorstCoverage:0.00}, worst bias {WorstBias:0.00}";
    }
}
