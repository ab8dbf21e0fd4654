using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Tests.Models;

public sealed class BaselineTests
{
    [Test]
    public void The_baseline_is_close_to_Breslows_which_needs_the_time_of_every_event(
        [Values("100", "500", "1000")] string time, [Values] bool entersLate)
    {
        var (model, hospitals) = (new CoxRegression(3), ReferencePatients.Hospitals(OutcomeKind.Survival, entersLate: entersLate));
        var weights = OneTableFit.Minimise(model, PatientTable.Concat(hospitals), l2: 0);
        var baseline = BaselineOf(weights, hospitals);
        var expected = ReferencePatients.Of(entersLate ? "baseline with entry" : "baseline", time).Value;
        Assert.That(baseline.At(double.Parse(time)), Is.EqualTo(expected).Within(entersLate ? 10 : 5).Percent);
        Assert.That(baseline.Times, Has.Length.AtMost(100).And.Contain(baseline.Horizon));
    }

    private static Baseline BaselineOf(
        double[] weights, IEnumerable<PatientTable> hospitals, double? horizon = null)
    {
        var question = new BaselineQuestion(new ShortForm([], new TargetPlan()), [.. weights]) { Wanted = horizon };
        var sums = new double[question.Length];
        foreach (var patients in hospitals)
            question.Count(patients, sums);
        return question.Read(sums);
    }

    [Test]
    public void Dividing_a_follow_up_into_periods_does_not_change_the_baseline()
    {
        var whole = new PatientTable(["age"], [1, 2], Outcomes.Survival([43, 77], [1, 1], entries: [11, 13]));
        var periods = new PatientTable(["age"], [1, 2, 2], Outcomes.Survival([43, 47, 77], [1, 0, 1], entries: [11, 13, 47]));
        Assert.That(BaselineOf([0.3], [periods]).At(80), Is.Positive.And.EqualTo(BaselineOf([0.3], [whole]).At(80)).Within(1e-12));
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
    public void A_job_can_choose_the_horizon_but_not_one_after_the_last_patient()
    {
        // Ten of 1,000 patients die each day. The observation ends after 28 days.
        double[] days = [.. Enumerable.Range(0, 1000).Select(k => Math.Min(28, (k + 0.5) / 10))];
        var patients = new PatientTable(["age"], new double[1000], Outcomes.Survival(days, [.. days.Select(day => day < 28 ? 1.0 : 0)]));
        var baseline = BaselineOf([0], [patients], horizon: 28);
        Assert.That(1 - Math.Exp(-baseline.At(baseline.Horizon)), Is.EqualTo(0.28).Within(0.002));
        Assert.That(BaselineOf([0], [patients], horizon: 29).Horizon, Is.EqualTo(25));
    }

    [Test]
    public void A_death_on_the_first_day_raises_the_baseline()
    {
        PatientTable At(double first) => new(["age"], [1, 2, 3, 4], Outcomes.Survival([first, 2, 3, 4], [1, 0, 1, 0]));
        Assert.That(BaselineOf([0], [At(0)]).At(1), Is.EqualTo(-Math.Log(0.75)).Within(0.005));
        Assert.That(() => BaselineOf([0], [new PatientTable(["age"], [1, 2], Outcomes.Survival([0, 0], [1, 0]))]),
            Throws.Nothing);
    }
}
