using FedActors.Datasets.Sections;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Models;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Patients;

namespace FedActors.Cli.Tests;

/// <summary><c>data describe --write</c>, <c>data mock</c> and <c>data check</c>.</summary>
[Category("Slow")]
public sealed class JobDraftTests
{
    private const string Default = "'h' || range % 3 AS site, 18 + range % 79 AS age";
    private const string Died = "hash(range) % 3 = 0 AS died";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-draft-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [TestCase(Died, "", "Pass --target COLUMN")]
    [TestCase("1 + range % 2 AS status", "--target status", "--target status=VALUE")]
    [TestCase("range % 5 // 2 AS status", "--target status --time age", "The values are: 0, 1, 2")]
    [TestCase("range % 2 AS CNSR", "--target CNSR --time age", "means the event?")]
    public void A_draft_asks_instead_of_choosing_an_outcome(string column, string options, string question)
    {
        var (exit, _, error) = Draft($"{Default}, {column}", options);

        Assert.That(exit, Is.EqualTo(4));
        Assert.That(error, Does.Contain("FA-2077").And.Contain(question));
        Assert.That(Directory.GetFiles(_folder), Is.Empty);
    }

    [TestCase(Died, "died", ModelKind.LogisticRegression)]
    [TestCase("['dead', 'alive'][1 + range % 2] AS y", "y=dead", ModelKind.LogisticRegression)]
    [TestCase("'grade ' || range % 4 AS y", "y", ModelKind.Softmax)]
    [TestCase("range * 37 % 101 AS y", "y", ModelKind.LinearRegression)]
    public void The_named_target_decides_the_model(string column, string target, ModelKind kind)
    {
        Draft($"{Default}, {column}", $"--target {target}");

        Assert.That(Load().Plan.Model.Kind, Is.EqualTo(kind));
    }

    [TestCase("rtime", "recur")]
    [TestCase("t2", "e2")]
    public void Another_time_and_its_event_are_asked_about_and_are_no_inputs(string time, string outcome)
    {
        var said = Draft($"{Default}, {Died}, 50 + range * 37 % 211 AS dtime, range % 5 < 2 AS {outcome}, "
            + $"if({outcome}, 1 + range % 40, dtime) AS {time}", "--target died --time dtime").Error;

        Assert.That(said,
            Does.Contain($"'{time}' may be a follow-up time").And.Contain($"'{outcome}' may be another outcome"));
        Assert.That(Load().Plan.Model.Features, Is.EqualTo(["age"]));
    }

    [Test]
    public void Ranges_are_rounded_outwards()
    {
        Draft($"{Default}, {Died}, (31 + range % 58) / 100 AS ratio", "--target died");

        var dictionary = DictionaryFile.Read(In("job.dictionary.conf"), DictionarySection.Read);
        var numbers = dictionary.Entries.Where(one => one.Type == ColumnType.Number);

        Assert.That(
            numbers.Select(one => $"{one.Minimum} {one.Maximum} {one.Step}"), Is.EqualTo(["10 100 1", "0.3 0.9 0.01"]));
    }

    [Test]
    public void Two_hospitals_that_count_their_patients_from_1_can_train_and_share_no_patients()
    {
        Draft($"'h' || range % 2 AS ward, range // 2 AS id, range % 79 AS age, {Died}", "--target died");

        Assert.That(Load().Cohort.Patients, Is.EqualTo(300));
    }

    [Test]
    public void Of_two_ids_the_one_with_fewer_values_names_the_patient()
    {
        Draft($"range AS eid, range // 2 AS RID, 'h' || RID % 3 AS site, range % 79 AS age, {Died}", "--target died");

        Assert.That(Load().Cohort.Patients, Is.EqualTo(150));
    }

    [Test]
    public void Made_up_patients_pass_the_check_until_a_row_breaks_the_dictionary()
    {
        File.WriteAllText(In("d.conf"), """
            dictionary {
              age  { type = number, unit = years, minimum = 0, maximum = 110, step = 5, missing = [999] }
              sex  { type = category, values = [F, M] }
              died { type = boolean }
              "f*" { type = number, minimum = 0, maximum = 20 }
              scan { type = file }
            }
            """);
        File.WriteAllText(In("node.conf"), """
            node { role = hospital
              hospital.datasets.ward { query = "SELECT * EXCLUDE (hospital) FROM 'm.csv'", dictionary = d.conf } }
            """);
        Fedactors.RunHere("data", "mock", In("d.conf"), "--out", In("m.csv"));

        var good = Fedactors.RunHere("data", "check", "--config", In("node.conf"));
        File.AppendAllText(In("m.csv"), "h,new,300,F,1,1,1,1,x\n");
        var bad = Fedactors.RunHere("data", "check", "--config", In("node.conf"));

        Assert.That(good.Output, Does.Contain("all 1,000 rows"), good.Error);
        Assert.That((good.ExitCode, bad.ExitCode), Is.EqualTo((0, 4)));
        Assert.That(bad.Error, Does.Contain("'age' is outside its range of 0 to 110 in 1 of 1,001 rows"));
    }

    private (int ExitCode, string Output, string Error) Draft(string columns, string options) => Fedactors.RunHere(
    [
        "data", "describe", "--query", $"SELECT {columns} FROM range(300)", "--write", In("job.conf"),
        .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries),
    ]);

    private SimulatedJob Load() => SimulatedJob.Load(new(In("job.conf"), null, null, [], Fresh: false), default);

    private string In(string name) => Path.Combine(_folder, name);
}
