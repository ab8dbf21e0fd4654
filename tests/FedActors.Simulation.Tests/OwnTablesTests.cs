using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Describe;
using static FedActors.Simulation.Tests.MadeUpWards;

namespace FedActors.Simulation.Tests;

/// <summary>
/// Runs a minimal job on realistic tables. Each table must give the right inputs or an accurate error.
/// </summary>
[Category("Slow")]
public sealed class OwnTablesTests
{
    private const string Files = "read_csv('*.csv', filename = true)";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-own-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void An_empty_cell_is_filled()
    {
        var job = Load(Flaw.EmptyCell, Files);
        Assert.That(job.Plan.Model.Features, Is.EqualTo(new[] { "AGE", "SEXM", "CRP" }));
        Assert.That((job.Cohort.Patients, job.Data.LeftOut.Length), Is.EqualTo((240, 0)));
        Assert.That(job.Notes, Has.Length.EqualTo(1).And.Some.Match("'PID'.*name"), "the column of ids is no input");
    }

    [Test]
    public void A_placeholder_is_named_and_counts_as_missing_only_if_it_is_declared()
    {
        var drafted = Load(Flaw.Placeholders, Files);
        var declared = SimulatedJob.Load(Options with
        {
            Overrides = [new("job.dictionary", "{ died.type = boolean, CRP { type = number, missing = [999999] } }")],
        }, default);

        Assert.That(drafted.Notes, Has.Some.Match("^In 'CRP', the .* values form a group far from the rest"));
        Assert.That(drafted.Plan.Model.Design.Features[^1].Scale, Is.GreaterThan(1000));
        Assert.That(declared.Plan.Model.Design.Features.Single().Scale, Is.InRange(1, 100));
    }

    [Test]
    public void Names_with_special_letters_stay_different()
    {
        Assert.That(() => Load(Flaw.Umlauts, Files, "PID AS patient"),
            Throws.Exception.Message.Contain("bergen.csv is not in UTF-8"));
        var job = Load(Flaw.Umlauts, Files.Replace(")", ", encoding = 'latin-1')"), "PID AS patient");
        Assert.That(job.Cohort.Patients, Is.EqualTo(240));
    }

    [TestCase("")]
    [TestCase(", union_by_name = true")]
    public void A_file_with_semicolons_and_decimal_commas_is_read_like_the_others(string option)
    {
        var job = Load(Flaw.Semicolons, Files.Replace(")", $"{option})"));
        Assert.That(job.Plan.Model.Features, Is.EqualTo(new[] { "AGE", "SEXM", "CRP" }));
        Assert.That(job.Plan.Model.Design.Features.Single(input => input.Name == "CRP").Scale,
            Is.InRange(1, 100));
        Assert.That(job.Cohort.Patients, Is.EqualTo(240));
    }

    [Test]
    public void A_description_counts_all_patients_also_those_who_only_test()
    {
        Load(Flaw.EmptyCell, Files);
        var described = Describe(Options);
        var shown = PublishedStatistics.Read(described.Result);
        Assert.That(shown.Patients, Is.EqualTo(240));
    }

    [Test]
    public void A_column_of_dates_is_left_out_with_a_note()
    {
        var job = Load(Flaw.EmptyCell, Files, "DATE '2020-01-01' + AGE::int % 3 AS day");
        Assert.That(job.Plan.Model.Features, Is.EqualTo(new[] { "AGE", "SEXM", "CRP" }));
        Assert.That(job.Notes, Has.Some.StartsWith("'day' holds dates"));
    }

    [Test]
    public void A_description_warns_counts_each_person_once_and_gives_whole_quartiles_of_whole_numbers()
    {
        Load(Flaw.Placeholders, Files,
            "(row_number() OVER () + 1) // 2 AS patient, 1 + (row_number() OVER () + 1) // 2 % 3 AS stage");
        var described = Describe(Options);
        var shown = PublishedStatistics.Read(described.Result);
        Assert.That(described.Notes, Has.Some.Match("In 'CRP', the .* values form a group"));
        Assert.That(shown.Patients, Is.EqualTo(120));
        Assert.That(shown.Columns.Single(column => column.Column == "stage").Quantiles,
            Is.EqualTo(new[] { 1, 1, 2, 3, 3 }));
    }

