using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Newton;

public sealed class ExactFitTests
{
    private static readonly PatientTable[] Sick = ReferencePatients.Hospitals(OutcomeKind.Binary);

    [TestCase("logistic", OutcomeKind.Binary)]
    [TestCase("linear", OutcomeKind.Real)]
    [TestCase("softmax", OutcomeKind.Class)]
    [TestCase("cox", OutcomeKind.Survival)]
    [TestCase("cox with entry", OutcomeKind.Survival)]
    [TestCase("logistic by patient", OutcomeKind.Binary)]
    [TestCase("linear by patient", OutcomeKind.Real)]
    [TestCase("cox by patient", OutcomeKind.Survival)]
    [TestCase("cox with entry by patient", OutcomeKind.Survival)]
    public async Task The_terms_of_three_hospitals_are_those_that_R_computes_from_all_patients(
        string what, OutcomeKind outcome)
    {
        var result =
            await FitAsync(ReferencePatients.Hospitals(outcome, what.Contains("patient"), what.Contains("entry")));

        Assert.That(result.Converged, Is.True);
        Assert.That(result.Terms.Select(term => term.Name), Is.EqualTo(ReferencePatients.ListNames(what)));
        foreach (var term in result.Terms)
        {
            var (value, error) = ReferencePatients.Of(what, term.Name);
            // R's multinom is the least exact of the references.
            var tolerance = (outcome == OutcomeKind.Class ? 1e-4 : 1e-6) * error;
            Assert.That(term.Estimate, Is.EqualTo(value).Within(tolerance), term.Name);
            Assert.That(term.StandardError, Is.EqualTo(error).Within(tolerance), term.Name);
            Assert.That(term.P, Is.EqualTo(ReferencePatients.ReadP(what, term.Name)).Within(0.1).Percent, term.Name);
        }
    }

    [Test]
    public async Task The_unit_of_an_input_changes_only_its_own_term(
        [Values(OutcomeKind.Binary, OutcomeKind.Real, OutcomeKind.Class, OutcomeKind.Survival)] OutcomeKind outcome,
        [Values(1e-10, 1e13)] double unit)
    {
        var hospitals = ReferencePatients.Hospitals(outcome);
        var usual = await FitAsync(AddInput(hospitals, (table, row) => Math.Sqrt(table.Row(row)[1])));
        var extreme = await FitAsync(AddInput(hospitals, (table, row) => unit * Math.Sqrt(table.Row(row)[1])));

        Assert.That(extreme.Terms[^1].Estimate * unit, Is.EqualTo(usual.Terms[^1].Estimate).Within(1e-8));
        Assert.That(extreme.Terms.Select(term => term.P!.Value),
            Is.EqualTo(usual.Terms.Select(term => term.P!.Value)).Within(1e-8));
    }

    [TestCase(1e-15, "too small")]
    [TestCase(1e25, "too large")]
    public void A_scale_that_a_sum_cannot_hold_is_refused(double unit, string cause) =>
        Assert.That(() => FitAsync(AddInput(Sick, (_, row) => unit * row)),
            Throws.InstanceOf<FaultException>().With.Message.Contains("FA-4063").And.Message.Contains(cause));

    [Test]
    public async Task An_input_whose_patients_have_one_outcome_is_named_and_has_no_estimate(
        [Values(OutcomeKind.Binary, OutcomeKind.Class, OutcomeKind.Survival)] OutcomeKind outcome,
        [Values(0, 1)] int side)
    {
        var result = await FitAsync(AddInput(ReferencePatients.Hospitals(outcome),
            (table, row) => table.Labels[row] == 0 && row % 3 == 0 ? side : 1 - side));

        Assert.That(result.Converged, Is.False);
        Assert.That(result.Warnings.Single().Code, Is.EqualTo("FA-4060"));
        Assert.That(result.Warnings[0].Text, Does.Contain("extra'").And.Not.Contain("age'"));
        Assert.That(result.Terms[^1].Estimate, Is.Null);
        Assert.That(result.Terms[^2].StandardError, Is.Positive);
        Assert.That(result.Terms[^1].P, Is.Null);
    }

    [Test]
    public async Task A_number_that_divides_the_outcomes_completely_is_named()
    {
        var result = await FitAsync(AddInput(Sick, (table, row) => (2 * table.Labels[row] - 1) * (row + 0.1)));
        Assert.That(result.Warnings.Single().Text, Does.StartWith("Separation").And.Contain("'extra'"));
    }

