using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>A coefficient of the exact fit of all rows.</summary>
internal sealed record Truth(string Name, double Estimate, double Error);

/// <summary>A regression of real patients. Its truth is the exact fit of all rows, so the model is wrong, as in real
/// life.</summary>
/// <param name="Table">The job's dictionary and query.</param>
/// <param name="Rows">Of the table, with those that lack a value.</param>
/// <param name="Truths">Without intercepts.</param>
internal sealed record Resampling(string Family, string Formula, string Table, int Rows, ImmutableArray<Truth> Truths)
{
    /// <summary>The Cake target <c>Coverage</c> draws many data sets, and CI only a few. All have fixed seeds.
    /// </summary>
    public static bool IsFull { get; } = Environment.GetEnvironmentVariable("FEDACTORS_COVERAGE") == "full";

    public string Keys =>
        $"name = coverage, analysis = regression, family = {Family}, formula = \"{Formula}\"\n{Table}";

    /// <summary>Draws data sets with replacement, and fits each with noise at five hospitals.</summary>
    /// <param name="rows">Of each data set.</param>
    public async Task<List<DrawnCoefficient>> FitAsync(
        string folder, double epsilon, int rows, int dataSets, int firstSet = 0)
    {
        var privacy = FormattableString.Invariant($"privacy {{ mode = patient-distributed, epsilon = {epsilon} }}");
        var run = NoisyRun.Open($"job {{ {Keys}\n{privacy} }}", folder);
        var all = PatientRecords.All(run.Hospitals.Select(own => own.Train));
        var hospitals = run.Hospitals.Length;
        var widening = Math.Sqrt((double)Rows / rows);
        var drawn = new List<DrawnCoefficient>();
        for (var set = firstSet; set < firstSet + dataSets; set++)
        {
            // Models with equal seeds would share their luck.
            var seed = (ulong)(1000 * Formula.Sum(letter => letter) + set);
            var random = new SplitMix64(seed);
            run.Hospitals = [.. run.Hospitals.Select(_ => Draw(all, rows / hospitals, random.NextUniform))];
            var isPromised = run.Run.ComputeRequiredSampleSize(hospitals, run.Hospitals)!.IsMet == true;
            var terms = (await run.RunAsync(seed)).Result.Terms.ToDictionary(term => term.Name);
            drawn.AddRange(Truths.Select(truth => new DrawnCoefficient(
                Formula, truth with { Error = widening * truth.Error }, terms[truth.Name], isPromised)));
        }
        return drawn;
    }

    public static ModelPatients Draw(PatientRecords all, int count, Func<double> uniform)
    {
        int[] rows = [.. Enumerable.Range(0, count).Select(_ => all.Rows[(int)(uniform() * all.Rows.Length)])];
        var columns = all.Table.Columns.Select(column => column.IsText
            ? new Column(column.Name, Array.ConvertAll(rows, column.Code), column.DistinctValues)
            : new Column(column.Name, Array.ConvertAll(rows, column.Number)));
        int[] numbers = [.. Enumerable.Range(0, count)];
        var records = new PatientRecords(new Table([.. columns], count), numbers, numbers);
        var none = records.Where(_ => false);
        return new ModelPatients(records, none, new TabularTrainer(records, none));
    }
}

/// <summary>One coefficient of one data set.</summary>
/// <param name="IsPromised">Whether <c>privacy plan</c> says that the patients suffice.</param>
internal sealed record DrawnCoefficient(string Formula, Truth Truth, JobResult.Term Term, bool IsPromised)
{
    public bool IsShown => Term.Estimate is not null;

    public bool Covers => Term.Low <= Truth.Estimate && Truth.Estimate <= Term.High;
}

/// <summary>How well the intervals of many data sets hold their truths.</summary>
internal sealed class Coverage(List<DrawnCoefficient> all)
{
    private readonly List<DrawnCoefficient> _shown = all.FindAll(one => one.IsShown);

    public double Shown => (double)_shown.Count / all.Count;

    /// <summary>The share that is shown where <c>privacy plan</c> says that the patients suffice.</summary>
    public double ShownIfPromised => MeasureShare(all.Where(one => one.IsPromised), one => one.IsShown);

    /// <summary>Of the shown intervals.</summary>
    public double Covered => MeasureShare(_shown, one => one.Covers);

    /// <summary>The median standard error, as a multiple of the exact one.</summary>
    public double Width => _shown.Select(one => one.Term.StandardError!.Value / one.Truth.Error)
        .Order().ElementAtOrDefault(_shown.Count / 2);

    /// <summary>That of the coefficient whose intervals miss most often.</summary>
    public double WorstCovered => ListCoefficients().Select(own => MeasureShare(own, one => one.Covers)).Append(1).Min();

    /// <summary>In standard errors.</summary>
    public double WorstBias => ListCoefficients().Select(MeasureBias).DefaultIfEmpty().Max();

    public override string ToString()
    {
        var otherwise = MeasureShare(all.Where(one => !one.IsPromised), one => one.IsShown);
        var text = $"shown {Shown:0.000} ({ShownIfPromised:0.00} if promised, else {otherwise:0.00}), "
            + $"coverage {Covered:0.000}, width {Width:0.00}";
        if (ListCoefficients() is not [_, ..] coefficients)
            return text;
        var least = coefficients.MinBy(own => MeasureShare(own, one => one.Covers))!;
        return $"{text}, worst coverage {WorstCovered:0.00} ({least[0].Truth.Name}), "
            + $"worst bias {WorstBias:0.00} ({coefficients.MaxBy(MeasureBias)![0].Truth.Name})";
    }

    private static double MeasureShare(IEnumerable<DrawnCoefficient> some, Func<DrawnCoefficient, bool> holds) =>
        some.Select(one => holds(one) ? 1.0 : 0).DefaultIfEmpty(double.NaN).Average();

    private static double MeasureBias(List<DrawnCoefficient> own) =>
        Math.Abs(own.Average(one => one.Term.Estimate!.Value - one.Truth.Estimate))
        / own.Average(one => one.Term.StandardError!.Value);

    // Those that at least a quarter of the data sets show.
    private List<List<DrawnCoefficient>> ListCoefficients() =>
    [
        .. all.GroupBy(one => (one.Formula, one.Truth.Name))
            .Where(own => MeasureShare(own, one => one.IsShown) >= 0.25)
            .Select(own => own.Where(one => one.IsShown).ToList()),
    ];
}
