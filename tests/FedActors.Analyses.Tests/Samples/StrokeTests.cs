using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Analyses.Tests.Samples;

/// <summary>The International Stroke Trial against reference numbers made elsewhere from the same rules.</summary>
[Parallelizable(ParallelScope.Self)]
[Category(Needs.SharedData)]
public class StrokeTests
{
    private static FederatedData? _patients;
    private static PatientTable? _others;

    private static readonly Dictionary<string, string> Networks = new()
    {
        ["UK"] = "uk",
        ["Italy"] = "italy",
        ["Switzerland"] = "switzerland",
        ["CentralEurope"] = "central-europe",
        ["Nordic"] = "nordic",
    };

    [Test]
    public void Networks_hold_the_very_rows_of_the_reference()
    {
        // The number of the row in the file, from 0, is the only input.
        var data = SampleData.StrokeNetworks(
            change: query => query.Replace("SELECT\n  hospital,", "SELECT\n  line, hospital,"),
            inputs: [PlainInput.Number("line", centre: 1)]);
        foreach (var row in SharedFolder.Reference("ist5k_d14_check.csv"))
        {
            var hospital = Of(data, row[0]);
            var rows = hospital.Train.Values.ToArray();
            Assert.That(
                new[] { rows.Length, rows.Sum(), rows[0], rows[^1], hospital.Train.Positives, hospital.Test.Rows,
                    hospital.Test.Positives },
                Is.EqualTo(row.Skip(1).Select(SharedFolder.Number)), row[0]);
        }
        Assert.That(Others().Rows, Is.EqualTo(5111));
    }

    [Test]
    public void The_pooled_model_has_the_reference_weights_and_federated_newton_is_that_model()
    {
        var data = Load();
        var reference = SharedFolder.Reference("ist5k_d14_weights.csv");
        var pooled = BareFederation.Compare(data).PooledParameters;
        Assert.That(pooled, Is.EqualTo(reference.Select(row => SharedFolder.Number(row[1]))).Within(1e-8));
        Assert.That(BareFederation.FitExactly(data), Is.EqualTo(pooled).Within(1e-8));
    }

    [Test]
    public void Federated_averaging_follows_the_reference_trace()
    {
        var rounds = BareFederation.Rounds(Load(), BareFederation.FedAvg(200)).ToArray();
        foreach (var row in SharedFolder.Reference("ist5k_d14_fedavg_trace.csv"))
            Assert.That(rounds[int.Parse(row[0]) - 1], Is.EqualTo(row.Skip(1).Select(SharedFolder.Number)).Within(1e-9),
                $"round {row[0]}");
    }

    [Test]
    public void Every_figure_of_logistic_models_is_the_reference_figure()
    {
        var (data, others) = (Load(), Others());
        var baselines = BareFederation.Compare(data);
        var models = new Dictionary<string, double[]>
        {
            ["LR pooled (= federated IRLS)"] = [.. baselines.PooledParameters],
            ["LR FedAvg R200E5"] = BareFederation.Rounds(data, BareFederation.FedAvg(200)).Last(),
            ["LR FedSGD R1000E1"] = BareFederation.Rounds(data, BareFederation.FedAvg(1000, localSteps: 1)).Last(),
        };
        foreach (var (reference, name) in Networks)
            models[$"LR alone {reference}"] = BareFederation.FitAlone(name, data);
        var checkedRows = 0;
        foreach (var row in SharedFolder.Reference("ist5k_d14_metrics.csv").Where(row => models.ContainsKey(row[0])))
        {
            var patients =
                row[1] switch { "POOLED" => data.Test, "EXTERNAL" => others, _ => Of(data, row[1]).Test };
            AssertFigures(BareFederation.Judge(models[row[0]], patients), row);
            checkedRows++;
        }
        Assert.That(checkedRows, Is.EqualTo(8 * 7));
    }

    [Test]
    public void The_mean_of_local_probabilities_is_the_reference_ensemble()
    {
        var data = Load();
        var ensemble = BareFederation.Compare(data).Ensemble;
        var row = SharedFolder.Reference("summary_ist5k_d14.csv")
            .Single(row => row[0] == "ist5k-d14-golden" && row[1] == "LR ensemble-of-alone" && row[2] == "POOLED");
        Assert.That(Math.Round(ensemble.GetValue(Metric.Auroc), 5), Is.EqualTo(SharedFolder.Number(row[3])));
    }

