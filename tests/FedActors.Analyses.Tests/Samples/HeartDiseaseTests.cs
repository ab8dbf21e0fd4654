using FedActors.Learning.FedAvg;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;
using MathNet.Numerics.Random;
using MathNet.Numerics.Statistics;

namespace FedActors.Analyses.Tests.Samples;

/// <summary>The four heart disease hospitals against reference numbers made elsewhere from the same rules.</summary>
[Parallelizable(ParallelScope.Self)]
[Category(Needs.SharedData)]
public class HeartDiseaseTests
{
    private static FederatedData? _patients;

    [Test]
    public void The_published_split_is_taken_row_by_row()
    {
        var data = Load();
        var reference = SharedFolder.Reference("heart_flamby_split.csv");
        foreach (var hospital in data.Hospitals)
        {
            int Count(string set, string label) =>
                reference.Count(row => row[0] == hospital.Hospital.ToString() && row[2] == set && row[3] == label);
            Assert.That((hospital.Train.Rows - hospital.Train.Positives, hospital.Train.Positives),
                Is.EqualTo((Count("train", "0"), Count("train", "1"))));
            Assert.That((hospital.Test.Rows - hospital.Test.Positives, hospital.Test.Positives),
                Is.EqualTo((Count("test", "0"), Count("test", "1"))));
        }
        Assert.That(data.Hospitals.Select(h => h.Train.Rows + h.Test.Rows), Is.EqualTo(new[] { 303, 261, 46, 130 }));
    }

    [Test]
    public void The_pooled_model_has_the_reference_weights_and_federated_newton_is_that_model()
    {
        var data = Load();
        var reference = SharedFolder.Reference("heart_lr_pooled_weights.csv");
        var pooled = BareFederation.Compare(data).PooledParameters;
        Assert.That(pooled, Is.EqualTo(reference.Select(row => SharedFolder.Number(row[1]))).Within(1e-8));
        Assert.That(BareFederation.FitExactly(data), Is.EqualTo(pooled).Within(1e-8));
    }

    [Test]
    public void Federated_averaging_follows_the_reference_trace()
    {
        var rounds = BareFederation.Rounds(Load(), BareFederation.FedAvg(10)).ToArray();
        foreach (var row in SharedFolder.Reference("heart_fedavg_trace.csv"))
            Assert.That(rounds[int.Parse(row[0]) - 1], Is.EqualTo(row.Skip(1).Select(SharedFolder.Number)).Within(1e-9),
                $"round {row[0]}");
    }

    [Test]
    public void Every_figure_is_the_reference_figure()
    {
        var data = Load();
        var baselines = BareFederation.Compare(data);
        var models = new Dictionary<string, double[]>
        {
            ["LR pooled"] = [.. baselines.PooledParameters],
            ["LR alone cleveland"] = BareFederation.FitAlone("cleveland", data),
            ["LR FedAvg R10E5"] = BareFederation.Rounds(data, BareFederation.FedAvg(10)).Last(),
        };
        var rows = SharedFolder.Reference("heart_metrics.csv");
        Assert.That(rows, Has.Count.EqualTo(15));
        foreach (var row in rows)
        {
            var patients = row[1] == "POOLED"
                ? data.Test
                : data.Hospitals.Single(h => h.Hospital.ToString() == row[1]).Test;
            var actual = BareFederation.Judge(models[row[0]], patients);
            Assert.That(new[] { actual.Auroc, actual.Accuracy, actual.LogLoss, actual.N },
                Is.EqualTo(row.Skip(2).Select(SharedFolder.Number)).Within(1e-9), $"{row[0]} on {row[1]}");
        }
    }

