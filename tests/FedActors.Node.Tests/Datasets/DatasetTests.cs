using FedActors.Client.JobFiles;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Setup;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Node.Tests.Datasets;

/// <summary>Which rows and columns of a hospital a job reaches.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DatasetTests : IDisposable
{
    private const string Program = "model { kind = script, run = train.py, start = start.safetensors }";

    private const string Declared = """
        dictionary {
          age { type = number, minimum = 0, maximum = 110, step = 5, missing = [999] }
          sex { type = category, values = [M, F] }
          died { type = boolean }
        }
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;
    private readonly Dictionary<string, Digest> _snapshots = [];

    public DatasetTests()
    {
        File.WriteAllText(In("d.conf"), Declared);
        File.WriteAllText(In("node.conf"), """
            node {
              role = hospital, data = state, hospital.environments.default.python = python3
              hospital.datasets {
                ward { query = "FROM 'ward.csv'", one-row-per-patient = true, dictionary = d.conf }
                other { query = "SELECT range AS age, 'M' AS sex, true AS died FROM range(30)", dictionary = d.conf }
                other.one-row-per-patient = true
              }
            }
            """);
        WritePatients(100);
        File.WriteAllText(In("train.py"), "");
        using var start = File.Create(In("start.safetensors"));
        Safetensors.Write(start, ModelLayout.Parse(["w 1"], OutcomeKind.Binary, 1), new byte[sizeof(double)]);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_job_keeps_its_rows_across_a_restart_even_if_the_new_ones_are_broken()
    {
        var before = await Open(Start());
        WritePatients(30, "300,F,1,x");

        var after = await Open(Start());

        Assert.That(Rows(after), Has.Count.EqualTo(100).And.EqualTo(Rows(before)));
        Assert.That(after.Train.Table.PatientHashes!.Value, Is.EqualTo(before.Train.Table.PatientHashes!.Value));
    }

    [Test]
    public async Task A_job_whose_snapshot_is_gone_or_damaged_takes_no_other([Values] bool isGone)
    {
        var node = Start();
        await (await Open(node)).CloseAsync();
        var file = Directory.GetFiles(In("state/snapshots"), "*.rows").Single();
        if (isGone)
            File.Delete(file);
        else
            File.AppendAllText(file, "x");

        Assert.That(Refusal(node), Does.StartWith("FA-2074"));
    }

    [Test]
    public async Task Two_open_jobs_keep_their_own_rows_and_trainers()
    {
        var node = Start();

        JobPatients[] jobs = [await Open(node), await Open(node, "dataset = other")];
        await jobs[1].CloseAsync();

        Assert.That(jobs.Select(job => Rows(job).Count), Is.EqualTo((int[])[100, 30]));
        var trainers = jobs.Select(job => job.Trainer);
        Assert.That(trainers, Is.Unique);
    }

    [TestCase("31337,F,1,x", "'age' is outside its range of 0 to 110")]
    [TestCase("31337 y,F,1,x", "'age' is not a number")]
    [TestCase("50,31337,1,x", "'sex' has values other than M, F")]
    [TestCase("50,F,31337,x", "'died' has values other than true and false")]
    public async Task A_row_that_breaks_the_dictionary_stops_only_its_dataset_and_no_fault_holds_its_value(
        string row, string cause)
    {
        WritePatients(100, row, row);
        var node = Start();

        Assert.That(Refusal(node), Does.Contain(cause).And.Contain("in 2 of 102 rows").And.Not.Contain("31337"));
        Assert.That(Rows(await Open(node, "dataset = other")), Has.Count.EqualTo(30));
        WritePatients(50);
        Assert.That(Rows(await Open(node)), Has.Count.EqualTo(50));
    }

    [TestCase("dictionary.secret.type = number", "FA-2071")]
    [TestCase("dictionary.age.minimum = 80", "FA-2072")]
    [TestCase("dictionary.sex.values = [M, F, Ann]", "FA-2072")]
    [TestCase("inputs = [sex], dictionary.age.step = 1, where = \"age == 83\"", "FA-2072")]
    public void A_job_must_declare_its_columns_as_the_hospital_does(string keys, string code) =>
        Assert.That(Refusal(Start(), keys), Does.StartWith(code));

    [TestCase("inputs = [age]", "age died")]
    [TestCase(Program + ", patients = 100", "age sex died")]
    [TestCase(Program + ", patients = 100, inputs = [age]", "age died")]
    public async Task A_model_or_a_program_gets_no_other_columns(string keys, string columns) => Assert.That(
        (await Open(Start(), keys)).Train.Table.Columns.Select(column => column.Name), Is.EqualTo(columns.Split(' ')));

    [Test]
    public async Task A_job_can_train_on_all_patients() =>
        Assert.That((await Open(Start(), "evaluation.held-out = 0")).Train.Count, Is.EqualTo(100));

    // The database reads a column with only F as false.
    [Test]
    public async Task A_filter_sees_declared_values_and_no_codes_for_missing_ones()
    {
        WritePatients(100, "999,F,1,x");

        var patients = await Open(Start(), "where = \"age >= 80 & sex == 'F'\"");

        Assert.That((Rows(patients).Count, patients.Excluded), Is.EqualTo((20, 81)));
    }

    private IHospitalData Start() =>
        HospitalPatients.Load(HospitalNode.Read(In("node.conf")), LoadedDatasets.Load).Loaded.Data;

    private AnalysisRun Job(string keys)
    {
        var text = $"job {{ name = first, dataset = ward, target = died\n{Declared}\n{keys} }}";
        var file = JobFile.FromText(text, In("job.conf"), []);
        return file.Check(file.Read());
    }

    private async Task<JobPatients> Open(IHospitalData node, string keys = "") =>
        (JobPatients)await node.OpenAsync(new("own"), Job(keys), Approve(Job(keys).Context.Settings.Dataset), default);

    private string Refusal(IHospitalData node, string keys = "") =>
        Assert.ThrowsAsync<FaultException>(() => Open(node, keys))!.Message;

    // Takes a dataset's snapshot once.
    private Digest Approve(string name)
    {
        if (_snapshots.TryGetValue(name, out var known))
            return known;
        var node = HospitalNode.Read(In("node.conf"));
        var dataset = node.Settings.Datasets.Single(one => one.Name == name);
        var store = new SnapshotStore(HospitalPatients.GetSnapshotFolder(node));
        return _snapshots[name] = PaperStudy.StoreSnapshot(store, dataset.Source, dataset.ReadDictionary());
    }

    private static List<string> Rows(JobPatients patients) => [.. patients.Train.Rows.Concat(patients.Test.Rows)
        .Select(row => string.Join(' ', patients.Train.Table.Columns.Select(column => column.Text(row))))];

    private void WritePatients(int count, params string[] more) => File.WriteAllLines(In("ward.csv"),
        ["age,sex,died,secret", .. Enumerable.Range(0, count).Select(i => $"{i},F,{i % 2},{i}"), .. more]);

    private string In(string name) => Path.Combine(_folder, name);
}