    [Test]
    public async Task The_sign_of_the_first_patient_who_dies_is_named_although_its_first_step_is_huge()
    {
        double[] days = [.. Enumerable.Range(1, 2000)];
        var patients =
            new PatientTable(["sign"], [1, .. new double[1999]], Outcomes.Survival(days, [.. days.Select(_ => 1.0)]));
        Assert.That((await FitAsync([patients])).Warnings.Single().Code, Is.EqualTo("FA-4060"));
    }

    [Test]
    public async Task One_extreme_value_is_not_taken_for_separation()
    {
        var result = await FitAsync(AddInput(Sick, (table, row) =>
            row == table.Labels.IndexOf(1.0) ? 1e6 : row % 3 + table.Labels[row]));
        Assert.That((result.Converged, result.Warnings.Length), Is.EqualTo((true, 0)));
    }

    [Test]
    public async Task A_penalty_removes_the_p_values_and_does_not_hide_separation()
    {
        var result = await FitAsync(AddInput(Sick, (table, row) => row % 3 == 0 ? table.Labels[row] : 0), l2: 1);

        Assert.That(result.Converged, Is.True);
        Assert.That(result.Terms.Select(term => term.P), Is.All.Null);
        Assert.That(result.Warnings.Single().Text, Does.StartWith("The penalty determines the size of 'extra'."));
        Assert.That(result.Methods, Has.Some.Contains("training.l2 = 0").And.Some.Contains("evaluation.held-out = 0"));
    }

    [TestCase("logistic", OutcomeKind.Binary)]
    [TestCase("linear", OutcomeKind.Real)]
    [TestCase("cox", OutcomeKind.Survival)]
    public async Task An_input_that_follows_from_earlier_ones_is_named_and_left_out(string what, OutcomeKind outcome)
    {
        var result = await FitAsync(AddInput(ReferencePatients.Hospitals(outcome),
            (table, row) => 3 + 0.7 * table.Row(row)[0] - table.Row(row)[2]));

        Assert.That(result.Warnings.Single().Text, Does.Contain("aliased: 'extra'."));
        Assert.That(result.Terms[^1].Estimate, Is.Null);
        Assert.That(result.Terms[^2].P, Is.EqualTo(ReferencePatients.ReadP(what, "female")).Within(1e-7));
    }

    [Test]
    public async Task Cox_names_an_input_that_varies_within_no_hospital([Values(0, 1)] double l2)
    {
        var hospitals = AddInput(ReferencePatients.Hospitals(OutcomeKind.Survival), (table, _) => table.Rows / 7.0);
        var warnings = (await FitAsync(hospitals, l2)).Warnings;
        Assert.That(warnings.Select(warning => warning.Code), Is.EqualTo(["FA-4061", "FA-4130"]));
        Assert.That(warnings.Select(warning => warning.Text), Is.All.Match("'extra'[.,]"));
    }

    [Test]
    public async Task A_linear_fit_without_any_error_converges()
    {
        var hospitals = AddInput(ReferencePatients.Hospitals(OutcomeKind.Real), (table, row) => table.Labels[row] / 3);
        var result = await FitAsync(hospitals);
        Assert.That(result.Converged, Is.True);
        Assert.That(result.Terms[^1].Estimate, Is.EqualTo(3).Within(1e-12));
    }

    [Test]
    public async Task A_fit_whose_rounds_are_used_up_says_so_and_has_no_estimates()
    {
        var result = await FitAsync(Sick, rounds: 2);
        Assert.That((result.Converged, result.Warnings.Single().Code), Is.EqualTo((false, "FA-4033")));
        Assert.That(result.Terms.Select(term => term.Estimate), Is.All.Null);
    }

    [TestCase(0, true)]
    [TestCase(0.1, false)]
    public async Task One_sum_tells_whether_local_steps_have_reached_the_best_fit(double offset, bool isReached)
    {
        var weights = OneTableFit.Minimise(new LinearModel(OutcomeKind.Binary, 3), PatientTable.Concat(Sick), l2: 0);
        weights[2] += offset;
        var plan = PlanJob(Sick, SameSteps.Take(1, 1, 1, null, l2: 0));

        var result =
            await RunAsync(
                new AnalysisSequence(new GivenWeights(weights), new TrainedRegression(plan, _ => plan)), Sick);

        Assert.That(result.Converged, Is.EqualTo(isReached));
        Assert.That(result.Terms.Select(term => term.P.HasValue), Is.All.EqualTo(isReached));
        Assert.That(result.Warnings.Any(warning => warning.Code == "FA-4033"), Is.Not.EqualTo(isReached));
    }