    [Test]
    public void Hospitals_alone_and_more_rounds_give_the_reference_summary()
    {
        var figures = BareFederation.Figures(Load());
        // All Swiss patients are ill. The reference gives them a constant model, which is in its ensemble too.
        Assert.That(figures["LR alone switzerland"].Auroc, Is.Null);
        figures.Remove("LR alone switzerland");
        figures.Remove("LR ensemble-of-alone");
        var rows = SharedFolder.Reference("summary_heart.csv")
            .Where(row => row[0] == "heartFLamby" && row[2] == "POOLED" && figures.ContainsKey(row[1])).ToArray();
        Assert.That(rows, Has.Length.EqualTo(7));
        Assert.Multiple(() =>
        {
            foreach (var row in rows)
                Assert.That(new[] { figures[row[1]].Auroc, figures[row[1]].Accuracy, figures[row[1]].LogLoss },
                    Is.EqualTo(SharedFolder.Numbers(row[3], row[5], row[7])).Within(5.1e-6), row[1]);
        });
    }

    [Test]
    public void The_pooled_accuracy_is_the_one_that_FLamby_publishes()
    {
        var data = Load();
        var published = SharedFolder.Reference("flamby_published_heart.csv")
            .Single(row => row[0] == "Pooled Training")[1].Split('±');
        Assert.That(BareFederation.Compare(data).Pooled.GetValue(Metric.Accuracy),
            Is.EqualTo(SharedFolder.Number(published[0])).Within(SharedFolder.Number(published[1])));
        Assert.That(
            BareFederation.Judge(BareFederation.Rounds(data, BareFederation.FedAvg(200)).Last(), data.Test).Accuracy,
            Is.GreaterThanOrEqualTo(SharedFolder.Number(published[0]) - SharedFolder.Number(published[1])));
    }

    /// <summary>
    /// Uses the published recipe: batches of 4, 100 batches a round, 15 rounds and no penalty. The learning rates come
    /// from heart_seed42.csv to heart_seed46.csv in FLamby's repository.
    /// </summary>
    [TestCase("FedAvg100", Algorithm.FedAvg, 0.001, 1)]
    [TestCase("FedProx100", Algorithm.FedProx, 0.001, 1)]
    [TestCase("FedAdam100", Algorithm.FedAdam, 0.01, 0.01)]
    [TestCase("FedYogi100", Algorithm.FedYogi, 0.003162, 0.01)]
    [TestCase("FedAdagrad100", Algorithm.FedAdagrad, 0.003162, 0.316228)]
    [Category("ManyRuns")]
    public void A_strategy_under_the_published_recipe_has_the_published_accuracies_within_their_spread(
        string row, Algorithm algorithm, double rate, double serverRate)
    {
        var own = new FurtherKeys(serverRate, Momentum: 0, Beta1: 0.9, Beta2: 0.999, Tau: 1e-8, ProximalMu: 0.01);
        var settings = SameSteps.Take(rounds: 15, localSteps: 100, rate, batchSize: 4, l2: 0).AsLocal(algorithm, own);
        // The published FedAdagrad has momentum; a job's has none, as in the paper.
        var withMomentum = new FederatedAdaptive(SecondMoment.Adagrad, serverRate, beta1: 0.9, beta2: 0, tau: 1e-8);
        HoldsWithin(row, settings, LoadStandardised(), algorithm == Algorithm.FedAdagrad ? _ => withMomentum : null);
    }

    /// <summary>Uses the published recipe: Adam at a rate of 0.001, for 50 epochs in batches of 4.</summary>
    [TestCase("Local 0")]
    [TestCase("Local 1")]
    [TestCase("Local 2")]
    [TestCase("Local 3")]
    [TestCase("Pooled Training")]
    [Category("ManyRuns")]
    public void One_table_under_the_published_recipe_has_the_published_accuracies_within_their_spread(string row)
    {
        var data = LoadStandardised();
        var pooled = AllTrain(Load());
        var table = row == "Pooled Training"
            ? data.Hospitals[0] with { Train = Standardised(pooled, by: pooled) }
            : data.Hospitals[row[^1] - '0'];
        // FedAdam equals Adam if each round is one gradient step of one hospital, and the server's rate includes the
        // bias correction. See Kingma and Ba, ICLR 2015, the end of section 2.
        var settings = SameSteps.Take(rounds: 50 * ((table.Train.Rows + 3) / 4), localSteps: 1, 1, batchSize: 4, l2: 0);
        HoldsWithin(row, settings, data with { Hospitals = [table] }, step => new FederatedAdaptive(
            SecondMoment.Adam, 0.001 * Math.Sqrt(1 - Math.Pow(0.999, step)) / (1 - Math.Pow(0.9, step)),
            beta1: 0.9, beta2: 0.999, tau: 1e-8));
    }

