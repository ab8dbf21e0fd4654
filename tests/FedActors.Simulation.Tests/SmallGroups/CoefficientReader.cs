using System.Globalization;
using System.Numerics;
using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Statistics.Regression;

namespace FedActors.Simulation.Tests.SmallGroups;

/// <summary>Inverts the figures of a model. In a saturated model, a coefficient is a sum of the logarithms of some
/// cells, and its variance is the sum of their reciprocals. Six digits of both leave only one choice of whole numbers.
/// So the reader tries the true cells of every table, where a stranger would try all numbers.</summary>
internal sealed partial class CoefficientReader(AttackedResult attacked, KnownCounts known)
{
    private JobResult Result => attacked.Result;

    public void Read()
    {
        ReadPairs();
        ReadMoments();
        if (attacked.Job.Outcome is not { } outcome || Result.Terms.IsEmpty)
            return;
        var own = HospitalEstimateRow.Table.Read(Result).Select(row =>
            new JobResult.Term($"{row.Term} at {row.Hospital}", row.Estimate, row.StandardError, null, null, null));
        var terms = Result.Terms.Concat(Result.Effects ?? []).Concat(own).ToList();
        var variances = Result.Covariance?.Select((row, k) => row[k]).ToList() ?? [];
        var spelt = Number().Matches($"{Result.Score?.Prediction} {Result.Predictor?.Link}")
            .Select(number => double.Parse(number.Value, CultureInfo.InvariantCulture)).ToList();
        var fits = new List<Fit>();
        foreach (var table in ListTables(outcome))
        {
            var cells = table.Added.Concat(table.Subtracted).ToList();
            var size = Math.Abs(table.Added.Sum(Log) - table.Subtracted.Sum(Log));
            var variance = (table.IsRisk ? table.Events : cells).Sum(cell => 1.0 / PlantedTable.Count(cell));
            if (!double.IsFinite(size + variance) || size < 1e-6)
                continue;
            foreach (var term in terms.Where(term => Is(term, size, variance)))
                fits.Add(new Fit(Inversion.Coefficient, term.Name, variance, cells));
            if (!table.IsRisk && cells.Count > 2 && variances.Exists(one => KnownCounts.Matches(one, variance)))
                fits.Add(new Fit(Inversion.Covariance, "a variance", variance, cells));
            // Without its variance, a coefficient says nothing of two equal cells that cancel.
            var cancels = table.Added.Select(Log).Intersect(table.Subtracted.Select(Log)).Any();
            if (!table.IsRisk && !cancels && cells.Count > 2 && spelt.Exists(one => KnownCounts.Matches(one, size)))
                fits.Add(new Fit(Inversion.Text, "the text of the predictor", size, cells));
        }
        foreach (var alike in fits.GroupBy(fit => (fit.Way, fit.Figure, (float)fit.Value)))
            Learn([.. alike]);
    }

    // Other patients can have the same counts by chance. A figure that fits them too tells only the counts.
    private void Learn(List<Fit> alike)
    {
        var (way, figure, _, cells) = alike[0];
        if (alike.TrueForAll(other => other.Cells.ToHashSet().SetEquals(cells)))
        {
            known.Add(way, figure, cells);
            return;
        }
        var counts = alike.Select(fit => fit.Cells.Select(PlantedTable.Count));
        foreach (var count in counts.Aggregate((shared, own) => shared.Intersect(own)))
            known.AddNumber(way, figure, count);
    }

    private static double Log(BigInteger cell) => Math.Log(PlantedTable.Count(cell));

    private static bool Is(JobResult.Term term, double size, double variance) =>
        KnownCounts.Matches(Math.Abs(term.Estimate ?? 0), size)
        && KnownCounts.Matches(term.StandardError, Math.Sqrt(variance));

    private static IEnumerable<Comparison> ListPairs(List<NamedSet> groups) =>
        from first in groups.Index()
        from second in groups.Skip(first.Index + 1)
        where (first.Item.Patients & second.Patients).IsZero
        select new Comparison([first.Item.Patients], [second.Patients]);

