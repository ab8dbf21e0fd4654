using System.Runtime.Versioning;
using FedActors.Client.Faults;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Datasets.Faults;
using FedActors.Datasets.Queries;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Plans;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.EndToEnd.Tests.Rehearsals;

/// <summary>What a rehearsal decides before it starts a process.</summary>
public sealed class RehearsedJobTests
{
    [Test]
    public void The_hub_gets_every_input_in_the_order_of_the_table()
    {
        using var job = new MadeUpJob("""inputs = [age, crp, "*"]""");
        Assert.That(ReadAtHub(job.Options).Model.Design.Inputs, Is.EqualTo(["sex", "crp", "age", "days"]));
    }

    [Test]
    public void An_override_wins_over_the_file_at_the_hub_too()
    {
        using var job = new MadeUpJob("""
            privacy { mode = patient-local, epsilon = 2 }
            training { algorithm = dp-sgd, rounds = 7, l2 = 3 }
            """);

        var training = ReadAtHub(job.Options with { Overrides = [new("job.training.rounds", "4")] }).Algorithm;

        Assert.That((training.Rounds, training.Penalty), Is.EqualTo((4, 3.0)));
    }

    [TestCase("mean radius")]
    [TestCase("a.b")]
    [TestCase("nullipara")]
    [TestCase("include")]
    [TestCase("007")]
    [TestCase("say \"${x}\" # now, {}, \\")]
    [TestCase("größe 体重")]
    public void Any_name_of_a_column_survives_the_way_to_the_hub(string name)
    {
        var dictionary = DictionaryFile.Write([new DeclaredColumn(name, ColumnType.Category) { Values = [name, "b"] }]);

        var file =
            JobFile.FromText($"job {{ name = a, analysis = describe, dataset = b\n{dictionary} }}", "job.conf", []);

        var column = JobContext.Read(file.Compile()).Dictionary.Single();
        Assert.That((column.Name, column.Values[0]), Is.EqualTo((name, name)));
    }

    [TestCase("")]
    [TestCase("where = \"days == 1\"")]
    public void A_repeating_id_stops_a_rehearsal_even_in_rows_that_the_job_does_not_select(string keys)
    {
        using var job = new MadeUpJob($"""
            inputs = [age], {keys}
            data.query = "SELECT * EXCLUDE (patient), patient AS patient_id FROM 'patients.csv'"
            """);

        var refusal = Assert.Throws<FaultException>(
            () => RehearsedJob.Load(job.Options, long.MaxValue, CancellationToken.None));

        Assert.That(refusal!.Faults[0].Number, Is.EqualTo(DataFaults.PatientsUnidentified));
    }

    [Test]
    public void Declaring_one_row_per_patient_does_not_change_the_job_that_the_hub_gets()
    {
        const string Keys = "inputs = [age], data.query = \"SELECT hospital, age, sick FROM 'patients.csv'\"";
        using var plain = new MadeUpJob(Keys);
        using var declared = new MadeUpJob($"{Keys}, data.one-row-per-patient = true");

        Assert.That(
            ReadAtHub(declared.Options).Context.Compile().Hash,
            Is.EqualTo(ReadAtHub(plain.Options).Context.Compile().Hash));
    }

    [Test]
    public void A_hospital_gets_only_its_own_rows_with_the_holdout_of_the_simulation()
    {
        using var job = new MadeUpJob("inputs = [age]");
        var simulated = SimulatedJob.Load(job.Options, CancellationToken.None);
        var milan = simulated.Cohort.Hospitals[1];

        HospitalExport.Write(simulated.Cohort, milan, job.PathOf("m.parquet"));

        var (table, _) =
            PatientSqlQuery.ReadAny(new PatientSource("FROM 'm.parquet'", "") { Folders = [job.PathOf()] });
        var rows = Enumerable.Range(0, table.Rows).ToList();
        Assert.That(table.Find("hospital"), Is.Null);
        Assert.That(rows.Select(table.Find("patient")!.Text),
            Is.EquivalentTo(Enumerable.Range(0, 100).Select(row => $"p{row / 2 * 3 + 1}")));
        Assert.That(rows.Where(row => table.Find("held_out")!.Number(row) == 1).Select(table.Find("age")!.Number),
            Is.Not.Empty.And.EquivalentTo(milan.Test.Rows.Select(milan.Test.Table.Find("age")!.Number)));
    }

