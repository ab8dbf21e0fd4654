using CsCheck;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Evaluation;

public class InterimEvaluationTests
{
    private static readonly string[] Models = [.. MadeUpOutcomes.Models];

    [Test]
    public void The_figures_of_a_sum_are_those_of_all_patients_within_the_error_that_they_state(
        [ValueSource(nameof(Models))] string name) =>
        Gen.Select(Gen.Int[1, 40].Array[1, 6], Gen.ULong[1, 1000]).Sample((sizes, seed) =>
        {
            var model = MadeUpOutcomes.Model(name, features: 2);
            var plan = Plan(model.Layout.Outcome, minimum: 1);
            var parameters = MadeUpOutcomes.Parameters(model, seed);
            PatientTable[] hospitals =
                [.. sizes.Select((rows, h) => MadeUpOutcomes.Patients(model, rows, 2, seed + (ulong)h))];

            var figures = FiguresOf(plan, model, parameters, hospitals)!;

            Assert.That((figures.Hospitals, figures.N), Is.EqualTo((sizes.Length, (long)sizes.Sum())));
            var step = Math.ScaleB(sizes.Length, -24) / figures.N + 1e-9;
            if (model.Layout.Outcome == OutcomeKind.Survival)
                HoldsWithinHospitals(figures, model, parameters, hospitals, step);
            else
                AssertMatchesPooled(model.Layout.Outcome, figures,
                    Evaluator.Score(model.Predict(parameters, PatientTable.Concat(hospitals))), step);
        }, iter: 40);

    private static void AssertMatchesPooled(OutcomeKind outcome, Metrics figures, Metrics all, double step)
    {
        foreach (var metric in Metric.ListFor(outcome))
        {
            var error = metric.Name switch
            {
                "auroc" or "macro-auroc" => figures.AurocError + 1e-12,
                "log-loss" => step,
                "rmse" => Math.Sqrt(step),
                "r-squared" => 1e-3 * (1 + Math.Abs(all.GetValue(metric))),
                _ => 1e-15,
            };
            // Rounding can erase the variance of a few labels, so R² may be missing. No other metric may be lost.
            if (double.IsNaN(figures.GetValue(metric)))
                Assert.That(metric == Metric.RSquared || double.IsNaN(all.GetValue(metric)));
            else
                Assert.That(
                    figures.GetValue(metric), Is.EqualTo(all.GetValue(metric)).Within(error!.Value), $"{metric}");
        }
    }

    // Computes the concordance and the likelihood, stratified by hospital, directly from their definitions.
    private static void HoldsWithinHospitals(
        Metrics figures, IModel model, double[] parameters, PatientTable[] hospitals, double step)
    {
        var (agree, pairs, loss) = (0.0, 0, 0.0);
        foreach (var hospital in hospitals)
        {
            var hazards = new double[hospital.Rows];
            var times = hospital.Outcomes.Times;
            var strata = hospital.Outcomes.Strata;
            model.Predict(parameters, hospital, hazards);
            for (var i = 0; i < hospital.Rows; i++)
            {
                var (atRisk, tiedRisk, tied, earlier) = (0.0, 0.0, 0, 0);
                for (var j = 0; j < hospital.Rows; j++)
                {
                    if (times[j] < times[i] || strata[j] != strata[i])
                        continue;
                    atRisk += Math.Exp(hazards[j]);
                    if (times[j] > times[i] || hospital.Labels[j] == 0)
                        continue;
                    tiedRisk += Math.Exp(hazards[j]);
                    tied++;
                    earlier += j < i ? 1 : 0;
                }
                loss += hospital.Labels[i] == 1 ? Math.Log(atRisk - tiedRisk * earlier / tied) - hazards[i] : 0;
                for (var j = 0; j < hospital.Rows; j++)
                {
                    var isLonger = times[j] > times[i] || (times[j] == times[i] && hospital.Labels[j] == 0);
                    if (hospital.Labels[i] == 0 || i == j || !isLonger)
                        continue;
                    pairs++;
                    agree += hazards[i] > hazards[j] ? 1 : hazards[i] == hazards[j] ? 0.5 : 0;
                }
            }
        }
        var all = PatientTable.Concat(hospitals);
        Assert.That(figures.CIndex, pairs == 0 ? Is.NaN : Is.EqualTo(agree / pairs).Within(1e-15));
        Assert.That(figures.Events, Is.EqualTo(all.Positives));
        Assert.That(figures.GetValue(Metric.PartialLogLoss), Is.EqualTo(loss / all.Rows).Within(step));
    }

    [Test]
    public void Hospitals_with_fewer_patients_than_the_minimum_are_evaluated_too(
        [ValueSource(nameof(Models))] string name)
    {
        var model = MadeUpOutcomes.Model(name, features: 1);
        var (few, many) = (MadeUpOutcomes.Patients(model, 1, 1, 1), MadeUpOutcomes.Patients(model, 20, 1, 2));

        var figures = FiguresOf(
            Plan(model.Layout.Outcome, minimum: 20), model, MadeUpOutcomes.Parameters(model, 1), [few, many, few])!;

        Assert.That((figures.Hospitals, figures.N), Is.EqualTo((3, 22L)));
    }