    [TestCase("logistic", OutcomeKind.Binary)]
    [TestCase("linear", OutcomeKind.Real)]
    [TestCase("softmax", OutcomeKind.Class)]
    [TestCase("cox", OutcomeKind.Survival)]
    [Category("Slow")]
    public async Task A_model_too_wide_for_its_Hessian_reaches_the_same_fit(string what, OutcomeKind outcome)
    {
        var result = await FitAsync(AddInput(ReferencePatients.Hospitals(outcome), (_, _) => 0, copies: 500));

        Assert.That(result.Converged, Is.True);
        Assert.That(result.Methods, Has.Some.Contains("L-BFGS"));
        Assert.That(result.Warnings.Select(warning => warning.Code), Does.Contain("FA-4066"));
        foreach (var name in ReferencePatients.ListNames(what))
        {
            var (value, error) = ReferencePatients.Of(what, name);
            Assert.That(
                result.Terms.Single(term => term.Name == name).Estimate, Is.EqualTo(value).Within(1e-3 * error));
        }
    }

    [Test]
    public async Task A_wide_model_names_a_single_input_that_separates()
    {
        var wide = AddInput(Sick, (_, _) => 0, copies: 500);
        var result = await FitAsync(AddInput(wide, (table, row) => row % 3 == 0 ? table.Labels[row] : 0));
        Assert.That((result.Converged, result.Warnings[0].Code), Is.EqualTo((false, "FA-4060")));
    }

    [Test]
    public void A_sum_keeps_a_tiny_number_between_two_huge_ones()
    {
        var totals = new double[MultiWordEncoding.GetLength(1)];
        foreach (var number in (double[])[1e39, -Math.PI * 1e-20, -1e39])
        {
            var answer = new double[totals.Length];
            MultiWordEncoding.Write([number], answer);
            totals = [.. totals.Zip(answer, (total, digit) => total + digit)];
        }
        Assert.That(MultiWordEncoding.Read(totals)!.Single(), Is.EqualTo(-Math.PI * 1e-20));
    }

    private static PatientTable[] AddInput(
        PatientTable[] hospitals, Func<PatientTable, int, double> value, int copies = 1) =>
    [
        .. from table in hospitals
           let rows = Enumerable.Range(0, table.Rows)
           let values = rows.SelectMany(
               row => table.Row(row).ToArray().Concat(Enumerable.Repeat(value(table, row), copies)))
           select new PatientTable([.. table.FeatureNames, .. Enumerable.Range(0, copies).Select(
               k => copies == 1 ? "extra" : $"copy{k}")], [.. values],
               table.Outcomes, [.. rows.Select(table.GetUnit)]),
    ];

    private static Task<JobResult> FitAsync(PatientTable[] hospitals, double l2 = 0, int rounds = 500)
    {
        var plan = PlanJob(hospitals, SameSteps.Take(rounds, 1, 1, null, l2).As(Algorithm.Newton));
        return RunAsync(new TrainedRegression(plan, _ => plan), hospitals);
    }

    // The tables are prepared already, so no question reads records.
    private static async Task<JobResult> RunAsync(IAnalysis fit, PatientTable[] hospitals)
    {
        var patients = Array.ConvertAll(hospitals, table => new ModelPatients(null!, null!, new TabularTrainer(table)));
        return (await DirectFederation.RunAsync(TestPlans.Small().Open(_ => fit), patients)).Result;
    }

    private static TrainingPlan PlanJob(PatientTable[] hospitals, TrainingAlgorithm training)
    {
        var outcome = hospitals[0].Outcomes.Kind;
        var kind = Enum.GetValues<ModelKind>().First(one => ModelTraits.Of(one).Outcomes.SequenceEqual([outcome]));
        var model = new ModelPlan(kind, hospitals[0].FeatureNames)
        {
            Outcome = outcome,
            Classes = outcome == OutcomeKind.Class ? ["0", "1", "2"] : [],
        };
        model = model.WithPlainForm();
        if (!hospitals[0].Outcomes.Entries.IsEmpty)
            model = model.With(model.Design with { Target = model.Design.Target with { Start = "entry" } });
        return TestPlans.Small(patients: 0).Bind() with { Model = model, Algorithm = training };
    }

    private sealed class GivenWeights(double[] weights) : IAnalysis
    {
        public AnalysisLimits Limits { get; } = new(MaxRounds: 0);

        public AnalysisState Start(AnalysisState before) => before with { Weights = GlobalModel.Of(weights) };

        public Step? NextStep(AnalysisState state) => null;

        public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state;

        public JobResult Finish(AnalysisState state, JobResult result) => result;
    }
}