    [Test]
    public void Each_hospital_gets_a_plain_name_of_its_own_and_keeps_a_usable_one()
    {
        HospitalId[] hospitals = [new("St. Mary"), new("St-Mary"), new("hub"), new("../x"), new("X"), new("北京")];

        var names = SiteNames.Choose(hospitals);

        Assert.That(hospitals.Select(hospital => names[hospital]),
            Is.EqualTo(["St-Mary-2", "St-Mary", "hub-2", "x-2", "X", "hospital"]));
    }

    [Test]
    public void More_hospitals_than_the_memory_allows_are_refused_with_the_number_that_fits()
    {
        using var job = new MadeUpJob();

        var fault = Refusal(() => RehearsedJob.Load(job.Options, freeBytes: 800L << 20, CancellationToken.None));

        Assert.That(fault.Number, Is.EqualTo(SimulationFaults.RehearsalTooLarge));
        Assert.That(fault.What, Does.Contain("of 3 hospitals").And.Contain("enough for 2 hospitals"));
    }

    [Test]
    public void A_job_that_continues_another_is_refused()
    {
        using var job = new MadeUpJob("start-from = first");

        Assert.That(Refusal(() => ReadAtHub(job.Options)).Number, Is.EqualTo(SimulationFaults.NotForRehearsal));
    }

    [TestCase("nodes/berlin/patients.ledger")]
    [TestCase("office/federation.json")]
    [TestCase("model.json")]
    [TestCase("state.db")]
    public void A_folder_with_other_work_is_refused_and_stays_as_it_is(string name)
    {
        using var job = new MadeUpJob();
        var file = job.PathOf("out", name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, "precious");

        Assert.That(Refusal(() => RehearsalFolder.Open(job.Out)).Number,
            Is.EqualTo(ClientFaults.OutputHoldsAnotherJob));
        Assert.That(Directory.GetFiles(job.Out, "*", SearchOption.AllDirectories), Is.EqualTo([file]));
    }

    [Test]
    [Platform("Linux")]
    [SupportedOSPlatform("linux")]
    public void Other_accounts_cannot_reach_the_patients_of_a_rehearsal()
    {
        using var job = new MadeUpJob();
        using var folder = RehearsalFolder.Open(job.Out);

        Assert.That(File.GetUnixFileMode(job.PathOf("out", RehearsalFolder.Nodes)),
            Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute));
    }

    [Test]
    public void A_second_rehearsal_removes_the_first_result_but_not_while_the_first_runs()
    {
        using var job = new MadeUpJob();
        var model = job.PathOf("out", "model.json");
        using (RehearsalFolder.Open(job.Out))
        {
            File.WriteAllText(model, "old");
            Assert.That(Refusal(() => RehearsalFolder.Open(job.Out)).Number, Is.EqualTo(DataFaults.OutputInUse));
            Assert.That(model, Does.Exist);
        }

        using var second = RehearsalFolder.Open(job.Out);

        Assert.That(model, Does.Not.Exist);
    }

    private static TrainingPlan ReadAtHub(SimulationOptions options)
    {
        var text = RehearsedJob.Load(options, long.MaxValue, CancellationToken.None).Text;
        return TrainKind.Bind(JobContext.Read(JobFile.FromText(text, "job.conf", []).Compile()));
    }

    private static Fault Refusal(Action action) => Assert.Throws<FaultException>(() => action())!.Faults.Single();
}