    [Test, Category("ManyRuns")]
    public void Forty_nine_hospitals_over_five_seeds_give_the_reference_means()
    {
        var seeds = Enumerable.Range(1, 5).Select(seed =>
        {
            var data = SampleData.StrokeHospitals(seed);
            var others = SampleData.OfNoHospital(SampleData.StrokeHospitals(seed, hasOthers: true));
            Assert.That((data.Hospitals.Length, others.Rows), Is.EqualTo((49, 11257)));
            var baselines = BareFederation.Compare(data);
            var fedAvg = BareFederation.Rounds(data, BareFederation.FedAvg(200)).Last();
            var fedSgd = BareFederation.Rounds(data, BareFederation.FedAvg(1000, localSteps: 1)).Last();
            double[] pooled = [.. baselines.PooledParameters];
            return new Dictionary<(string, string), double[]>
            {
                [("LR pooled", "POOLED")] = Figures(baselines.Pooled),
                [("LR pooled", "EXTERNAL(417 small hospitals)")] =
                Figures(BareFederation.Judge(pooled, others)),
                [("LR FedAvg R200E5", "POOLED")] = Figures(BareFederation.Judge(fedAvg, data.Test)),
                [("LR FedAvg R200E5", "EXTERNAL(417 small hospitals)")] =
                Figures(BareFederation.Judge(fedAvg, others)),
                [("LR FedSGD R1000E1", "POOLED")] = Figures(BareFederation.Judge(fedSgd, data.Test)),
                [("LR FedSGD R1000E1", "EXTERNAL(417 small hospitals)")] =
                Figures(BareFederation.Judge(fedSgd, others)),
                [("LR alone (mean over 49)", "POOLED")] = Mean(baselines.Alone.ByHospital.Select(Figures)),
                [("LR alone (mean over 49)", "EXTERNAL(417 small hospitals)")] = Mean(data.Hospitals.Select(one =>
                    Figures(BareFederation.Judge(BareFederation.FitAlone($"{one.Hospital}", data), others)))),
                [("ensemble", "POOLED")] = Figures(baselines.Ensemble),
            };
        }).ToArray();
        var rows = SharedFolder.Reference("summary_ist49_d14.csv").Where(row => seeds[0].ContainsKey((row[1], row[2])))
            .ToArray();
        Assert.That(rows, Has.Length.EqualTo(9));
        Assert.Multiple(() =>
        {
            foreach (var row in rows)
            {
                var mean = Mean(seeds.Select(seed => seed[(row[1], row[2])]));
                Assert.That(mean, Is.EqualTo(SharedFolder.Numbers(row[3], row[5], row[7])).Within(5.1e-6),
                    $"{row[1]}, {row[2]}");
            }
        });
    }

    [Test]
    public void Six_months_deaths_count_only_patients_whose_outcome_is_known()
    {
        var networks = SampleData.StrokeNetworks(SampleData.DeadAtSixMonths, WithOthers);
        var hospitals = SampleData.StrokeHospitals(1, SampleData.DeadAtSixMonths, hasOthers: true);
        long Rows(FederatedData data) => data.Hospitals.Sum(h => h.Train.Rows) + data.Test.Rows;
        Assert.That((Rows(networks), Rows(hospitals)), Is.EqualTo((19285L, 19285L)));
        Assert.That(networks.Hospitals.Select(h => h.Train.Rows), Is.All.EqualTo(1000));
        Assert.That(networks.Hospitals.Sum(h => h.Train.Positives) + networks.Test.Positives, Is.EqualTo(4241));
    }

    [Test]
    public void Hospitals_are_named_and_sorted_by_their_number()
    {
        var names = SampleData.StrokeHospitals(1).Hospitals.Select(h => h.Hospital.ToString()).ToArray();
        Assert.That(names, Is.Ordered.Ascending.And.All.Matches("^h[0-9]{3}$"));
        Assert.That(names[..4], Is.EqualTo(new[] { "h001", "h002", "h003", "h004" }));
    }

    private static FederatedData Load() => _patients ??= SampleData.StrokeNetworks();

    // Patients of other countries.
    private static PatientTable Others() =>
        _others ??= SampleData.OfNoHospital(SampleData.StrokeNetworks(change: WithOthers));

    private static string WithOthers(string query) => query.Replace("JOIN networks", "LEFT JOIN networks");

    private static HospitalData Of(FederatedData data, string network) =>
        data.Hospitals.Single(hospital => hospital.Hospital.ToString() == Networks[network]);

    private static double[] Figures(Metrics metrics) =>
        [metrics.GetValue(Metric.Auroc), metrics.GetValue(Metric.Accuracy), metrics.GetValue(Metric.LogLoss)];

    private static double[] Mean(IEnumerable<double[]> figures)
    {
        var all = figures.ToArray();
        return [.. Enumerable.Range(0, 3).Select(k => all.Average(one => one[k]))];
    }

    private static void AssertFigures(Metrics actual, string[] row) =>
        Assert.That(new[] { actual.Auroc, actual.Accuracy, actual.LogLoss, actual.N },
            Is.EqualTo(row.Skip(2).Select(SharedFolder.Number)).Within(1e-9), $"{row[0]} on {row[1]}");
}
