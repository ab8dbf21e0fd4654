using System.Text;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Patients;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;

namespace FedActors.Simulation.Tests;

/// <summary>The rules of docs/concepts/disclosure-control.md, and the attacks of the second security audit that they
/// stop.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class DisclosureTests : IDisposable
{
    private const string Train = "target = died, training { algorithm = fedavg, rounds = 2 }";
    private const string Describe = "analysis = describe";
    private const string Boolean = "type = boolean";

    private readonly AuditedHospitals _hospitals = new();

    public void Dispose() => _hospitals.Dispose();

    // The audit's model-leak: one weight for each name listed the patients with their HIV status. Here the hospitals
    // even declare the names.
    [Test]
    public async Task A_model_gets_no_weight_for_the_name_of_a_patient()
    {
        _hospitals.X = "'person-' || range";
        _hospitals.DeclaredX = DeclareValues("person-", 1200);

        var result = await _hospitals.RunAsync(
            "target = hiv, inputs = [age, x], training { algorithm = fedavg, rounds = 1 }");

        Assert.That(TrainedModel.ReadPlan(result).Features, Is.EqualTo(["age"]));
        Assert.That(result.Warnings.Select(warning => warning.Text), Has.One.Contain("'x' is left out of the model."));
    }

    // The third audit's whole-table comes first: its one step carried all rows.
    [TestCase("model { kind = mlp, hidden = [4000], activation = relu }, inputs.age {}\n"
        + "training { rounds = 1, local-steps = 1, learning-rate = 10, l2 = 0 }")]
    [TestCase("inputs = [age], training { algorithm = fedavg, rounds = 1 }")]
    [TestCase("inputs = [age], training { algorithm = fedadam, rounds = 1 }")]
    public void A_new_policy_refuses_all_training_by_gradient_steps_without_noise_before_any_sum(string keys)
    {
        _hospitals.MaximumAccess = AccessLevel.Planned;

        var refusal = Fail($"target = died\n{keys}");

        Assert.That((refusal.Faults[0].Number, refusal.ExitCode),
            Is.EqualTo((StudyFaults.AccessAbovePolicy, ExitCode.Refused)));
        Assert.That(_hospitals.Answers, Is.Empty);
    }

    [Test]
    public async Task Only_a_model_from_gradient_steps_without_noise_warns_first_that_it_can_contain_rows()
    {
        _hospitals.X = "(range < 3)::int";
        var trained = await _hospitals.RunAsync($"{Train}, inputs = [age, x]");
        _hospitals.MaximumAccess = AccessLevel.Planned;
        var exact = await _hospitals.RunAsync("target = died, inputs = [age, x]");

        Assert.That($"{trained.Warnings[0]}", Does.StartWith("FA-4104: This model can contain your patients' rows."));
        Assert.That(exact.Warnings.Select(warning => warning.Code), Is.Not.Empty.And.No.Member("FA-4104"));
    }

    // 480 patients train. A job's own number of patients does not count.
    [TestCase("patients-per-coefficient = 161, patients = 100000", "fewer than 161 patients per")]
    [TestCase("patients-per-coefficient = 2", "patients-per-coefficient requires at least 3")]
    public void An_exact_fit_of_train_needs_enough_patients_for_each_coefficient(string keys, string cause)
    {
        var refusal = Fail($"target = died, inputs = [age, crea], {keys}");

        Assert.That(refusal.Message, Does.StartWith("FA-4100").And.Contain(cause));
        Assert.That(refusal.ExitCode, Is.EqualTo(ExitCode.Refused));
        Assert.That(_hospitals.Answers.Select(answer => answer.Question), Has.No.Member("FitQuestion"));
    }

    [Test]
    public async Task An_exact_fit_of_train_runs_with_just_enough_patients_for_each_coefficient()
    {
        var result = await _hospitals.RunAsync("target = died, inputs = [age, crea], patients-per-coefficient = 160");

        Assert.That(result.Converged, Is.True);
    }

    // The second half of model-leak, and one-patient: a job for the oldest patient alone.
    [TestCase("model.kind = linear-regression, training.algorithm = newton, target = crea, inputs = [age]")]
    [TestCase($"{Describe}, inputs = [crea, hiv]")]
    public void A_filter_for_one_patient_ends_the_job_after_the_count(string job) =>
        AssertEndsAfterCount($"{job}, where = \"age > 96\"", "selects fewer than 5");

    [TestCase("inputs = [crea], by = x", "can use fewer than 5")]
    public void No_other_way_leads_to_one_patient(string keys, string cause)
    {
        _hospitals.X = "if(range = 201, 7, NULL)";

        AssertEndsAfterCount($"{Describe}\n{keys}", cause);
    }

    [Test]
    public void A_job_cannot_lower_the_minimum_count_of_the_hospitals()
    {
        _hospitals.MaximumAccess = AccessLevel.Planned;

        var refusal = Fail($"{Describe}, minimum-count = 1, where = \"age > 96\"");

        Assert.That(
            (refusal.Faults[0].Number, refusal.ExitCode),
            Is.EqualTo((StudyFaults.AccessAbovePolicy, ExitCode.Refused)));
        Assert.That(_hospitals.Answers, Is.Empty);
    }

    [TestCase("age > 96.5", "not a multiple of 1")]
    [TestCase("crea > 55", "no step")]
    public void A_hospital_cuts_a_column_only_at_its_declared_steps(string filter, string cause)
    {
        var job = Read(Describe);
        var filtered = job with { Settings = job.Settings with { Where = filter } };

        Assert.That(() => JobColumns.Admit(Open(filtered), new DataDictionary(job.Dictionary)),
            Throws.TypeOf<FaultException>().With.Message.StartsWith("FA-1070").And.Message.Contains(cause));
    }

    // The audit's whole-table: the possible values of a measurement were the groups of a table.
    [Test]
    public async Task Groups_of_single_patients_get_no_figures_in_a_table()
    {
        _hospitals.X = "'v' || least(range, 7)";
        _hospitals.DeclaredX = DeclareValues("v", 8);
        const string Job = $"{Describe}, target = x, inputs = [age, sex, hiv]";

        var result = await _hospitals.RunAsync(Job);

        var ofSingles = PatientsRow.Table.Read(result).SelectMany(row => row.Groups.Take(7));
        Assert.That(ofSingles.Select(figure => figure.Value), Is.All.AnyOf(double.NaN, 0.0));
        Assert.That(ListCounts(result), Has.None.InRange(1, 7));
    }

    [Test]
    public void Hospitals_and_a_simulation_refuse_a_table_with_too_many_cells()
    {
        _hospitals.X = "'v' || range";
        _hospitals.DeclaredX = DeclareValues("v", 3400);
        const string Job = $"{Describe}, target = died, inputs = [x]";

        var simulated = Assert.Throws<FaultException>(() => SimulateDescription(_hospitals.WriteJob(Job)))!;

        foreach (var refusal in (FaultException[])[Fail(Job), simulated])
            Assert.That((refusal.Faults[0].Number, refusal.ExitCode),
                Is.EqualTo((JobFaults.TableTooLarge, ExitCode.Refused)));
        Assert.That(_hospitals.Answers, Is.Empty);
    }

    // The audit's refusal: "a, c refused" told that b treats the person.
    [Test]
    public void The_end_of_a_job_does_not_tell_where_a_patient_is_or_whether_she_exists()
    {
        var ends = new List<string>();
        foreach (var patient in (int[])[1, 201, 999])
        {
            _hospitals.X = $"(range = {patient})::int";
            ends.Add(Fail($"{Train}, inputs = [age], where = \"x == 1\"").Message);
        }

        Assert.That(ends, Is.All.EqualTo(ends[0]).And.All.StartsWith("FA-2076"));
    }

    [TestCase("fedavg")]
    [TestCase("newton")]
    public async Task A_hospital_without_selected_patients_takes_part_as_it_does_in_a_simulation(string algorithm)
    {
        SpreadOverFourHospitals();
        var job = $"target = died, inputs = [age], where = \"x >= 1\", training {{ algorithm = {algorithm}, "
            + "rounds = 8 }";

        var result = await _hospitals.RunAsync(job);
        var simulated = await SimulationRun.RunAsync(_hospitals.WriteJob(job), new Silence(), default);

        Assert.That(result.Steps.Select(step => step.Hospitals), Has.All.EqualTo((string[])["a", "b", "c", "d"]));
        Assert.That(result.Metrics, Is.Not.Null);
        Assert.That(result.Warnings.Select(warning => warning.Code), Has.None.EqualTo(JobFaults.NotFinite.Code()));
        Assert.That(simulated.Summary.WeightsSha256, Is.EqualTo(result.WeightsSha256));
    }

    // The first job ends by itself. The second one lowers its own limit, so the hospitals must refuse it.
    [TestCase(4, "The filter on 'x' selects no patient")]
    [TestCase(3, "refused")]
    public void A_job_ends_after_the_count_if_fewer_hospitals_give_patients_than_the_policy_wants(int min, string says)
    {
        SpreadOverFourHospitals();
        _hospitals.MinimumHospitals = 4;

        var end = Fail("analysis = regression, family = binomial, formula = \"died ~ age\", where = \"x >= 1\"\n"
            + $"participation.minimum = {min}");

        Assert.That(end.Message, Does.StartWith("FA-6016").And.Contain("but only 3 contributed").And.Contain(says));
        Assert.That((end.ExitCode, _hospitals.Answers.Count), Is.EqualTo((ExitCode.Refused, 4)));
    }

    [Test]
    public void A_target_that_one_hospital_cannot_learn_ends_the_job_on_the_total()
    {
        _hospitals.X = "if(range = 201, 0.5, range % 2)";
        _hospitals.DeclaredX = "type = number, minimum = 0, maximum = 1";

        var end = Fail("target = x, inputs { age {} }");

        Assert.That(end.Message, Does.StartWith("FA-2005").And.Not.Contains("refused"));
        Assert.That(_hospitals.Answers, Has.Count.EqualTo(3));
    }

    [TestCase("inputs = [age]", 1, TestName = "A rare outcome ends a job with open inputs")]
    [TestCase("patients = 480, inputs { age {} }", 1,
        TestName = "A rare outcome ends a decided job")]
    [TestCase("inputs = [age]", 9, TestName = "A rare outcome ends a job although its patients have many rows")]
    public void A_rare_outcome_ends_the_job(string keys, int visits)
    {
        _hospitals.X = "range < 4";
        _hospitals.DeclaredX = Boolean;
        _hospitals.Visits = visits;

        AssertEndsAfterCount(
            $"target = x, {keys}", "Fewer than 5 patients have x = 1. Each class of the outcome");
    }

    [Test]
    public async Task Five_patients_at_three_hospitals_are_enough()
    {
        _hospitals.X = "range % 120 = 0";
        _hospitals.DeclaredX = Boolean;

        var result = await _hospitals.RunAsync($"{Train}, inputs = [age, x]");

        Assert.That(TrainedModel.ReadPlan(result).Features, Is.EqualTo(["age", "x"]));
    }

    [TestCase("RARE", Boolean, "inputs = [age, x]")]
    [TestCase("NOT (RARE)", Boolean, "inputs { age {}, x {} }")]
    [TestCase("if(RARE, 737, 0)", "type = number", "inputs = [age, x]")]
    [TestCase("if(RARE, range, NULL)", "type = number", "inputs = [age, x]")]
    public async Task A_model_does_not_depend_on_who_has_a_rare_input(string x, string declared, string inputs)
    {
        _hospitals.DeclaredX = declared;
        _hospitals.X = x.Replace("RARE", "range IN (0, 3, 6, 300)", StringComparison.Ordinal);
        var result = await _hospitals.RunAsync($"{Train}, {inputs}");
        var totals = AddUpAnswers();
        var simulated = SimulatedJob.Load(_hospitals.WriteJob($"{Train}, {inputs}"), default);
        _hospitals.X = x.Replace("RARE", "range IN (1, 2, 5, 301)", StringComparison.Ordinal);

        var other = await _hospitals.RunAsync($"{Train}, {inputs}");

        Assert.That(other.ToBytes(), Is.EqualTo(result.ToBytes()));
        Assert.That(AddUpAnswers()[2..], Is.EqualTo(totals[2..]), "The first two sums only count patients.");
        var warning = result.Warnings.Single(one => one.Code == AnalysisFaults.InputsChanged.Code()).Text;
        Assert.That(warning, Does.Contain("'x' is left out of the model."));
        Assert.That(simulated.Notes, Has.No.Member(warning), "The result warns, so no note repeats it.");
    }

    [Test]
    public async Task A_model_has_no_input_for_a_rare_value_an_empty_one_or_for_few_gaps()
    {
        _hospitals.X = "CASE WHEN range < 3 THEN 'rare' WHEN range < 17 THEN NULL WHEN range % "
            + "2 = 0 THEN 'b' ELSE 'c' END";
        _hospitals.DeclaredX = "type = category, values = [empty, b, rare, c]";

        var result = await _hospitals.RunAsync($"{Train}, inputs = [x], minimum-count = 15");

        Assert.That(TrainedModel.ReadPlan(result).Features, Is.EqualTo(["xc"]));
    }

    [Test]
    public async Task A_few_held_out_patients_test_no_model_not_even_during_the_training()
    {
        _hospitals.X = "(range % 5 < 4 OR range = 4)::int";
        const string Job = $"{Train}, inputs = [age], where = \"x == 1\", evaluation {{ every = 1, "
            + "minimum-patients = 1 }";

        var result = await _hospitals.RunAsync(Job);

        Assert.That(result.FindCurve("training")!.Points.Select(point => point[2]), Is.Not.Empty.And.All.NaN);
        Assert.That(result.Steps.Select(step => step.Name), Has.None.AnyOf("evaluate", "test"));
        var selecting = await _hospitals.RunAsync($"{Job}, evaluation {{ keep = best, validation = 0.004 }}");
        Assert.That(selecting.FindCurve("training")!.Points.Select(point => point[2]), Is.Not.Empty.And.All.NaN);
        Assert.That(string.Concat(selecting.Warnings), Does.Contain("It kept the last model"));
    }

    [Test]
    public async Task A_result_has_no_figure_of_a_single_hospital()
    {
        const string Table = $"{Describe}, target = died, inputs = [age, sex, hiv]";
        const string Fit = "target = died, inputs = [sex, hiv], training.algorithm = newton";
        var table = await _hospitals.RunAsync(Table);
        var fit = await _hospitals.RunAsync(Fit);
        _hospitals.Place = "least(range // 50, 2)";

        var otherTable = await _hospitals.RunAsync(Table);
        var otherFit = await _hospitals.RunAsync(Fit);

        Assert.That(ListNumbers(otherTable), Is.EqualTo(ListNumbers(table)).Within(1e-9));
        Assert.That(ListNumbers(otherFit), Is.EqualTo(ListNumbers(fit)).Within(1e-6));
    }

    [TestCase($"{Train}, inputs = [age], where = \"sex == 'F'\"", "sex age died")]
    [TestCase(
        "model.kind = cox, target { time = age, event = died }, inputs = [HIV], training.rounds = 2", "hiv age died")]
    [TestCase($"{Describe}, inputs = [crea]", "crea")]
    [TestCase(Describe, "age crea died hiv sex x")]
    public async Task A_hospital_opens_exactly_the_columns_that_the_limits_name(string job, string columns)
    {
        await _hospitals.RunAsync(job);

        Assert.That(Open(Read(job)).Limits.Columns, Is.EquivalentTo(columns.Split(' ')));
        Assert.That(
            _hospitals.Answers.Select(answer => answer.Columns), Is.Not.Empty.And.All.EquivalentTo(columns.Split(' ')));
    }

    [Test]
    public void The_limits_of_a_program_name_its_files_and_patterns_and_a_pattern_reaches_no_other_entry()
    {
        DeclaredColumn[] declared = [new("f*", ColumnType.Number), new("scan", ColumnType.File)];
        var program = TestPlans.Small().ForScript("own", "weight 3");
        var job = (program with
        {
            Settings = program.Settings with { Dictionary = [.. declared] },
            Train = program.Train with { Target = new() },
        }).Open(AnalysisCatalog.BuiltIn.Create);

        Assert.That(job.Limits.Columns, Is.EqualTo(["f*", "scan"]));
        Assert.That(() => JobColumns.Admit(job, new DataDictionary([.. declared, new("fever", ColumnType.Boolean)])),
            Throws.TypeOf<FaultException>().With.Message.Contains("'fever'"));
    }

    [Test]
    public void The_limits_name_each_kind_of_sum_before_the_first_one()
    {
        var limits = Open(Read($"{Train}, inputs = [age, sex]")).Limits;

        Assert.That(limits.Sums.Take(5), Is.EqualTo([
            "counts of patients in each group", "the moments of each column, and its correlation with the outcome",
            "whether a column differs from that of the other hospitals", "sums and sums of squares of each column",
            "changes of the model's weights (at most 5)"]));
        Assert.That(limits.MaxCells, Is.Zero);
    }

    private static string DeclareValues(string prefix, int count) =>
        $"type = category, values = [{string.Join(", ", Enumerable.Range(0, count).Select(k => $"{prefix}{k}"))}]";

    private static IEnumerable<double> ListCounts(JobResult result) =>
        result.FindTable("patients")!.Rows.Where(row => row.Labels[2] == "patients").SelectMany(row => row.Values);

    private static double[] ListNumbers(JobResult result)
    {
        var text = Encoding.UTF8.GetString((result with { ModelSha256 = null, WeightsSha256 = null }).ToBytes());
        // The AUROC within hospitals names none, but it depends on who shares a hospital.
        var lines = text.Split('\n').Where(line => !line.Contains("aurocWithinHospitals", StringComparison.Ordinal));
        var words = lines.SelectMany(line => line.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries));
        return [.. words.Where(word => double.TryParse(word, out _)).Select(double.Parse)];
    }

    private FaultException Fail(string job) => Assert.ThrowsAsync<FaultException>(() => _hospitals.RunAsync(job))!;

    // The open sums of the last job.
    private List<double[]> AddUpAnswers()
    {
        var own = _hospitals.Answers.GroupBy(answer => answer.Hospital, answer => answer.Numbers)
            .Select(answers => answers.ToList()).ToList();
        return [.. own[0].Select((first, round) => first.Select((_, k) => own.Sum(one => one[round][k])).ToArray())];
    }

    private static JobResult SimulateDescription(SimulationOptions options) =>
        Simulated.RunAsync(options, default).GetAwaiter().GetResult().Result;

    private static AnalysisRun Open(JobContext job) => AnalysisRun.Open(job.Compile(), AnalysisCatalog.BuiltIn.Create);

    private JobContext Read(string keys) => JobContext.Read(_hospitals.Read(keys));

    // x is the number of the patient's hospital.
    private void SpreadOverFourHospitals()
    {
        _hospitals.Names = "abcd";
        _hospitals.Place = "range // 150";
        _hospitals.X = _hospitals.Place;
    }

    private void AssertEndsAfterCount(string job, string cause)
    {
        var atHospitals = Fail(job);
        var options = _hospitals.WriteJob(job);
        var simulated = Assert.Throws<FaultException>(() =>
        {
            if (job.Contains(Describe, StringComparison.Ordinal))
                SimulateDescription(options);
            else
                SimulatedJob.Load(options, default);
        })!;

        Assert.That(atHospitals.Message, Does.StartWith("FA-2076").And.Contains(cause));
        Assert.That(simulated.Faults[0].Number, Is.EqualTo(atHospitals.Faults[0].Number));
        Assert.That(atHospitals.Faults[0].What, Does.EndWith(simulated.Faults[0].What));
        Assert.That((atHospitals.ExitCode, simulated.ExitCode), Is.EqualTo((ExitCode.Refused, ExitCode.Refused)));
        Assert.That(_hospitals.Answers, Has.Count.EqualTo(3), "Each hospital has answered only the count.");
    }
}