    [TestCase(Flaw.HugeValue, "FA-2004", "'CRP'", "at hospital bergen")]
    public void A_table_that_cannot_be_used_is_refused_with_the_true_cause(Flaw flaw, params string[] says)
    {
        var refused = Assert.Throws<FaultException>(() => Load(flaw, Files))!;
        foreach (var text in says)
            Assert.That(refused.Message, Does.Contain(text));
    }

    [TestCase("if(range % 13 = 0, 9, range % 2)", "far from the rest")]
    [TestCase(
        "if(range % 2 = 0, 'M', if(hospital = 'h1', 'W', 'F'))", "At h1, 'x' has a value that no other hospital has")]
    public void A_column_that_would_mislead_the_model_is_named_before_round_1(string column, string says) =>
        Assert.That(SimulatedJob.Load(MadeUp($"range % 5 = 0 AS died, range % 7 AS age, {column} AS x"), default).Notes,
            Has.Some.Contain(says));

    [Test]
    public async Task A_hospital_that_has_swapped_yes_and_no_is_named([Values] bool isSwapped)
    {
        var options =
            MadeUp($"range % 41 AS age, (age + range % 23 > 31) != (hospital = 'h1' AND {isSwapped}) AS died");
        await SimulationRun.RunAsync(options with { Compares = false }, new Silence(), default);
        Assert.That(File.ReadAllText(Path.Combine(_folder, "out", "report.html")).Contains("h1: The outcome"),
            Is.EqualTo(isSwapped));
    }

    // The first grade is rare, so the inputs of the other two nearly add up to the bias.
    [Test]
    public async Task The_usual_rounds_find_the_pooled_weights_of_categories()
    {
        var run = await SimulationRun.RunAsync(MadeUp("""
            if(range % 8 = 0, 'I', if(range % 8 < 6, 'II', 'III')) AS grade, range % 11 < if(grade = 'I', 2, 6) AS died
            """), new Silence(), default);
        Assert.That(run.Summary.Pooled.MaxWeightDifference, Is.LessThan(0.02));
    }

    [Test]
    public async Task The_usual_rounds_find_the_pooled_hazard_ratios_of_categories()
    {
        var options = MadeUp("if(range % 8 = 0, 'I', if(range % 8 < 6, 'II', 'III')) AS grade, "
            + "range % 11 < if(grade = 'I', 2, 4) AS died, 1 + range * 37 % 101 AS days");
        File.WriteAllText(options.JobFile, File.ReadAllText(options.JobFile).Replace(
            "target = died", "model.kind = cox, target { time = days, event = died }", StringComparison.Ordinal));
        var run = await SimulationRun.RunAsync(options, new Silence(), default);
        Assert.That(run.Summary.Pooled.MaxWeightDifference, Is.LessThan(0.02));
    }

    [TestCase(40, "job.training.l2", "1")]
    [TestCase(10, "job.training.l2", "1000")]
    [TestCase(10, "job.training.proximal-mu", "0.5", "fedprox")]
    public async Task Inputs_of_0_and_1_that_repeat_each_other_do_not_make_training_diverge(
        int count, string key, string value, string algorithm = "fedavg")
    {
        var columns = Enumerable.Range(0, count).Select(k => $"(range % 2 = 0) != (hash(range, {k}) % 20 = 0) AS x{k}");
        var options = MadeUp($"hash(range) % 10 < if(range % 2 = 0, 3, 7) AS died, {string.Join(", ", columns)}");
        var run = await SimulationRun.RunAsync(options with
        {
            Compares = false,
            Overrides = [new(key, value), new("job.training.algorithm", algorithm), new("job.training.rounds", "20")],
        }, new Silence(), default);
        Assert.That(run.Warning, Is.Null);
        Assert.That(run.Rounds[^1].Loss, Is.LessThan(Math.Log(2) - 0.02), "The model is no better than a coin.");
    }

    [TestCase(
        "hash(range, 1) % 2 + (range % 3 = 1)::int AS sex", "At h1, 'sex' has a value that no other hospital has")]
    [TestCase(
        "if(range % 3 = 1, 'w', 'F') || range // 3 % 2 AS sex", "No other hospital has the values of 'sex' at h1")]
    public void Training_and_statistics_name_a_hospital_with_its_own_codes(string column, string says)
    {
        var options = MadeUp($"hash(range) % 2 = 0 AS died, {column}");
        Assert.That(SimulatedJob.Load(options, default).Notes, Has.Exactly(1).Contains(says));
        Assert.That(Describe(options).Notes, Has.Exactly(1).Contains(says));
    }