    /// <summary>
    /// Uses the published recipe (cyclic.py and utils.py in FLamby's repository). Each hospital trains a copy of the
    /// initial model for 100 steps a turn at a rate of 0.01. The first hospital's copy is evaluated. That hospital gets
    /// 4 of the 15 turns, or 3 if the last shuffle puts it at the end.
    /// </summary>
    [TestCase(3)]
    [TestCase(4)]
    public void Hospitals_in_turn_under_the_published_recipe_have_the_published_accuracies_within_their_spread(
        int turns)
    {
        var data = LoadStandardised();
        var settings = SameSteps.Take(rounds: turns, localSteps: 100, 0.01, batchSize: 4, l2: 0);
        HoldsWithin("Cyclic100", settings, data with { Hospitals = [data.Hospitals[0]] });
    }

    // Averages over the five published initial models, with ten batch orders each. Checks the mean on all test patients
    // and on each hospital's own. A difference of one patient is always allowed.
    private static void HoldsWithin(
        string row, FedAvgSettings settings, FederatedData data, Func<int, IServerOptimizer>? server = null)
    {
        double[][] models = [.. Enumerable.Range(1, 50).Select(seed =>
            BareFederation.Rounds(data, settings, seed: seed, start: FirstModel(42 + seed % 5), server: server)
                .Last())];
        PatientTable[] tests = [data.Test, .. LoadStandardised().Hospitals.Select(hospital => hospital.Test)];
        var published = SharedFolder.Reference("flamby_published_heart.csv").Single(one => one[0] == row);
        Assert.Multiple(() =>
        {
            foreach (var (test, figure) in tests.Zip(published.Skip(1).Select(text => text.Split('±'))))
            {
                var (expected, spread) = (SharedFolder.Number(figure[0]), SharedFolder.Number(figure[1]));
                Assert.That(models.Average(model => BareFederation.Judge(model, test).Accuracy),
                    Is.EqualTo(expected).Within(Math.Max(spread, 1.0 / test.Rows)), $"{test.Rows} patients");
            }
        });
    }

    // What torch.manual_seed(seed) and nn.Linear(13, 1) give: uniform in ±1/sqrt(13), from each draw's low 24 bits.
    private static double[] FirstModel(int seed)
    {
        var twister = new MersenneTwister(seed);
        return [.. new double[14].Select(_ => (2 * (twister.NextDouble() * 256 % 1) - 1) / Math.Sqrt(13))];
    }

    // Standardises each hospital's features by the mean and deviation of its own training patients. The common test set
    // uses those of all training patients.
    private static FederatedData LoadStandardised()
    {
        var data = Load();
        return new FederatedData(
            [.. data.Hospitals.Select(one => one with
            {
                Train = Standardised(one.Train, by: one.Train),
                Test = Standardised(one.Test, by: one.Train),
            })],
            Standardised(data.Test, by: AllTrain(data)));
    }

    private static PatientTable AllTrain(FederatedData data) =>
        PatientTable.Concat([.. data.Hospitals.Select(hospital => hospital.Train)]);

    private static PatientTable Standardised(PatientTable patients, PatientTable by)
    {
        var values = patients.Values.ToArray();
        for (var k = 0; k < by.Features; k++)
        {
            double[] column = [.. Enumerable.Range(0, by.Rows).Select(row => by.Row(row)[k])];
            var (mean, deviation) = column.MeanStandardDeviation();
            for (var at = k; at < values.Length; at += by.Features)
                values[at] = (values[at] - mean) / (deviation + 1e-9);
        }
        return new PatientTable(patients.FeatureNames, values, patients.Outcomes);
    }

    private static FederatedData Load() => _patients ??= SampleData.HeartDisease();
}
