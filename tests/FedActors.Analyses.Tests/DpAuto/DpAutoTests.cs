using FedActors.Learning.DpAuto;
using FedActors.Learning.Export;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Training;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>dp-auto on made-up patients of five hospitals. A third of them is held out.</summary>
public sealed class DpAutoTests
{
    private const string Useless = "FA-4089";
    private const string NotEvaluated = "FA-4082";
    private const string EndedEarly = "FA-6037";

    // The range of crp is twenty times too wide, and that of weight ten times.
    private const string Job = """
        job {
          name = dp-auto, participation.minimum = 5
          privacy { mode = patient-distributed, epsilon = 3 }
          inputs = [age, crp, sex]
          dictionary {
            age { type = number, minimum = 0, maximum = 100 }
            crp { type = number, minimum = 0, maximum = 200 }
            sex { type = category, values = [F, M] }
            died.type = boolean
            coin.type = boolean
            ward { type = category, values = [intensive, usual, home] }
            weight { type = number, minimum = 0, maximum = 1000 }
            dice { type = number, minimum = 0, maximum = 10 }
            lot { type = category, values = [a, b, c] }
          }
          data.query = "FROM 'patients.csv'"
        }
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-dp-auto-").FullName;

    [OneTimeSetUp]
    public void WritePatients()
    {
        var random = new SplitMix64(1);
        File.WriteAllText(Path.Combine(_folder, "job.conf"), Job);
        File.WriteAllLines(Path.Combine(_folder, "patients.csv"),
        [
            "hospital,held_out,age,crp,sex,died,coin,ward,weight,dice,lot",
            .. Enumerable.Range(0, 6000).Select(Draw),
        ]);

        string Draw(int patient)
        {
            var age = 40 + 50 * random.NextUniform();
            var crp = 10 * random.NextUniform();
            var score = (age - 65) / 20 + (crp - 5) / 2;
            var died = random.NextUniform() < 1 / (1 + Math.Exp(2.5 - score));
            var need = score + random.NextNormal();
            var ward = need switch { > 2 => "intensive", > -1 => "usual", _ => "home" };
            var weight = 70 + 4 * score + 3 * random.NextNormal();
            var luck = random.NextUniform();
            return FormattableString.Invariant($"h{patient % 5},{patient % 3 == 0},{age},{crp},{"FM"[patient % 2]},")
                + FormattableString.Invariant(
                    $"{died},{luck < 0.5},{ward},{weight},{10 * luck},{"abc"[(int)(3 * luck)]}");
        }
    }

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [TestCase("logistic-regression", "died", "auroc", 0.01)]
    [TestCase("softmax", "ward", "log-loss", 0.03)]
    [TestCase("linear-regression", "weight", "rmse", 0.1)]
    [TestCase("mlp", "died", "auroc", 0.015, Category = "Slow")]
    [TestCase("mlp", "ward", "log-loss", 0.04, Category = "Slow")]
    [TestCase("mlp", "weight", "rmse", 0.2, Category = "Slow")]
    public async Task With_only_an_epsilon_each_model_comes_near_the_pooled_one_and_its_test_agrees(
        string kind, string target, string name, double gap)
    {
        var federation = Open(kind, target);
        var metric = Metric.ListFor(federation.PredictPooled().Truth.Kind).Single(metric => metric.Name == name);

        var trained = await federation.TrainAsync(seed: 1);

        var pooled = Evaluator.Score(federation.PredictPooled());
        Assert.That(trained.Metrics.GetValue(metric), Is.EqualTo(pooled.GetValue(metric)).Within(gap));
        Assert.That(trained.Result.Warnings, Is.Empty);
        var noisy = trained.Result.Metrics!;
        var (low, high) = (noisy.AurocInterval ?? noisy.AccuracyInterval ?? noisy.RmseInterval)!.Value;
        Assert.That(trained.Metrics.Auroc ?? trained.Metrics.Accuracy ?? trained.Metrics.Rmse, Is.InRange(low, high));
        Assert.That(trained.Rounds.Sum(round => round.BudgetParts), Is.EqualTo(federation.Run.Budget!.Parts));
    }

    [Test]
    public async Task The_mean_risk_of_a_rare_outcome_is_that_of_the_pooled_model()
    {
        var federation = Open("logistic-regression", "died");

        var trained = await federation.TrainAsync(seed: 2);

        var pooled = federation.PredictPooled().Values.ToArray().Average();
        Assert.That(trained.Tested.Values.ToArray().Average(), Is.EqualTo(pooled).Within(10).Percent);
    }

    // The middle of the declared range lies 30 standard deviations from the mean.
    [Test]
    public async Task The_noisy_mean_stands_for_a_missing_number_and_the_result_says_so()
    {
        const string Query = "SELECT * REPLACE (if(dice < 2, NULL, crp) AS crp) FROM 'patients.csv'";

        var trained = await Open("logistic-regression", "died", 1, $"data.query=\"{Query}\"").TrainAsync(seed: 4);

        Assert.That(TrainedModel.ReadPlan(trained.Result).Design.Features[2].Fill, Is.EqualTo(5).Within(1));
        Assert.That(trained.Metrics.Auroc, Is.GreaterThan(0.78));
        Assert.That(trained.Codes, Is.EqualTo(["FA-4094"]));
    }

    [Test]
    public async Task An_RMSE_that_cuts_large_errors_says_so()
    {
        const string Query = "SELECT * REPLACE (if(dice < 0.5, 900, weight) AS weight) FROM 'patients.csv'";
        var federation = Open("linear-regression", "weight", 1, $"data.query=\"{Query}\"", "privacy.epsilon=8");

        var trained = await federation.TrainAsync(seed: 6);

        Assert.That(trained.Codes, Does.Contain("FA-4084"));
    }

    [TestCase(0.5)]
    [TestCase(2)]
    public async Task Wrong_nominal_patients_change_no_prediction(double factor)
    {
        var right = await Open("logistic-regression", "died").TrainAsync(seed: 3);

        var wrong = await Open("logistic-regression", "died", factor).TrainAsync(seed: 3);

        Assert.That(wrong.Tested.Values.ToArray(), Is.EqualTo(right.Tested.Values.ToArray()).Within(1e-4));
    }

    [TestCase("logistic-regression", "coin")]
    [TestCase("softmax", "lot")]
    [TestCase("linear-regression", "dice")]
    public async Task A_model_of_a_random_outcome_is_called_no_better_than_chance(string kind, string target)
    {
        var trained = await Open(kind, target).TrainAsync(seed: 4);

        Assert.That(trained.Result.Warnings.Where(warning => warning.Code == Useless).Select(warning => warning.Text),
            Has.Some.Contains("no better than chance"));
    }

    [Test]
    public async Task A_model_that_finds_no_case_at_its_threshold_says_so()
    {
        var trained = await Open("logistic-regression", "died", 1, "evaluation.threshold=0.99").TrainAsync(seed: 5);

        Assert.That(trained.Result.Warnings.Single().Text, Does.Contain("only one class"));
    }

    [Test]
    public async Task If_no_test_can_follow_all_patients_train_unless_the_job_holds_some_out(
        [Values] bool holdsOut)
    {
        const string Query = "SELECT * EXCLUDE (held_out) FROM 'patients.csv'";
        var federation = Open("logistic-regression", "died", 1, "privacy.epsilon=0.2", $"data.query=\"{Query}\"",
            $"evaluation.always-hold-out={(holdsOut ? "on" : "off")}");

        var trained = await federation.TrainAsync(seed: 6);

        Assert.That(trained.Result.Warnings.Single(one => one.Code == NotEvaluated).Text,
            Does.Contain("not evaluated"));
        Assert.That(trained.Result.Metrics, Is.Null);
        Assert.That(trained.Rounds.Select(round => round.Step), Has.None.EqualTo("evaluate"));
        Assert.That(trained.Result.Patients!.Used, Is.EqualTo(holdsOut ? 4800 : 6000).Within(550));
        Assert.That(trained.Result.AllHaveTrained, Is.EqualTo(!holdsOut));
    }

    [TestCase("logistic-regression", "died")]
    [TestCase("softmax", "ward")]
    [TestCase("linear-regression", "weight")]
    public async Task The_test_goes_by_hospital_and_subgroup_and_each_row_agrees_with_its_own_patients(
        string kind, string target)
    {
        var federation = Open(kind, target, 1, "privacy.epsilon=8", "evaluation.subgroups=[hospital, \"age >= 80\"]",
            "dictionary.age.step=1", "data.query=\"SELECT * REPLACE (round(age) AS age) FROM 'patients.csv'\"");

        var trained = await federation.TrainAsync(seed: 7);

        var rows = PerformanceRow.Table.Read(trained.Result).Where(row => row.Class == "").ToList();
        Assert.That(rows.Select(row => row.Patients.Value),
            Is.EqualTo([2000, 400, 400, 400, 400, 400, 1580, 420]).Within(60));
        // The hospitals are alike, so each has about the figure of all patients.
        var hospitals = rows.FindAll(row => row.Subgroup == "hospital");
        var mean = hospitals.Average(row => double.IsNaN(row.Rmse) ? row.Auroc : row.Rmse);
        Assert.That(mean, Is.EqualTo(trained.Metrics.Main).Within(10).Percent);
    }

    // A few steps with a short clip leave the risks far off. Without a test, dp-sgd has no further sums.
    [TestCase("logistic-regression", "died")]
    [TestCase("softmax", "ward")]
    [TestCase("mlp", "died")]
    public async Task The_mean_risk_is_corrected_after_any_algorithm(string kind, string target)
    {
        string[] settings = ["training.algorithm=dp-sgd", "training.rounds=8", "privacy.clip=0.5"];

        var corrected = await Open(kind, target, 1, settings).TrainAsync(seed: 8);

        string[] onlySteps = [.. settings, "privacy.evaluation-share=0", "evaluation.by-hospitals=off"];
        var plain = await Open(kind, target, 1, onlySteps).TrainAsync(seed: 8);
        Assert.That(MeasureBias(corrected.Tested), Is.LessThan(MeasureBias(plain.Tested) / 3));

        static double MeasureBias(Predictions rows) => Math.Abs(Enumerable.Range(0, rows.Truth.Rows)
            .Average(row => rows.GetValue(row, 0) - (rows.IsPositive(row, 0) ? 1 : 0)));
    }

    [TestCase(3, SampleSizeVerdict.Enough)]
    [TestCase(0.04, SampleSizeVerdict.Scarce)]
    [TestCase(0.001, SampleSizeVerdict.TooFew)]
    public void The_plan_says_whether_the_patients_suffice(double epsilon, SampleSizeVerdict verdict)
    {
        var run = Open("logistic-regression", "died", 1, $"privacy.epsilon={epsilon}", "privacy.delta=1e-4").Run;

        Assert.That(
            PrivacyForecast.Compute(run, new JobSize(5, 4000, 4)).TrainingSampleSize!.Verdict, Is.EqualTo(verdict));
    }

    [Test]
    public async Task Only_a_model_without_a_test_is_judged_by_its_number_of_weights([Values] bool isTested)
    {
        var federation = Open("mlp", "died", 1, "model.hidden=[200, 200]", "training.rounds=1", "privacy.epsilon=0.5",
            $"privacy.evaluation-share={(isTested ? 1 : 0)}");

        var trained = await federation.TrainAsync(seed: 9);

        Assert.That(trained.Result.Metrics is not null, Is.EqualTo(isTested));
        Assert.That(
            trained.Result.Warnings.Any(warning => warning.Text.Contains("very few patients for")),
            Is.EqualTo(!isTested));
    }

    [TestCase("logistic-regression")]
    [TestCase("mlp")]
    public async Task Less_noise_gives_more_steps(string kind)
    {
        var noisy = await Open(kind, "died", 1, "privacy.epsilon=0.1", "training.rounds=30").TrainAsync(seed: 10);

        var clear = await Open(kind, "died", 1, "privacy.epsilon=8", "training.rounds=30").TrainAsync(seed: 10);

        Assert.That(noisy.Rounds.Max(round => round.Iteration), Is.EqualTo(20));
        Assert.That(clear.Rounds.Max(round => round.Iteration), Is.EqualTo(30));
    }

    [Test]
    public async Task The_hospitals_also_train_a_perceptron_together_without_noise()
    {
        var others = await Open("mlp", "weight", 1, "model.hidden=[4]").CompareAsync();

        Assert.That(others.WithoutNoise!.Rmse, Is.EqualTo(3).Within(0.15).And.Not.EqualTo(others.Pooled.Rmse));
        Assert.That(others.Ensemble.Rmse, Is.EqualTo(3).Within(0.15));
    }

    // Whatever the noise does to the counts, the sums stay within the budget.
    [Test]
    public async Task Any_number_of_steps_and_any_epsilon_fit_the_budget(
        [Values(1, 7, 33)] int rounds, [Values(0.02, 8)] double epsilon)
    {
        var federation =
            Open("linear-regression", "weight", 1, $"training.rounds={rounds}", $"privacy.epsilon={epsilon}");

        var trained = await federation.TrainAsync((ulong)rounds);

        var expected = epsilon < 1 ? Math.Min(rounds, DpAutoSettings.MinSteps) : rounds;
        Assert.That(trained.Rounds.Count(round => round.Iteration > 0), Is.EqualTo(expected));
        Assert.That(trained.Rounds.Sum(round => round.BudgetParts), Is.EqualTo(federation.Run.Budget!.Parts));
    }

    // The mean of the models begins after step 8 of a regression, and after step 14 of a perceptron.
    [TestCase("logistic-regression", 7)]
    [TestCase("logistic-regression", 12)]
    [TestCase("logistic-regression", 19)]
    [TestCase("mlp", 16, Category = "Slow")]
    public async Task A_training_that_ends_early_keeps_a_good_model_and_evaluates_it(string kind, int steps)
    {
        var federation = Open(kind, "died", 1, "training.rounds=20");
        var whole = await federation.TrainAsync(seed: 1);
        federation.IsUnpaid = step => step.Iteration > steps;

        var trained = await federation.TrainAsync(seed: 1);

        Assert.That(trained.Result.Warnings.Single().Code, Is.EqualTo(EndedEarly));
        Assert.That(trained.Result.Methods, Has.Some.Contains($"It completed {steps} of 20 training steps.")
            .And.Some.Contains($"Training took {steps} steps"));
        Assert.That(trained.Result.Metrics!.Auroc, Is.EqualTo(whole.Metrics.Auroc!).Within(0.05));
        Assert.That(trained.Tested.Values.ToArray().Average(),
            Is.EqualTo(whole.Tested.Values.ToArray().Average()).Within(0.03));
    }

    [Test]
    public async Task A_result_claims_no_correction_or_evaluation_that_the_budget_has_not_paid_for(
        [Values("dp-auto", "dp-sgd")] string algorithm)
    {
        var federation = Open("logistic-regression", "died", 1, $"training.algorithm={algorithm}", "training.rounds=5");
        federation.IsUnpaid = step => step.Name is "calibrate" or "evaluate";

        var trained = await federation.TrainAsync(seed: 1);

        Assert.That(trained.Codes, Does.Contain(EndedEarly).And.Contain(NotEvaluated));
        Assert.That(trained.Result.Methods, Has.Some.Contains("5 of 5 training steps and 0 of")
            .And.None.Contains("were recalibrated").And.None.Contains("moved the intercept"));
        Assert.That(trained.Result.Steps.Select(step => step.Name), Has.None.AnyOf("calibrate", "evaluate", "end"));
    }

    [Test]
    public async Task An_evaluation_that_ends_early_uses_the_sums_that_it_has()
    {
        var federation = Open("logistic-regression", "died", 1, "training.rounds=20");
        var sums = 0;
        federation.IsUnpaid = step => step.Name == "evaluate" && ++sums > 6;

        var trained = await federation.TrainAsync(seed: 1);

        Assert.That(trained.Result.Warnings.Single().Code, Is.EqualTo(EndedEarly));
        Assert.That(trained.Result.Metrics!.Auroc, Is.EqualTo(trained.Metrics.Auroc!).Within(0.05));
    }

    private NoisyFederation Open(string kind, string target, double nominal = 1, params string[] settings) =>
        new(Path.Combine(_folder, "job.conf"), null, [$"model.kind={kind}", $"target={target}", .. settings])
        {
            NominalFactor = nominal,
        };
}