    [TestCase(4, false)]
    [TestCase(5, true)]
    public void Metrics_are_withheld_if_the_total_of_patients_is_below_the_minimum(int patients, bool isTold)
    {
        var model = MadeUpOutcomes.Model(Models[0], features: 1);
        PatientTable[] hospitals =
            [MadeUpOutcomes.Patients(model, patients - 2, 1, 1), MadeUpOutcomes.Patients(model, 2, 1, 2)];

        var figures = FiguresOf(
            Plan(model.Layout.Outcome, minimum: 5), model, MadeUpOutcomes.Parameters(model, 1), hospitals);

        Assert.That(figures, isTold ? Is.Not.Null : Is.Null);
    }

    [Test]
    public void The_worst_predictions_give_numbers_that_a_sum_can_hold(
        [Values(OutcomeKind.Binary, OutcomeKind.Real, OutcomeKind.Class, OutcomeKind.Survival)] OutcomeKind outcome) =>
        Assert.That(FiguresOf(Plan(outcome), PredictWorst(outcome, 5000))!.N, Is.EqualTo(5000));

    [Test]
    public void Extreme_hazards_give_a_bounded_loss([Values(1, 1000, 1e300)] double hazard)
    {
        var predictions = new Predictions(new[] { 0, hazard }, Outcomes.Survival([2, 1], [1, 1]));

        Assert.That(FiguresOf(Plan(OutcomeKind.Survival, minimum: 1), predictions)!.PartialLogLoss, Is.InRange(0, 35));
    }

    private static Predictions PredictWorst(OutcomeKind outcome, int n)
    {
        double[] ones = [.. Enumerable.Repeat(1.0, n)];
        double[] times = [.. Enumerable.Range(1, n).Select(i => (double)i)];
        return outcome switch
        {
            OutcomeKind.Binary => new(new double[n], Outcomes.Binary(ones)),
            OutcomeKind.Class => new(ones.SelectMany(_ => (double[])[1, 0, 0]).ToArray(), Outcomes.Class(ones, 3)),
            OutcomeKind.Real => new(ones, Outcomes.Real([.. ones.Select(_ => -1e300)])),
            // All pairs agree, and the hazards lie so far apart that the loss is not finite.
            _ => new(
                times.Select(time => double.MaxValue * (1 - 2 * time / n)).ToArray(), Outcomes.Survival(times, ones)),
        };
    }

    [TestCase(ModelChoice.Last, 15, ExpectedResult = "5 10")]
    [TestCase(ModelChoice.Best, 15, ExpectedResult = "0 5 10 15")]
    [TestCase(ModelChoice.Best, 12, ExpectedResult = "0 5 10 12")]
    public string Only_a_job_that_chooses_its_model_tests_the_first_and_the_last_one(ModelChoice keep, int rounds)
    {
        var plan = Plan() with { Evaluation = new EvaluationPlan { Keep = keep } };
        plan = plan with { Algorithm = plan.Algorithm with { Rounds = rounds } };
        return string.Join(' ', Enumerable.Range(0, rounds + 1).Where(plan.IsEvaluatedAfter));
    }

    [Test]
    public void An_update_contains_no_counts() => Assert.That(TrainingEncoding.Choose(Plan(), 5).Counts, Is.Zero);

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public void Under_differential_privacy_nothing_is_counted(PrivacyMode mode)
    {
        var plan = Plan() with { Context = Plan().Context.With(new PrivacyPlan(mode, Epsilon: 1)) };
        Assert.That(plan.HospitalsEvaluate, Is.False);
        Assert.That(Enumerable.Range(1, 20).Any(plan.IsEvaluatedAfter), Is.False);
    }

    [TestCase(4, false)]
    [TestCase(5, true)]
    public void The_minimum_counts_patients_and_not_their_records(int patients, bool isShown)
    {
        var plan = Plan(minimum: 5);
        var cases = Enumerable.Range(0, 20).ToList();
        var predictions = new Predictions(
            cases.Select(_ => 0.5).ToArray(), Outcomes.Binary([.. cases.Select(i => i % 2.0)]))
        {
            Patients = cases.Select(i => i * patients / cases.Count).ToArray(),
        };
        var metrics = FiguresOf(plan, predictions);
        Assert.That(metrics?.N, Is.EqualTo(isShown ? 20 : null));
        Assert.That(metrics?.Hospitals, Is.EqualTo(isShown ? 1 : null));
    }

    private static TrainingPlan Plan(
        OutcomeKind outcome = OutcomeKind.Binary, int minimum = 5) => new(
        TestPlans.Small(patients: 100).Bind().Context,
        new ModelPlan(ModelKind.Mlp, ["x"])
        {
            Outcome = outcome,
            Classes = outcome == OutcomeKind.Class ? ["a", "b", "c"] : [],
        },
        SameSteps.Take(20, 1, 0.1, null, 0),
        new EvaluationPlan { MinimumPatients = minimum });

    private static Metrics? FiguresOf(TrainingPlan plan, IModel model, double[] parameters, PatientTable[] hospitals) =>
        FiguresOf(plan, Array.ConvertAll(hospitals, hospital => model.Predict(parameters, hospital)));

    private static Metrics? FiguresOf(TrainingPlan plan, params Predictions[] hospitals)
    {
        var test = new InterimEvaluation(plan, GlobalModel.None);
        var totals = new double[test.Length];
        foreach (var predictions in hospitals)
        {
            var answer = new double[test.Length];
            test.Count(predictions, answer);
            Assert.That(answer.All(number => double.IsInteger(number) && number is >= 0 and <= SumStep.MaxNumber));
            totals = [.. totals.Zip(answer, (total, number) => total + number)];
        }
        return test.Read(totals, hospitals.Length);
    }
}
