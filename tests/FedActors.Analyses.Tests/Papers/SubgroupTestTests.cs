using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>A test without noise by hospital, class and subgroup, and its AUROC within hospitals.</summary>
public sealed class SubgroupTestTests
{
    private const string Score = "analysis = validate, target = sick, prediction = \"plogis(x / 10 - 5)\"";

    private static readonly Patient[] Patients = [.. Enumerable.Range(0, 600).Select(Patient.Draw)];

    [Test]
    public async Task Each_subgroup_has_the_figures_of_its_own_patients()
    {
        var result = await RunAsync($"{Score}, subgroups = [hospital, sex], evaluation.threshold = 0.5");

        var rows = PerformanceRow.Table.Read(result);
        Assert.That(rows.Select(row => row.Level), Is.EqualTo(["", "h0", "h1", "h2", "F", "M"]));
        foreach (var row in rows)
        {
            var own = Patients.Where(one => row.Level == "" || row.Level == one.Hospital || row.Level == one.Sex);
            var sick = own.Where(one => one.IsSick).ToList();
            Assert.That(row.Patients, Is.EqualTo(result.SmallCounts.Round(own.Count())));
            Assert.That(row.Events, Is.EqualTo(result.SmallCounts.Round(sick.Count)));
            Assert.That(row.Auroc, Is.EqualTo(ListPairs(own, one => one.IsSick).Average()).Within(1e-9));
            Assert.That(row.Sensitivity, Is.EqualTo(sick.Average(one => one.X >= 50 ? 1.0 : 0)).Within(1e-9));
        }
    }

    [Test]
    public async Task A_subgroup_has_the_interval_of_a_test_that_selects_only_its_patients()
    {
        var divided = await RunAsync($"{Score}, subgroups = [sex]");
        var selected = await RunAsync($"{Score}, where = \"sex == 'F'\"");

        var women = PerformanceRow.Table.Read(divided).Single(row => row.Level == "F");
        Assert.That(women.AurocLow, Is.EqualTo(selected.Metrics!.AurocInterval!.Value.Low).Within(1e-9));
    }

    [Test]
    public async Task The_AUROC_within_hospitals_weights_each_hospital_by_its_cases()
    {
        var result = await RunAsync(Score);

        var weighted = Patients.GroupBy(one => one.Hospital)
            .Sum(own => own.Count(one => one.IsSick) * ListPairs(own, one => one.IsSick).Average());
        var cases = Patients.Count(one => one.IsSick);
        Assert.That(result.Metrics!.AurocWithinHospitals, Is.EqualTo(weighted / cases).Within(1e-12));
        Assert.That(ListCodes(result), Has.None.EqualTo(EvaluationFaults.AurocRewardsHospitals.Code()));
    }

    [Test]
    public async Task A_score_that_only_recognises_the_hospital_is_warned_of()
    {
        var result = await RunAsync(Score, "hospital, x % 7 + if(hospital = 'h0', 80, 10) AS x, "
            + "if(hospital = 'h0', n % 5 > 0, n % 5 = 0) AS sick");

        Assert.That(result.Metrics!.Auroc, Is.GreaterThan(0.7));
        Assert.That(result.Metrics!.AurocWithinHospitals, Is.EqualTo(0.5).Within(0.06));
        Assert.That(ListCodes(result), Has.One.EqualTo(EvaluationFaults.AurocRewardsHospitals.Code()));
    }

    [Test]
    public async Task Small_levels_and_a_few_missing_values_keep_a_row_without_figures()
    {
        var result = await RunAsync($"{Score}, subgroups = [hospital, sex]",
            "if(n < 3, 'tiny', hospital) AS hospital, if(n > 597, NULL, sex) AS sex, x, sick");

        var rows = PerformanceRow.Table.Read(result);
        Assert.That(rows.Where(row => double.IsNaN(row.Auroc)).Select(row => row.Level),
            Is.EqualTo(["tiny", "(missing)"]));
        Assert.That(rows[0].Patients.Value, Is.EqualTo(600));
        Assert.That(ListCodes(result), Has.Exactly(2).EqualTo(EvaluationFaults.SubgroupsChanged.Code()));
    }

