using FedActors.Core.Profiles;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Tests.Profiles;

/// <summary>Compares made-up profiles, with the noise that the default budget gives a dozen columns.</summary>
public sealed class ProfileComparisonTests
{
    private const double Deviation = 12.5;

    private static readonly DeclaredColumn[] Columns =
    [
        new("weight", ColumnType.Number) { Minimum = 0, Maximum = 400 },
        new("creatinine", ColumnType.Number) { Minimum = 0, Maximum = 3000 },
        new("glucose", ColumnType.Number),
        new("smoker", ColumnType.Boolean),
        new("stage", ColumnType.Category) { Values = ["I", "II", "III"] },
    ];

    private static readonly ProfileHistogram[] Histograms = [.. Columns.Select(HistogramBins.Choose)];

    private static readonly Dictionary<string, Func<double, double>> Errors = new()
    {
        ["pounds"] = value => 2.2 * value,
        ["mg/dl"] = value => value / 88,
        ["times 18"] = value => 18 * value,
        ["inverted"] = value => 1 - value,
        ["reversed"] = value => 2 - value,
        ["lost"] = _ => double.NaN,
    };

    [TestCase("weight", "pounds", "unit")]
    [TestCase("creatinine", "mg/dl", "unit")]
    [TestCase("glucose", "times 18", "unit")]
    [TestCase("smoker", "inverted", "swapped")]
    [TestCase("stage", "reversed", "swapped")]
    [TestCase("stage", "lost", "empty")]
    [TestCase("glucose", "lost", "empty")]
    public void An_error_is_found_at_its_hospital_and_nowhere_else(string column, string error, string kind)
    {
        foreach (var hospitals in (int[])[3, 5])
        {
            var random = new SplitMix64((ulong)hospitals);
            var clean = Enumerable.Range(1, hospitals - 1).Select(number => Draw($"h{number}", 500, random));

            var findings = ProfileComparison.Compare([Draw("faulty", 500, random, column, Errors[error]), .. clean]);

            Assert.That(findings.Select(finding => $"{finding.Hospital} {finding.Column} {finding.Kind}"),
                Is.EqualTo([$"faulty {column} {kind}"]));
        }
    }

    [TestCase(2, 100)]
    [TestCase(3, 150)]
    [TestCase(8, 80)]
    public void Fewer_than_one_in_twenty_clean_federations_get_a_finding(int hospitals, int patients)
    {
        const int Federations = 200;
        var random = new SplitMix64(1);

        var alarms = Enumerable.Range(0, Federations).Count(_ => ProfileComparison.Compare(
            [.. Enumerable.Range(1, hospitals).Select(size => Draw($"h{size}", size * patients / 2, random))]).Any());

        Assert.That(alarms, Is.LessThan(Federations / 20));
    }

    private static DatasetProfile Draw(
        string hospital, int patients, SplitMix64 random, string faulty = "", Func<double, double>? error = null)
    {
        var margin = DatasetProfile.DeviationsPerMargin * Deviation;
        return new DatasetProfile(hospital, "ward", default, default, AddNoise(patients), margin, margin,
            [.. Histograms.Select(Fill)]);

        ProfileHistogram Fill(ProfileHistogram histogram)
        {
            var counts = new int[histogram.Bins.Length + 1];
            for (var patient = 0; patient < patients; patient++)
            {
                var value = random.NextUniform() < 0.05 ? double.NaN : DrawValue(histogram.Name, random);
                value = histogram.Name == faulty ? error!(value) : value;
                counts[double.IsNaN(value) ? histogram.Bins.Length : FindBin(histogram, value)]++;
            }
            return histogram with { Counts = [.. counts[..^1].Select(AddNoise)], Missing = AddNoise(counts[^1]) };
        }

        long AddNoise(int count) => (long)Math.Round(count + Deviation * DrawNormal(random));
    }

    private static int FindBin(ProfileHistogram histogram, double value) =>
        histogram.Edges.IsEmpty ? (int)value : histogram.Edges.Count(edge => edge <= value);

    private static double DrawValue(string column, SplitMix64 random) => column switch
    {
        "weight" => 78 + 15 * DrawNormal(random),
        "creatinine" => 85 * Math.Exp(0.3 * DrawNormal(random)),
        "glucose" => 6 * Math.Exp(0.3 * DrawNormal(random)),
        "smoker" => random.NextUniform() < 0.3 ? 1 : 0,
        _ => Math.Floor(3 * Math.Pow(random.NextUniform(), 2)),
    };

    private static double DrawNormal(SplitMix64 random) =>
        Math.Sqrt(-2 * Math.Log(1 - random.NextUniform())) * Math.Cos(2 * Math.PI * random.NextUniform());
}
