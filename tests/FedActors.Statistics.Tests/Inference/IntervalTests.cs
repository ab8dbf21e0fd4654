using CsCheck;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Inference;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Tests.Inference;

public sealed class IntervalTests
{
    private static readonly int[] ByPatient =
        [.. ReferencePatients.Column("patient").Select((patient, row) => (patient, row)).Order()
            .Select(one => one.row)];

    [Test]
    public void The_error_of_an_AUROC_is_the_one_that_R_computes([Values] bool bySeveralRows)
    {
        var estimate = Auroc(Sorted("marker"), Sorted("sick"), bySeveralRows ? Patients : []);
        AssertIs(estimate, bySeveralRows ? "auroc by patient" : "auroc");
    }

    [Test]
    public void Scores_of_a_model_that_has_diverged_do_not_make_the_estimate_loop_forever() =>
        Assert.That(Task.Run(() => Ranks.ComputeAuroc([double.NaN, double.NaN, 1, 2], [0, 1, 0, 1]))
            .Wait(TimeSpan.FromMinutes(1)));

    [Test]
    public void The_error_of_a_C_index_is_the_one_that_R_computes([Values] bool bySeveralRows)
    {
        var outcomes = Outcomes.Survival(Sorted("days"), Sorted("died"));
        AssertIs(Evaluate(Sorted("marker"), outcomes, bySeveralRows ? Patients : []),
            bySeveralRows ? "c-index by patient" : "c-index");
    }

    [Test]
    public void The_error_of_a_macro_AUROC_of_two_classes_is_that_of_the_AUROC([Values] bool bySeveralRows)
    {
        double[] scores = [.. Sorted("marker").SelectMany(marker => (double[])[-marker, marker])];
        AssertIs(Evaluate(scores, Outcomes.Class(Sorted("sick"), 2), bySeveralRows ? Patients : []),
            bySeveralRows ? "auroc by patient" : "auroc");
    }

    [Test]
    public void The_error_of_a_macro_AUROC_is_near_that_of_the_jackknife_and_ignores_a_class_without_rows()
    {
        const int Rows = 300, Classes = 4;
        var random = new Random(1);
        double[] labels = [.. Enumerable.Range(0, Rows).Select(row => (double)Math.Min(2, row % 6))];
        var scores = labels.Select(label => Enumerable.Range(0, Classes)
            .Select(k => random.NextDouble() + (k == label ? 0.2 * (k + 1) : 0)).ToArray()).ToList();
        double Without(int row) => Evaluator.Score(new Predictions(
            scores.Where((_, i) => i != row).SelectMany(own => own).ToArray(),
            Outcomes.Class([.. labels.Where((_, i) => i != row)], Classes))).MacroAuroc!.Value;
        var all = Without(-1);
        var jackknife = Math.Sqrt(Enumerable.Range(0, Rows).Sum(row => Math.Pow(Without(row) - all, 2)));

        var estimate =
            Evaluate([.. scores.SelectMany(own => own)], Outcomes.Class(labels, Classes), []);

        Assert.That(estimate.Value, Is.EqualTo(all).Within(1e-12));
        Assert.That(estimate.StandardError, Is.EqualTo(jackknife).Within(3).Percent);
    }

    [Test]
    public void Repeated_rows_do_not_narrow_the_interval_of_few_patients()
    {
        double[] scores = [1, 2, 3, 4, 5, 6, 7, 8], labels = [0, 0, 1, 0, 0, 1, 0, 1];
        int[] patients = [.. Enumerable.Range(0, 40).Select(row => row / 5)];
        var repeated =
            Auroc([.. patients.Select(one => scores[one])], [.. patients.Select(one => labels[one])], patients);
        Assert.That(repeated.Interval.Low, Is.EqualTo(Auroc(scores, labels, []).Interval.Low).Within(1e-12));
    }

