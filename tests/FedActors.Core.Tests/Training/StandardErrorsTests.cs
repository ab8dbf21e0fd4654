using FedActors.Analyses.Models;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Tables;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Core.Tests.Reference;

namespace FedActors.Core.Tests.Training;

public sealed class StandardErrorsTests
{
    [TestCase("logistic", OutcomeKind.Binary)]
    [TestCase("linear", OutcomeKind.Real)]
    [TestCase("cox", OutcomeKind.Survival)]
    [TestCase("logistic by patient", OutcomeKind.Binary)]
    [TestCase("linear by patient", OutcomeKind.Real)]
    [TestCase("cox by patient", OutcomeKind.Survival)]
    public void Weights_and_errors_of_three_hospitals_are_those_that_R_computes_from_all_patients(
        string what, OutcomeKind outcome)
    {
        var (model, hospitals) = (ModelOf(outcome, 3),
            ReferencePatients.Hospitals(outcome, knowsPatients: what.EndsWith("patient", StringComparison.Ordinal)));
        var weights = NewtonFit.Run(model, PatientTable.Concat(hospitals), l2: 0);
        var errors = StandardErrors.Of(model, weights, hospitals, l2: 0)!.Errors;
        foreach (var (i, name) in ReferencePatients.Inputs.Index())
        {
            var (value, error) = ReferencePatients.Of(what, name);
            Assert.That(weights[i], Is.EqualTo(value).Within(1e-7), name);
            Assert.That(errors[i], Is.EqualTo(error).Within(1e-7), name);
            Assert.That(Math.Exp(weights[i]), Is.EqualTo(Math.Exp(value)).Within(1e-6), name);
        }
    }

    [TestCase(0)]
    [TestCase(30)]
    public void Only_weights_near_the_minimum_have_converged(double l2)
    {
        var (model, hospitals) = (ModelOf(OutcomeKind.Binary, 3), ReferencePatients.Hospitals(OutcomeKind.Binary));
        var weights = NewtonFit.Run(model, PatientTable.Concat(hospitals), l2);
        var best = StandardErrors.Of(model, weights, hospitals, l2)!;
        Assert.That(best.HasConverged, Is.True);
        Assert.That(best.Steps, Is.All.EqualTo(0).Within(1e-8));
        weights[^1] += 2 * best.Errors[^1];
        Assert.That(StandardErrors.Of(model, weights, hospitals, l2)!.HasConverged, Is.False);
    }

    [Test]
    public void Inputs_that_depend_on_each_other_have_no_errors()
    {
        var patients = new PatientTable(["age", "twice"], [1, 2, 2, 4, 3, 6, 4, 8], [0.0, 1, 0, 1]);
        Assert.That(StandardErrors.Of(new LogisticRegression(2), [0, 0, 0], [patients], l2: 0), Is.Null);
        Assert.That(StandardErrors.Of(new LogisticRegression(2), [0, 0, 0], [patients], l2: 1), Is.Not.Null);
    }

    [Test]
    public void The_penalty_decides_about_inputs_that_repeat_each_other_or_never_differ()
    {
        double[] values = [.. Enumerable.Range(0, 400).SelectMany(row => (double[])[row % 5, row % 7, row % 7, 1])];
        var patients = new PatientTable(["age", "year", "twin", "site"], values, Outcomes.Survival(
            [.. Enumerable.Range(1, 400).Select(day => (double)day)], [.. Enumerable.Repeat(1.0, 400)]));
        Assert.That(StandardErrors.Of(new CoxRegression(4), new double[4], [patients], l2: 1)!.PenaltyShares,
            Is.EqualTo((double[])[0, 0.5, 0.5, 1]).Within(0.005));
    }

    [TestCase(365, 300)]
    [TestCase(30, 30)]
    [TestCase(5, 5)]
    public void The_horizon_does_not_lie_after_the_end_of_all_observations(double end, double horizon) => Assert.That(
        BaselineOf([0], [new PatientTable(["age"], new double[4], Outcomes.Survival([2, end, end, end], [1, 0, 0, 0]))]).Horizon,
        Is.EqualTo(horizon));

    [Test]
    public void Repeated_rows_of_a_patient_say_nothing_new()
    {
        double[] ages = [1, 2, 3, 4, 5, 6], ill = [0, 1, 0, 1, 0, 1];
        var once = new PatientTable(["age"], ages, ill);
        var thrice = new PatientTable(["age"], [.. ages.SelectMany(age => Enumerable.Repeat(age, 3))],
            Outcomes.Binary([.. ill.SelectMany(label => Enumerable.Repeat(label, 3))]), [.. Enumerable.Range(0, 18).Select(row => row / 3)]);
        var model = new LogisticRegression(1);
        Assert.That(StandardErrors.Of(model, [0, 0], [thrice], l2: 0)!.Errors,
            Is.EqualTo(StandardErrors.Of(model, [0, 0], [once], l2: 0)!.Errors).Within(1e-12));
    }

