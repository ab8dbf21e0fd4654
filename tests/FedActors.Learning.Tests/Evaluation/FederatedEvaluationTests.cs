using CsCheck;
using FedActors.Core.Settings;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Evaluation;

public class FederatedEvaluationTests
{
    private static readonly string[] Models = [.. MadeUpOutcomes.Models];

    [Test]
    public void The_figures_of_a_sum_are_those_of_all_patients_within_the_error_that_they_state(
        [ValueSource(nameof(Models))] string name) =>
        Gen.Select(Gen.Int[1, 40].Array[1, 6], Gen.ULong[1, 1000], Gen.Bool).Sample((sizes, seed, wide) =>
        {
            var model = MadeUpOutcomes.Model(name, features: 2);
            var plan = Plan(model.Layout.Outcome, wide ? 64 : 32, minimum: 1);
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
                "r-squared" => 1e-3 * (1 + Math.Abs(all.Of(metric))),
                _ => 1e-15,
            };
            // Rounding can erase the variance of a few labels, so R² may be missing. No other metric may be lost.
            if (double.IsNaN(figures.Of(metric)))
                Assert.That(metric == Metric.RSquared || double.IsNaN(all.Of(metric)));
            else
                Assert.That(figures.Of(metric), Is.EqualTo(all.Of(metric)).Within(error!.Value), $"{metric}");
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
        Assert.That(figures.Of(Metric.PartialLogLoss), Is.EqualTo(loss / all.Rows).Within(step));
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
    public void The_largest_possible_counts_do_not_overflow_the_ring(
        [Values(OutcomeKind.Binary, OutcomeKind.Real, OutcomeKind.Class, OutcomeKind.Survival)] OutcomeKind outcome,
        [Values(3, 49, 1000)] int hospitals, [Values(32, 64)] int bits, [Values(50, 2048)] int cap)
    {
        var plan = Plan(outcome, bits, cap: cap);
        var code = TrainingCode.Choose(plan, round: 1, hospitals);
        var counts = new long[code.Counts];
        FederatedEvaluation.Count(plan, PredictWorst(outcome, cap), code, counts);
        var residues = new byte[code.Bytes];
        code.Encode(new double[code.Values], cap, residues, counts);
        var sum = new ModularSum(bits, code.Bytes);
        for (var i = 0; i < hospitals; i++)
            sum.Add(residues);

        var decoded = code.Decode(sum.Words.ToArray(), hospitals)!;

        Assert.That(decoded.Counts, Is.EqualTo(counts.Select(count => count * hospitals)));
        Assert.That(FederatedEvaluation.Of(plan, decoded.Counts.AsSpan(), code)!.N, Is.EqualTo((long)hospitals * cap));
    }

    [TestCase(5, 4)]
    [TestCase(6, 4)]
    [TestCase(9, 8)]
    [TestCase(10, 10)]
    public void Caps_that_differ_by_one_do_not_count_one_patient_more(int cap, int counted)
    {
        var model = MadeUpOutcomes.Model(Models[0], features: 1);
        var patients = MadeUpOutcomes.Patients(model, 10, 1, 1);

        var figures = FiguresOf(
            Plan(model.Layout.Outcome, minimum: 1, cap: cap), model, MadeUpOutcomes.Parameters(model, 1), [patients]);

        Assert.That(figures!.N, Is.EqualTo(counted));
    }

    // A count that the code refuses would end the hospital's attempt, and so tell the hub something about one patient.
    [TestCase(1, 35)]
    [TestCase(1000, 35)]
    [TestCase(1e300, 35)]
    public void Extreme_hazards_give_counts_that_can_be_encoded(double weight, double mostLoss)
    {
        var plan = Plan(OutcomeKind.Survival, minimum: 1);
        var code = CodeOf(plan);
        var patients = new PatientTable(["x"], [0, 1], Outcomes.Survival([2, 1], [1, 1]));
        var counts = new long[code.Counts];

        FederatedEvaluation.Count(plan, new CoxRegression(1).Predict([weight], patients), code, counts);

        code.Encode(new double[code.Values], patients.Rows, new byte[code.Bytes], counts);
        Assert.That(FederatedEvaluation.Of(plan, counts, code)!.Of(Metric.PartialLogLoss), Is.InRange(0, mostLoss));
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

    [Test]
    public void Counts_that_contradict_one_another_give_no_figures([ValueSource(nameof(Models))] string name)
    {
        var model = MadeUpOutcomes.Model(name, features: 2);
        var plan = Plan(model.Layout.Outcome, minimum: 1);
        var (code, counts) = (CodeOf(plan), new long[FederatedEvaluation.Counts(plan)]);
        FederatedEvaluation.Count(
            plan, model.Predict(MadeUpOutcomes.Parameters(model, 1), MadeUpOutcomes.Patients(model, 9, 2, 1)), code,
            counts);
        Assert.That(FederatedEvaluation.Of(plan, counts, code), Is.Not.Null);
        for (var at = 0; at < Math.Min(counts.Length, 9); at++)
        {
            long[] wrong = [.. counts];
            wrong[at] = -1;
            Assert.That(FederatedEvaluation.Of(plan, wrong, code), Is.Null);
        }
        // More hospitals than the sum has, and then a first sum or a bin that no patients can give.
        Assert.That(FederatedEvaluation.Of(plan, [code.Parties + 1, .. counts[1..]], code), Is.Null);
        var isNumber = model.Layout.Outcome == OutcomeKind.Real;
        counts[isNumber ? 9 : 6] += isNumber ? -1 : 1000;
        Assert.That(FederatedEvaluation.Of(plan, counts, code), Is.Null);
        Assert.That(FederatedEvaluation.Of(plan, new long[counts.Length], code), Is.Null, "all counts are zero");
        Assert.That(FederatedEvaluation.Of(plan, [], code), Is.Null);
    }

    [Test]
    public void Hospitals_evaluate_in_round_1_and_after_each_round_in_which_it_falls_due() => Assert.That(
        Enumerable.Range(1, 11).Where(round => Plan().HospitalsEvaluateIn(round)),
        Is.EqualTo(new[] { 1, 6, 11 }));

    [Test]
    public void With_plain_sums_updates_contain_no_evaluation_counts()
    {
        var plan = Plan();
        var off = plan with { Evaluation = plan.Evaluation with { ByHospitals = false } };
        Assert.That(plan.HospitalsEvaluate);
        Assert.That(off.HospitalsEvaluate, Is.False);
        Assert.That(CodeOf(off).Counts, Is.Zero);
        Assert.That(CodeOf(plan).Counts, Is.EqualTo(FederatedEvaluation.Counts(plan)));
        Assert.That(TrainingCode.Choose(plan, round: 2, hospitals: 5).Counts, Is.Zero);
    }

    [TestCase(PrivacyMode.PatientLocal)]
    [TestCase(PrivacyMode.PatientDistributed)]
    public void Under_differential_privacy_nothing_is_counted(PrivacyMode mode)
    {
        var plan = Plan() with { Job = Plan().Job.With(new PrivacyPlan(mode, Epsilon: 1)) };
        Assert.That(plan.HospitalsEvaluate, Is.False);
        Assert.That(Enumerable.Range(1, 20).Any(round => plan.HospitalsEvaluateIn(round)), Is.False);
        Assert.That(CodeOf(plan).Counts, Is.Zero);
    }

    [TestCase(KeptModel.Best, 20, ExpectedResult = 21)]
    [TestCase(KeptModel.Best, 18, ExpectedResult = 19, Description = "although no regular evaluation is due")]
    [TestCase(KeptModel.Last, 20, ExpectedResult = 20)]
    public int A_job_that_keeps_the_best_goes_on_until_its_last_model_is_evaluated(KeptModel keep, int rounds)
    {
        var plan = Plan();
        plan = plan with
        {
            Training = plan.Training with { Rounds = rounds },
            Evaluation = plan.Evaluation with { Keep = keep },
        };
        Assert.That(plan.HospitalsEvaluateIn(plan.LastRound), Is.EqualTo(keep == KeptModel.Best));
        return plan.LastRound;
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
        var counts = new long[CodeOf(plan).Counts];
        FederatedEvaluation.Count(plan, predictions, CodeOf(plan), counts);
        var metrics = FederatedEvaluation.Of(plan, counts, CodeOf(plan));
        Assert.That(metrics?.N, Is.EqualTo(isShown ? 20 : null));
        Assert.That(metrics?.Hospitals, Is.EqualTo(isShown ? 1 : null));
    }

    private static TrainingJob Plan(
        OutcomeKind outcome = OutcomeKind.Binary, int ring = 32, int minimum = 5, int cap = 4096) => new(
        Plans.Small(patients: 100, weightCap: cap).WithSums(sums => sums with { RingBits = ring, Range = 0.5 })
            .Bind().Job,
        new ModelPlan(ModelKind.Mlp, ["x"])
        {
            Outcome = outcome,
            Classes = outcome == OutcomeKind.Class ? ["a", "b", "c"] : [],
        },
        SameSteps.Take(20, 1, 0.1, null, 0),
        new EvaluationPlan { MinimumPatients = minimum });

    private static FixedPointCode CodeOf(TrainingJob plan) => TrainingCode.Choose(plan, round: 1, hospitals: 6);

    private static Metrics? FiguresOf(
        TrainingJob plan, IModel model, double[] parameters, PatientTable[] hospitals)
    {
        var code = CodeOf(plan);
        var (sum, one) = (new long[code.Counts], new long[code.Counts]);
        foreach (var hospital in hospitals)
        {
            FederatedEvaluation.Count(plan, model.Predict(parameters, hospital), code, one);
            for (var i = 0; i < sum.Length; i++)
                sum[i] += one[i];
        }
        return FederatedEvaluation.Of(plan, sum, code);
    }
}