    [Test]
    [Category("Slow")]
    public async Task A_training_tests_each_class_in_subgroups_that_are_no_inputs()
    {
        var result = await RunAsync(
            "model.kind = softmax, inputs = [x], target = grade, evaluation.subgroups = [sex], minimum-count = 1",
            "hospital, sex, x, n % 2 = 0 AS held_out, if(sick, 'high', if(n % 5 < 2, 'low', 'mid')) AS grade");

        // The probability of "high" rises with x.
        var women = Patients.Where(one => one is { Sex: "F", IsHeldOut: true }).ToList();
        var rows = PerformanceRow.Table.Read(result).Where(row => row.Level == "F").ToList();
        var high = rows.Single(row => row.Class == "high");
        Assert.That(high.Patients.Value, Is.EqualTo(women.Count(one => one.IsSick)));
        Assert.That(high.Auroc, Is.EqualTo(ListPairs(women, one => one.IsSick).Average()).Within(1e-3));
        Assert.That(rows[0].Auroc, Is.EqualTo(rows.Skip(1).Average(row => row.Auroc)).Within(1e-12));
        Assert.That(result.Metrics!.AurocWithinHospitals, Is.EqualTo(result.Metrics!.MacroAuroc).Within(0.02));
    }

    [TestCase("model.kind = linear-regression, target = sbp")]
    [TestCase("model.kind = cox, target { time = days, event = died }")]
    [Category("Slow")]
    public async Task A_subgroup_of_all_patients_has_the_metric_of_a_number_or_of_survival(string model)
    {
        var result = await Paper.RunAsync($"{model}, inputs = [age], evaluation.subgroups = [\"age > 0\", sex]");

        var rows = PerformanceRow.Table.Read(result);
        Assert.That(rows.Select(row => double.IsNaN(row.Rmse) ? row.CIndex : row.Rmse), Is.All.Positive);
        var everybody = rows.Single(row => row.Level == "TRUE");
        Assert.That((double[])[everybody.Rmse, everybody.CIndex], Has.One.EqualTo(result.Metrics!.Main).Within(1e-9));
    }

    [Test]
    public void A_subgroup_of_the_target_is_refused()
    {
        var fault = Assert.ThrowsAsync<FaultException>(() => RunAsync($"{Score}, subgroups = [sick]"))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(InputFaults.NotAllowedTogether));
        Assert.That(fault.Where, Does.EndWith("job.subgroups"));
    }

    private static IEnumerable<string> ListCodes(JobResult result) => result.Warnings.Select(warning => warning.Code);

    // 1 for a concordant pair, and a half for a tie.
    private static IEnumerable<double> ListPairs(IEnumerable<Patient> patients, Func<Patient, bool> isCase) =>
        from sick in patients.Where(isCase)
        from well in patients.Where(one => !isCase(one))
        select (1 + Math.Sign(sick.X - well.X)) / 2.0;

    private static Task<JobResult> RunAsync(string keys, string columns = "hospital, sex, x, sick")
    {
        var rows = Patients.Select((one, n) => $"({n}, '{one.Hospital}', '{one.Sex}', {one.X}, {one.IsSick})");
        return Paper.RunAsync(
            keys, $"SELECT {columns} FROM (VALUES {string.Join(", ", rows)}) patients(n, hospital, sex, x, sick)");
    }

    private sealed record Patient(string Hospital, string Sex, int X, bool IsSick, bool IsHeldOut)
    {
        // The measurement tells more in women.
        public static Patient Draw(int n)
        {
            var isWoman = n / 3 % 3 == 0;
            var x = n * 37 % 100;
            var chance = n * n % 101;
            var isSick = x + chance * (isWoman ? 1 : 2) > (isWoman ? 100 : 150);
            return new Patient($"h{n % 3}", isWoman ? "F" : "M", x, isSick, n % 2 == 0);
        }
    }
}