    [Test]
    public void An_input_that_is_0_for_all_patients_does_not_stop_Newton()
    {
        var patients = new PatientTable(["age", "rare"], [1, 0, 2, 0, 3, 0, 4, 0, 5, 0, 6, 0], [0.0, 1, 0, 1, 0, 1]);
        var without = new PatientTable(["age"], [1, 2, 3, 4, 5, 6], [0.0, 1, 0, 1, 0, 1]);
        var (all, one) = (NewtonFit.Run(new LogisticRegression(2), patients, l2: 0), NewtonFit.Run(new LogisticRegression(1), without, l2: 0));
        Assert.That(all, Is.EqualTo((double[])[one[0], 0, one[1]]).Within(1e-12));
        var errors = StandardErrors.Of(new LogisticRegression(1), one, [without], l2: 0)!.Errors;
        Assert.That(StandardErrors.Of(new LogisticRegression(2), all, [patients], l2: 0)!.Errors,
            Is.EqualTo((double[])[errors[0], double.NaN, errors[1]]).Within(1e-12));
    }

    [TestCase("100")]
    [TestCase("500")]
    [TestCase("1000")]
    public void The_baseline_is_close_to_Breslows_which_needs_the_time_of_every_event(string time)
    {
        var (model, hospitals) = (ModelOf(OutcomeKind.Survival, 3), ReferencePatients.Hospitals(OutcomeKind.Survival));
        var weights = NewtonFit.Run(model, PatientTable.Concat(hospitals), l2: 0);
        var baseline = BaselineOf(weights, hospitals);
        var expected = ReferencePatients.Of("baseline", time).Value;
        Assert.That(baseline.At(double.Parse(time)), Is.EqualTo(expected).Within(5).Percent);
        Assert.That(baseline.Times, Has.Length.AtMost(100).And.Contain(baseline.Horizon));
    }

    private static Baseline BaselineOf(double[] weights, IEnumerable<PatientTable> hospitals, double? horizon = null)
    {
        var question = new BaselineQuestion(new Preparation([], new TargetPlan()), [.. weights]);
        var sums = new double[question.Length];
        foreach (var patients in hospitals)
            question.Count(patients, sums);
        return BaselineQuestion.Read(sums, horizon);
    }

    [Test]
    public void With_whole_years_the_risk_is_that_of_Kaplan_and_Meier()
    {
        // 44 of 100 patients die in the first year.
        double[] died = [.. Enumerable.Range(0, 100).Select(k => k < 44 ? 1.0 : 0)];
        var patients = new PatientTable(["age"], new double[100], Outcomes.Survival([.. died.Select(one => 2 - one)], died));
        Assert.That(1 - Math.Exp(-BaselineOf([0], [patients]).At(1)), Is.EqualTo(0.44).Within(0.01));
    }

    [Test]
    public void A_job_can_choose_the_horizon_but_not_one_long_after_the_last_patient()
    {
        // Ten of 1,000 patients die each day. The observation ends after 28 days.
        double[] days = [.. Enumerable.Range(0, 1000).Select(k => Math.Min(28, (k + 0.5) / 10))];
        var patients = new PatientTable(["age"], new double[1000], Outcomes.Survival(days, [.. days.Select(day => day < 28 ? 1.0 : 0)]));
        var baseline = BaselineOf([0], [patients], horizon: 28);
        Assert.That(1 - Math.Exp(-baseline.At(baseline.Horizon)), Is.EqualTo(0.28).Within(0.002));
        Assert.That(BaselineOf([0], [patients], horizon: 365).Horizon, Is.EqualTo(30));
    }

    [Test]
    public void A_death_on_the_first_day_raises_the_baseline()
    {
        PatientTable At(double first) => new(["age"], [1, 2, 3, 4], Outcomes.Survival([first, 2, 3, 4], [1, 0, 1, 0]));
        Assert.That(BaselineOf([0], [At(0)]).At(1), Is.EqualTo(-Math.Log(0.75)).Within(0.005));
        Assert.That(() => BaselineOf([0], [new PatientTable(["age"], [1, 2], Outcomes.Survival([0, 0], [1, 0]))]),
            Throws.Nothing);
    }

    private static SecondOrderModel ModelOf(OutcomeKind outcome, int features) => outcome switch
    {
        OutcomeKind.Binary => new LogisticRegression(features),
        OutcomeKind.Real => new LinearRegression(features),
        _ => new CoxRegression(features),
    };
}