    [TestCase("if(range % 5 = 0, 'x', NULL) AS box", "If empty means no")]
    [TestCase("if(range % 5 = 0, 1, NULL) AS box", "If empty means no")]
    [TestCase("if(range < 4, 'IV', if(range % 2 = 0, 'I', 'II')) AS x", "'IV' of 'x'")]
    public async Task An_input_that_the_job_changes_gets_a_warning_with_advice(string column, string says)
    {
        var options = MadeUp($"hash(range) % 2 = 0 AS died, range % 47 AS age, {column}");

        var outcome = await Simulated.RunAsync(options with { Compares = false }, default);

        Assert.That(outcome.Result.Warnings.Select(warning => warning.Text), Has.Some.Contains(says));
    }

    [TestCase(
        "(1950 + range % 9) || if(range % 7 = 0, '', '-0' || (1 + range % 2) || '-15') AS born", "'born' holds dates")]
    [TestCase("make_time(range % 5, range % 60, 0) AS surgery", "'surgery' holds times")]
    public void A_column_that_cannot_be_used_as_it_is_gets_advice_that_fits(string column, string says) => Assert.That(
        SimulatedJob.Load(MadeUp($"hash(range) % 2 = 0 AS died, range % 47 AS age, {column}"), default).Notes,
        Has.Some.Contains(says));

    [Test]
    public void A_hospital_without_outcomes_or_with_its_own_codes_for_them_is_named()
    {
        SimulationOptions Job(string atOne) =>
            MadeUp($"if(range % 4 = 1, {atOne}, range // 4 % 2) AS died, range % 47 AS age", hospitals: 4);
        Assert.That(Describe(Job("0")).Notes, Has.Some.Match("^h1: .*'died' is constant"));
        Assert.That(SimulatedJob.Load(Job("NULL"), default).LeftOut, Does.Contain("225 at h1"));
        Assert.That(PublishedStatistics.Read(Describe(Job("NULL")).Result).Hospitals, Is.EqualTo(3));
        Assert.That(() => SimulatedJob.Load(Job("1 + range // 4 % 2"), default),
            Throws.TypeOf<FaultException>().With.Message.Match(@"such a value: \d+ at h1\."));
    }

    [TestCase("fedavg", true)]
    [TestCase("newton", false)]
    public async Task The_report_warns_if_the_training_ended_before_the_best_fit(string algorithm, bool warns)
    {
        var options = MadeUp("range % 47 AS age, hash(range) % 1000 < range % 47 * 2 AS died");
        await SimulationRun.RunAsync(
            options with { Overrides = [new("job.training.algorithm", algorithm), new("job.training.rounds", "10")] },
            new Silence(), default);
        Assert.That(File.ReadAllText(Path.Combine(_folder, "out", "report.html")).Contains("did not converge"),
            Is.EqualTo(warns));
    }

    [Test]
    public async Task The_report_names_an_input_whose_patients_all_have_the_same_outcome()
    {
        var options =
            MadeUp("range % 47 AS age, range % 9 = 0 AS athlete, range % 9 > 0 AND hash(range) % 3 = 0 AS died");
        await SimulationRun.RunAsync(options with
        {
            Overrides = [new("job.training.algorithm", "newton"), new("job.training.l2", "0")],
        }, new Silence(), default);
        Assert.That(File.ReadAllText(Path.Combine(_folder, "out", "report.html")),
            Does.Match("no finite estimate exists for [^ ]*athlete"));
    }

    [Test]
    public async Task The_report_never_calls_records_patients()
    {
        var options = MadeUp("range % 47 AS age, hash(range) % 3 = 0 AS died", patient: "range % 300");
        await SimulationRun.RunAsync(
            options with { Overrides = [new("job.training.rounds", "5")] }, new Silence(), default);
        var report =
            Regex.Replace(File.ReadAllText(Path.Combine(_folder, "out", "report.html")), @"(<[^>]*>|\s)+", " ");
        var summary = JsonNode.Parse(File.ReadAllText(Path.Combine(_folder, "out", "summary.json")))!["patients"]!;
        int[] patients = [(int)summary["trained"]!, (int)summary["heldOut"]!];
        Assert.That(Regex.Matches(report, @"(\d{2,}) (?:other |held-out )?patients")
            .Select(count => count.Groups[1].Value).Distinct(),
            Is.EquivalentTo(patients.Select(count => $"{count}").Append("75")), "the hospitals' own test is rounded");
    }