    // Odds and risks: of one group, of two groups, and of an interaction. Each also within a group of another column.
    private IEnumerable<Comparison> ListTables(string outcome)
    {
        var columns = attacked.Job.ListFactors().Except([outcome]).Select(attacked.ListGroups).ToList();
        var strata = columns.SelectMany(groups => groups).Select(group => new Comparison([group.Patients], []))
            .Append(new Comparison([attacked.Used], [])).ToList();
        var pairs = columns.SelectMany(ListPairs).ToList();
        var ofGroups = strata.Concat(pairs).SelectMany(_ => strata.Concat(pairs), (one, other) => one.Cross(other))
            .Where(one => !one.Added.Contains(0) && !one.Subtracted.Contains(0));
        var ofOutcome = ListPairs(attacked.ListGroups(outcome))
            .Append(new Comparison([attacked.Events], [attacked.Used]) { IsRisk = true }).ToList();
        return ofGroups.SelectMany(_ => ofOutcome, (groups, classes) => groups.Cross(classes) with
        {
            IsRisk = classes.IsRisk,
            Events = [.. groups.Added.Concat(groups.Subtracted).Select(own => own & attacked.Events)],
        });
    }

    // The inverse of a linear model's covariance holds the patients with two conditions. A contrast gives a covariance.
    private void ReadPairs()
    {
        var places = Result.Terms.Select(term => term.Name).ToList();
        int first = places.IndexOf("diabetes"), second = places.IndexOf("hypertension");
        if (first < 0 || second < 0)
            return;
        if (Result.Covariance is { } covariance)
            ReadInverse(Inversion.Covariance, covariance[first][first], covariance[second][second],
                covariance[first][second]);
        var both = Result.Effects?.FirstOrDefault(effect => effect.Name == "both");
        double own = Square(Result.Terms[first]), other = Square(Result.Terms[second]);
        ReadInverse(Inversion.Contrast, own, other, (Square(both) - own - other) / 2);

        static double Square(JobResult.Term? term) => Math.Pow(term?.StandardError ?? double.NaN, 2);
    }

    // A number with the values 0, 1 and 2 has (sum of squares - sum) / 2 patients with a 2.
    private void ReadMoments()
    {
        if (Result.Terms is not [{ Estimate: { } start, StandardError: { } error }, { Estimate: { } slope } second])
            return;
        double all = PlantedTable.Count(attacked.Used), sum, squares;
        if (Result.Formula == "ecog ~ arm")
        {
            double first = PlantedTable.Count(attacked.Select("arm", "A")), other = all - first;
            sum = first * start + other * (start + slope);
            squares = error * error * first * (all - 2) + first * start * start + other * Math.Pow(start + slope, 2);
        }
        else if (second.Name == "ecog" && Result.Covariance is { } covariance)
        {
            sum = -all * covariance[0][1] / covariance[1][1];
            squares = all * covariance[0][0] / covariance[1][1];
        }
        else
        {
            return;
        }
        var highest = attacked.Select("ecog", "2");
        if (KnownCounts.Matches((squares - sum) / 2, PlantedTable.Count(highest)))
            known.Add(Inversion.Moments, "the mean and the variance of ecog", highest);
    }

    // As contrast.py of the review of 2.0, which takes the size of each condition from another table.
    private void ReadInverse(Inversion way, double own, double other, double shared)
    {
        BigInteger diabetes = attacked.Select("diabetes", "1"), hypertension = attacked.Select("hypertension", "1");
        double first = PlantedTable.Count(diabetes), second = PlantedTable.Count(hypertension);
        var hasIntercept = Result.Terms[0].Name == "(Intercept)";
        var share = hasIntercept ? 1.0 / PlantedTable.Count(attacked.Used) : 0;
        var spread = Math.Sqrt(first * (1 - share * first) * second * (1 - share * second));
        var pair = share * first * second - spread * shared / Math.Sqrt(own * other);
        if (KnownCounts.Matches(pair, PlantedTable.Count(diabetes & hypertension)))
            known.Add(way, "the covariance of diabetes and hypertension", diabetes & hypertension);
    }

    [GeneratedRegex(@"\d+\.\d{6,}")]
    private static partial Regex Number();

    /// <summary>Cells that give the value of a figure.</summary>
    private sealed record Fit(Inversion Way, string Figure, double Value, List<BigInteger> Cells);

    /// <summary>A sum and difference of the logarithms of cells.</summary>
    private sealed record Comparison(List<BigInteger> Added, List<BigInteger> Subtracted)
    {
        /// <summary>Whether it compares risks, as a Poisson regression does. Its variance then has only the
        /// <see cref="Events"/>.</summary>
        public bool IsRisk { get; init; }

        public List<BigInteger> Events { get; init; } = [];

        public Comparison Cross(Comparison other) => new(
            [.. Intersect(Added, other.Added), .. Intersect(Subtracted, other.Subtracted)],
            [.. Intersect(Added, other.Subtracted), .. Intersect(Subtracted, other.Added)]);

        private static IEnumerable<BigInteger> Intersect(List<BigInteger> first, List<BigInteger> second) =>
            first.SelectMany(_ => second, (one, other) => one & other);
    }
}
