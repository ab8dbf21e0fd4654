using FedActors.Core.Faults;
using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>The column <c>hospital</c>. <see cref="EqualToRTests"/> compares its estimates with R's.</summary>
public sealed class HospitalColumnTests
{
    private const string Logistic = "analysis = regression, family = binomial";
    private const string Noise = "privacy { mode = patient-distributed, epsilon = 8 }";

    [TestCase("['Lyon', 'bern', 'Zug', 'aarau']", "bern Lyon Zug")]
    [TestCase("[10, 2, 1, 9]", "2 9 10")]
    public async Task The_levels_have_the_order_of_R_and_the_first_is_the_reference(string names, string others)
    {
        var result = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ hospital\"",
            $"SELECT {names}[ascii(hospital) - 96] AS hospital, sick FROM 'ward.csv'");

        Assert.That(result.Terms.Skip(1).Select(term => term.Name),
            Is.EqualTo(others.Split(' ').Select(name => $"hospital{name}")));
        Assert.That(result.Warnings, Is.Empty);
    }

    [TestCase("cox", "died")]
    [TestCase("fine-gray, etype = 1", "cause")]
    public async Task A_model_that_is_stratified_by_hospital_warns_that_its_main_effect_is_aliased(
        string family, string status)
    {
        var job = $"analysis = regression, family = {family}, formula = \"Surv(days, {status}) ~ age";

        var with = await Paper.RunAsync($"{job} + hospital\"");
        var without = await Paper.RunAsync($"{job}\"");

        Assert.That(with.Terms[0].Estimate, Is.EqualTo(without.Terms[0].Estimate).Within(1e-9));
        Assert.That(with.Terms.Skip(1).Select(term => term.Estimate), Has.Exactly(3).Null);
        Assert.That(with.Warnings.Select(warning => warning.Code), Does.Contain(RegressionFaults.Aliased.Code()));
    }

    [TestCase("family = negative-binomial, formula = \"visits ~ age + hospital\"")]
    [TestCase("family = piecewise-exponential, formula = \"Surv(days, died) ~ hospital\", times = [90, 200]")]
    [TestCase("family = binomial, formula = \"sick ~ crp + hospital\", mice { m = 2, maxit = 1 }")]
    [TestCase("family = binomial, formula = \"sick ~ arm + hospital\", effects = arm, test = lrt")]
    [TestCase("family = binomial, formula = \"sick ~ hospital\", firth = on")]
    [Category("Slow")]
    public async Task The_other_methods_estimate_each_hospital(string keys)
    {
        var result = await Paper.RunAsync($"analysis = regression, {keys}");

        var own = result.Terms.Where(term => term.Name.StartsWith("hospital", StringComparison.Ordinal));
        Assert.That(own.Select(term => term.StandardError), Has.Exactly(3).Positive);
    }

    [Test]
    public async Task Each_hospital_has_its_curve_and_the_stratified_test_says_that_it_cannot_compare_them()
    {
        var result =
            await Paper.RunAsync("analysis = survival, formula = \"Surv(days, died) ~ hospital\", times = [90]");

        Assert.That(result.Curves.Select(curve => curve.Group).Distinct(), Has.Exactly(4).StartsWith("hospital="));
        Assert.That(result.Tests!.Value.Single().P, Is.NaN);
        Assert.That(result.Warnings.Select(warning => warning.Text), Has.Some.Contain("never occur together"));
    }

    [Test]
    public async Task A_table_by_hospital_has_every_hospital_and_all_columns_do_not_include_it()
    {
        const string Ten = "SELECT 'h' || (row_number() OVER () % 10) AS hospital, age FROM 'ward.csv'";

        var divided = await Paper.RunAsync("analysis = describe, by = hospital", Ten);
        var plain = await Paper.RunAsync("analysis = describe, where = \"hospital != 'h1'\"", Ten);

        Assert.That(ResultNumbers.List(divided)["patients///patients/hospital=h9"], Is.EqualTo(60));
        Assert.That(ResultNumbers.List(plain).Keys, Has.None.StartsWith("patients/hospital/"));
    }

    [TestCase("where = \"hospital == 'a'\"", "")]
    [TestCase("variables.own.is = \"hospital == 'a'\", populations.few.where = own, population = few", "")]
    [TestCase("variables.own.is = \"factor(hospital, levels = c('b', 'a'))\"", " + own")]
    public async Task A_job_that_selects_hospitals_by_name_may_keep_fewer_than_three(string keys, string terms)
    {
        var result = await Paper.RunAsync($"{Logistic}, formula = \"sick ~ age{terms}\", {keys}");

        Assert.That(result.Patients!.Hospitals, Is.LessThan(3));
    }

    [Test]
    public void Too_few_hospitals_still_end_a_job_that_has_the_term_and_selects_by_another_column()
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => Paper.RunAsync(
            $"{Logistic}, formula = \"sick ~ hospital\", where = early",
            "SELECT *, hospital < 'c' AS early FROM 'ward.csv'"))!;

        Assert.That(refusal.Faults[0].Number, Is.EqualTo(PrivacyFaults.HospitalsBelowPolicy));
    }

    [Test]
    public async Task Hospitals_that_a_filter_excludes_still_add_their_share_of_the_noise()
    {
        const string Job = $"analysis = describe, inputs = [smokes], {Noise}";

        var all = await Paper.RunAsync(Job);
        var one = await Paper.RunAsync($"{Job}, where = \"hospital == 'a'\"");
        var exact = await Paper.RunAsync("analysis = describe, inputs = [smokes], where = \"hospital == 'a'\"");

        Assert.That(one.Patients!.Noise, Is.EqualTo(all.Patients!.Noise));
        Assert.That(one.Privacy.Shares, Is.EqualTo(all.Privacy.Shares));
        Assert.That(one.Patients.Used, Is.EqualTo(exact.Patients!.Used).Within(10));
    }

    [Test]
    public async Task A_model_with_the_input_hospital_predicts_for_no_other_hospital()
    {
        var outcome = await Paper.RunAsync("inputs = [hospital], target = sick");
        var plan = TrainedModel.ReadPlan(outcome);
        var model = new TrainedModel("job", plan, GlobalModel.Of(new double[plan.Layout.Length]), Sha256: "");

        Assert.That(model.Predict(OneRowAt("b")), Has.Length.EqualTo(1));
        Assert.That(() => model.Predict(OneRowAt("z")), Throws.InstanceOf<FaultException>());

        static Table OneRowAt(string hospital) => new([new Column("hospital", [0], [hospital])], Rows: 1);
    }

    [TestCase("")]
    [TestCase("hospital != 'a'")]
    [TestCase("(hospital %in% c('b', 'd')) & !is.na(sick)")]
    [Category("Slow")]
    public async Task A_regression_with_noise_estimates_each_hospital_that_the_filter_keeps(string where)
    {
        const string Many = "SELECT hospital, sick FROM 'ward.csv', range(100)";
        var job = $"{Logistic}, formula = \"sick ~ hospital\", where = \"{where}\"";

        var noisy = await Paper.RunWithSeedAsync($"{job}, {Noise}", Many, seed: 1);
        var exact = await Paper.RunAsync(job, Many);

        Assert.That(noisy.CountHospitals(), Is.EqualTo(exact.CountHospitals()));

        Assert.That(noisy.Terms.Select(term => term.Estimate),
            Is.EqualTo(exact.Terms.Select(term => term.Estimate)).Within(0.1));
    }
}