    [TestCase("5000 + range % 300 AS insured", "'insured' has a different whole number for almost every patient")]
    [TestCase("'Family ' || range % 15 AS surname", "'surname' looks like people's names")]
    public void A_column_that_identifies_patients_with_several_records_is_not_an_input(string column, string note)
    {
        var job = SimulatedJob.Load(
            MadeUp($"{column}, range % 47 AS age, hash(range) % 3 = 0 AS died", "range % 300"), default);
        Assert.That(job.Plan.Model.Features, Is.EqualTo((string[])["age"]));
        Assert.That(job.Notes, Has.Some.StartsWith(note));
    }

    [Test]
    public void A_question_mark_in_the_target_leaves_its_patient_out() => Assert.That(
        SimulatedJob.Load(MadeUp("range % 47 AS age, if(range < 2, '?', (hash(range) % 2)::text) AS died"), default)
            .LeftOut,
        Does.StartWith("2 patients are left out: no value in the target 'died'"));

    [Test]
    public void A_cross_validation_says_that_it_leaves_out_the_patients_of_no_hospital()
    {
        var options = MadeUp("range % 47 AS age, hash(range) % 3 = 0 AS died");
        File.WriteAllText(options.JobFile,
            File.ReadAllText(options.JobFile).Replace("range % 3 AS hospital", "nullif(range % 4, 3) AS hospital"));
        Assert.That(SimulatedJob.Load(options with { Fold = (3, 0) }, default).LeftOut,
            Does.StartWith("225 patients are left out"));
    }

    [Test]
    public void Records_without_a_target_are_counted_although_their_patients_stay() => Assert.That(
        SimulatedJob.Load(
            MadeUp("range % 47 AS age, if(range % 9 = 0, NULL, range % 5 = 0) AS died", "range // 9"), default).Notes,
        Has.Some.Contains("Records without a usable value in the target or in a term: 100."));

    [Test]
    public async Task Patients_with_equal_risks_stay_in_one_group_of_the_survival_plot()
    {
        var options = MadeUp("range % 2 AS smoker, 1 + range % 3 * 50 + range % 47 AS days, range % 5 > 0 AS died");
        await SimulationRun.RunAsync(options with
        {
            Overrides = [new("job.model.kind", "cox"), new("job.target", "{time = days, event = died}"),
                new("job.training.rounds", "3")],
        }, new Silence(), default);
        Assert.That(File.ReadAllText(Path.Combine(_folder, "out", "report.html")),
            Does.Contain("higher risk").And.Not.Contain("middle third"));
    }

    private SimulationOptions MadeUp(string columns, string patient = "range", int hospitals = 3)
    {
        File.WriteAllText(Path.Combine(_folder, "job.conf"), $$"""
            job {
              name = wards, target = died
              data.query = "SELECT 'h' || range % {{hospitals}} AS hospital, {{patient}} AS patient, {{columns}} FROM range(900)"
            }
            """);
        return new SimulationOptions(
            Path.Combine(_folder, "job.conf"), null, Path.Combine(_folder, "out"), [], Fresh: false);
    }

    private SimulatedJob Load(Flaw flaw, string files, string patient = "PID")
    {
        var file = Path.Combine(_folder, "job.conf");
        File.WriteAllText(file, $$"""
            job {
              name = wards, target = died
              data.query = "SELECT parse_filename(filename, true) AS hospital, {{patient}}, AGE, SEX, CRP, DIED = 'yes' AS died FROM {{files}}"
            }
            """);
        MadeUpWards.Write(_folder, flaw);
        return SimulatedJob.Load(Options, CancellationToken.None);
    }

    private SimulationOptions Options =>
        new(Path.Combine(_folder, "job.conf"), _folder, Path.Combine(_folder, "out"), [], Fresh: false);

    private static RunOutcome Describe(SimulationOptions options)
    {
        var describing = options with { Overrides = [.. options.Overrides, new("job.analysis", "describe")] };
        return Simulated.RunAsync(describing, default).GetAwaiter().GetResult();
    }
}
