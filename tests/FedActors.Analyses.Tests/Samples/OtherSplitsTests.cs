using FedActors.Learning.Trainers;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Analyses.Tests.Samples;

/// <summary>
/// Splits the samples' patients among hospitals in other ways, using lists that the queries join. The results are
/// compared with independent reference numbers.
/// </summary>
[Parallelizable(ParallelScope.Self)]
[Category(Needs.SharedData)]
public class OtherSplitsTests
{
    private static readonly string[] HeartHospitals = ["cleveland", "hungarian", "switzerland", "va"];

    private sealed record Patient(int Hospital, int Line);

    // Every fifth biopsy belongs to the same hospital.
    private const string BiopsiesInTurn = """
        SELECT * EXCLUDE (line, diagnosis), diagnosis = 'malignant' AS malignant, 'h' || (line - 1) % 5 AS hospital,
          line IN (FROM 'held-out.csv') AS held_out
        FROM (SELECT row_number() OVER () AS line, * FROM 'biopsies.csv')
        """;

    private static readonly Patient[] Biopsies = [.. Enumerable.Range(0, 569).Select(i => new Patient(i % 5, i + 1))];

    [Test]
    public void Every_third_biopsy_kept_back_gives_the_reference_figures()
    {
        var place = new int[5];
        var data = LoadBiopsies([.. Biopsies.Select(patient => place[patient.Hospital]++ % 3 == 2)]);
        var baselines = BareFederation.Compare(data);
        var rows = SharedFolder.Reference("wdbc_metrics.csv");
        Assert.That(rows, Has.Count.EqualTo(18));
        Assert.Multiple(() =>
        {
            foreach (var row in rows)
            {
                double[] model = row[0] == "LR pooled"
                    ? [.. baselines.PooledParameters]
                    : BareFederation.FitAlone(row[0]["LR alone ".Length..], data);
                var patients = row[1] == "POOLED"
                    ? data.Test
                    : data.Hospitals.Single(one => one.Hospital.ToString() == row[1]).Test;
                var actual = BareFederation.Judge(model, patients);
                Assert.That(new[] { actual.Auroc, actual.Accuracy, actual.LogLoss, actual.N },
                    Is.EqualTo(row.Skip(2).Select(SharedFolder.Number)).Within(1e-9), $"{row[0]} on {row[1]}");
            }
        });
    }

    [Test]
    public void Biopsies_split_in_ten_ways_give_the_reference_means_and_spreads() => AssertSummary(
        "summary_wdbc.csv", "wdbc5", seed => LoadBiopsies(Drawn(Biopsies, seed)));

    [Test]
    [Category("ManyRuns")]
    public void Heart_patients_split_in_ten_ways_give_the_reference_means_and_spreads()
    {
        Patient[] patients = [.. SharedFolder.Reference("heart_flamby_split.csv")
            .Select(row => new Patient(Array.IndexOf(HeartHospitals, row[0]), int.Parse(row[1])))];
        AssertSummary("summary_heart.csv", "heart10", seed =>
        {
            var isTest = Drawn(patients, seed);
            return With(folder =>
            {
                File.WriteAllLines(Path.Combine(folder, SampleData.HeartSplit), patients
                    .Select((patient, i) =>
                        $"{HeartHospitals[patient.Hospital]},{patient.Line},{(isTest[i] ? "test" : "train")}")
                    .Prepend("center,line0,set"));
                return SampleData.HeartDisease(folder: folder);
            });
        });
    }

    [Test, Category("Slow")]
    [Category("ManyRuns")]
    public void Stroke_patients_split_in_ten_ways_give_the_reference_means_and_spreads()
    {
        string[][] countries =
        [
            ["UK"], ["ITAL"], ["SWIT"], ["POLA", "CZEC", "HUNG", "SLOK", "SLOV", "AUST", "ROMA"],
            ["SWED", "NORW", "DENM", "FINL"],
        ];
        Patient[] patients = [.. File.ReadLines(Path.Combine(SharedFolder.Path("data/ist"), "ist_compact.csv"))
            .Select((line, at) => new Patient(Array.FindIndex(countries, of => of.Contains(line.Split(',')[1])), at))
            .Where(patient => patient.Hospital >= 0)];
        AssertSummary("summary_ist5k_d14.csv", "ist5k-d14", seed => With(folder =>
        {
            SampleData.WriteHeldOut(folder,
                LinesOf(patients, Drawn(patients, seed, own => own - 1000, isTestFirst: false)));
            return SampleData.StrokeNetworks(
                change: query =>
                    SampleData.WithHeldOut(query.Replace("central-europe", "centraleurope")), folder: folder);
        }));
    }

    private static void AssertSummary(string file, string split, Func<int, FederatedData> load)
    {
        var seeds = Enumerable.Range(1, 10).Select(seed => BareFederation.Figures(load(seed))).ToArray();
        var rows = SharedFolder.Reference(file)
            .Where(row => row[0] == split && row[2] == "POOLED" && seeds[0].ContainsKey(row[1])).ToArray();
        Assert.That(rows.Select(row => row[1]), Is.EquivalentTo(seeds[0].Keys).IgnoreCase);
        Assert.Multiple(() =>
        {
            foreach (var row in rows)
            {
                Check(row, 3, metrics => metrics.Auroc);
                Check(row, 5, metrics => metrics.Accuracy);
                Check(row, 7, metrics => metrics.LogLoss);
            }
        });

        void Check(string[] row, int column, Func<Metrics, double?> figure)
        {
            double[] all = [.. seeds.Select(one => figure(one[row[1]])!.Value)];
            var mean = all.Average();
            var spread = Math.Sqrt(all.Sum(x => (x - mean) * (x - mean)) / (all.Length - 1));
            Assert.That(new[] { mean, spread },
                Is.EqualTo(SharedFolder.Numbers(row[column], row[column + 1])).Within(5.1e-6), row[1]);
        }
    }

    private static bool[] Drawn(Patient[] patients, int seed) =>
        Drawn(patients, seed, own => (int)Math.Round(own / 3.0), isTestFirst: true);

    // Each hospital shuffles its own patients. The first or the last of them form its test set.
    private static bool[] Drawn(Patient[] patients, int seed, Func<int, int> tests, bool isTestFirst)
    {
        var isTest = new bool[patients.Length];
        foreach (var hospital in patients.Select((patient, at) => (patient.Hospital, at)).GroupBy(one => one.Hospital))
        {
            int[] own = [.. hospital.Select(one => one.at)];
            var order = new SplitMix64((ulong)(10 * seed + hospital.Key)).Permutation(own.Length);
            var count = tests(own.Length);
            foreach (var place in isTestFirst ? order.Take(count) : order.TakeLast(count))
                isTest[own[place]] = true;
        }
        return isTest;
    }

    private static FederatedData LoadBiopsies(bool[] isTest) => With(folder =>
    {
        SampleData.WriteHeldOut(folder, LinesOf(Biopsies, isTest));
        return SampleData.BreastTumours(BiopsiesInTurn, folder);
    });

    private static IEnumerable<int> LinesOf(Patient[] patients, bool[] isTest) =>
        patients.Where((_, i) => isTest[i]).Select(patient => patient.Line);

    private static FederatedData With(Func<string, FederatedData> load)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;
        try
        {
            return load(folder);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