    // Newcombe, Statistics in Medicine 1998;17:857, table I, method 3.
    [TestCase(81, 263, 0.2553, 0.3662)]
    [TestCase(15, 148, 0.0624, 0.1605)]
    [TestCase(0, 20, 0, 0.1611)]
    [TestCase(1, 29, 0.0061, 0.1718)]
    public void The_interval_of_a_share_is_the_published_one(int hits, int cases, double low, double high)
    {
        double[] found = [.. Enumerable.Range(0, cases).Select(row => row < hits ? 1.0 : 0)];
        var interval = BoundShare(found, []);
        Assert.That((interval.Low, interval.High), Is.EqualTo((low, high)).Using<(double A, double B)>((one, other) =>
            Math.Abs(one.A - other.A) < 6e-5 && Math.Abs(one.B - other.B) < 6e-5));
    }

    [Test]
    public void Repeating_the_records_of_every_patient_does_not_narrow_the_interval()
    {
        var rows = Enumerable.Range(0, 60).ToArray();
        var scores = Array.ConvertAll(rows, row => Math.Sin(row) + row / 60.0);
        var labels = Array.ConvertAll(rows, row => row % 7 > 3 ? 1.0 : 0);
        int[] thrice = [.. rows.SelectMany(row => (int[])[row, row, row])];
        double[] Repeated(double[] values) => [.. thrice.Select(row => values[row])];
        Assert.That(Auroc(Repeated(scores), Repeated(labels), thrice).StandardError,
            Is.EqualTo(Auroc(scores, labels, []).StandardError).Within(1e-12));
        Assert.That(BoundShare(Repeated(labels), thrice).Low,
            Is.EqualTo(BoundShare(labels, []).Low).Within(1e-12));
    }

    [Test]
    public void An_interval_contains_its_estimate_and_stays_within_0_and_1() =>
        Gen.Select(Gen.Int[0, 9], Gen.Bool).Array[1, 40].Sample(rows =>
        {
            var scores = Array.ConvertAll(rows, row => row.Item1 / 9.0);
            var labels = Array.ConvertAll(rows, row => row.Item2 ? 1.0 : 0);
            var auroc = Auroc(scores, labels, []);
            return double.IsNaN(auroc.Value) || (auroc.Interval.Low >= 0 && auroc.Interval.High <= 1
                && auroc.Interval.Low <= auroc.Value + 1e-12 && auroc.Interval.High >= auroc.Value - 1e-12);
        });

    [Test]
    public void Few_patients_in_perfect_order_prove_little()
    {
        var perfect = Auroc([0.1, 0.2, 0.8, 0.9], [0, 0, 1, 1], []);
        Assert.That((perfect.Value, perfect.Interval.High), Is.EqualTo((1.0, 1.0)));
        Assert.That(perfect.Interval.Low, Is.LessThan(0.4));
    }

    // The logistic function keeps the order of the scores.
    private static Estimate Auroc(double[] scores, double[] labels, int[] patients) =>
        Evaluate(Array.ConvertAll(scores, score => 1 / (1 + Math.Exp(-score))), Outcomes.Binary(labels), patients);

    private static Estimate Evaluate(double[] answers, Outcomes truth, int[] patients)
    {
        var metrics = Evaluator.Estimate(new Predictions(answers, truth) { Patients = patients });
        return new Estimate(metrics.Main!.Value, metrics.MainInterval!.Value);
    }

    // The model says yes to all, so each positive row is a hit.
    private static Interval BoundShare(double[] hits, int[] patients) => Evaluator.Estimate(
        new Predictions(Array.ConvertAll(hits, _ => 1.0), Outcomes.Binary(hits)) { Patients = patients })
        .AccuracyInterval!.Value;

    private static int[] Patients => [.. Sorted("patient").Select(patient => (int)patient)];

    // The rows of a patient are adjacent.
    private static double[] Sorted(string column)
    {
        var values = ReferencePatients.Column(column);
        return [.. ByPatient.Select(row => values[row])];
    }

    private static void AssertIs(Estimate estimate, string what)
    {
        var (value, error) = ReferencePatients.Of(what, "all");
        Assert.That(estimate.Value, Is.EqualTo(value).Within(1e-11));
        Assert.That(estimate.StandardError, Is.EqualTo(error).Within(1e-11));
    }

    private sealed record Estimate(double Value, Interval Interval)
    {
        // The interval is symmetric on the logit scale.
        public double StandardError =>
            (Logit(Interval.High) - Logit(Interval.Low)) / (2 * Interval.Z975) * Value * (1 - Value);

        private static double Logit(double share) => Math.Log(share / (1 - share));
    }
}
