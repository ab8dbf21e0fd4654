using System.IO.Compression;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Data.Faults;
using FedActors.Data.Programs;
using FedActors.Learning;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Tables.Questions;

namespace FedActors.Data.Tests.Programs;

/// <summary>A script at one node, in a job with noise for patients.</summary>
[CancelAfter(120_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category(Needs.Programs)]
public sealed class OnePatientTests : IDisposable
{
    // A logistic regression. No made-up patient has an age of 97.5 or 98.5.
    private const string Script = """
        import collections, csv, functools, os, pathlib, sys, time
        import numpy as np
        import fedactors as fa

        seen, counts, state = [], collections.Counter(), {"weights": None, "last": 1.0}

        def table(patient):
            with open(patient.data / "patients.csv") as file:
                return list(csv.DictReader(file))

        def is_first_time():
            mark = next(pathlib.Path("/trainer/jobs").iterdir()) / "mark"
            return not mark.exists() and mark.write_text("x") > 0

        @functools.lru_cache(None)
        def read(patient):
            row = patient.rows[0]
            age, lab = float(row["age"] or 55), float(row["lab"] or 100)
            return np.array([1, age / 50 - 1, lab / 100 - 1, row["sex"] == "M"])

        def gradient(weights, patient):
            row, x, penalty = patient.rows[0], read(patient).copy(), 0
            STEP
            error = 1 / (1 + np.exp(-x @ weights["w"])) - float(row["y"])
            seen.append(abs(error))
            return {"w": error * x / state["last"] + penalty}

        def predict(weights, patient):
            row, x = patient.rows[0], read(patient).copy()
            TEST
            return [1 / (1 + np.exp(-x @ weights["w"]))] * len(patient.rows)

        fa.init({"w": np.zeros(4)})
        fa.train_privately(gradient, predict)
        """;

    // At weights of zero, each patient adds 1/2 to the first number of the sum.
    private const string Twenty = "SELECT 20.0 + range AS age, 100 AS lab, 'F' AS sex, false AS y FROM range(20)";

    private static readonly double[] Zeros = new double[4];

    private readonly PatientFiles _disk = new();
    private readonly List<string> _log = [];
    private TrainerProgram _program;
    private SmallJob _job;

    public OnePatientTests()
    {
        _program = new TrainerProgram("net", [Needs.Python, "net.py"], "node.conf")
        {
            Folder = _disk.Folder,
            Files = ["net.py"],
            MadeUp = Path.Combine(_disk.Folder, "made-up"),
        };
        var job = PrivatePlans.Of(features: 0, PrivacyMode.PatientDistributed).ForProgram("net", "w 4");
        _job = job.Declare(
            new DeclaredColumn("age", ColumnType.Number) { Minimum = 0, Maximum = 110, Step = 0.5 },
            new DeclaredColumn("lab", ColumnType.Number) { Minimum = 0, Maximum = 2000 },
            new DeclaredColumn("sex", ColumnType.Category) { Values = ["F", "M"] });
    }

    [SetUp]
    public void RequirePrograms()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        Needs.RequireProgram("/usr/bin/bwrap", "bubblewrap");
    }

    public void Dispose() => _disk.Dispose();

    [TestCase("x[1] -= np.mean([float(r['age'] or 55) for r in table(patient)])", TestName = "{m}(centre)")]
    [TestCase("x[2] *= np.mean([r['lab'] == '' for r in table(patient)]) <= 0.5", TestName = "{m}(gaps)")]
    [TestCase("x[3] *= collections.Counter(r['sex'] for r in table(patient))['M'] >= 20", TestName = "{m}(rare)")]
    public async Task A_script_that_reads_a_table_of_all_patients_is_refused(string step)
    {
        var fault = await CheckAsync(step);

        Assert.That(fault?.Number, Is.EqualTo(DataFaults.ScriptMixesPatients));
        Assert.That(fault!.Fix, Does.Contain("there is no patients.csv"));
    }

    [TestCase("if state['weights'] is not weights: "
        + "state.update(weights=weights, last=np.mean(seen or [1])); seen.clear()", TestName = "{m}(last-round)")]
    [TestCase("counts[row['lab'] == ''] += 1; x[2] *= counts[True] <= counts[False]", TestName = "{m}(gaps so far)")]
    [TestCase("counts[row['sex']] += 1; x[3] *= counts['M'] >= 20", TestName = "{m}(rare so far)")]
    [TestCase("counts[row['sex']] += 1; x[0] *= row['sex'] == 'M' or counts['F'] >= 100",
        TestName = "{m}(a late word)")]
    [TestCase("counts['lab'] = max(counts['lab'], x[2], 1); x[2] /= counts['lab']",
        TestName = "{m}(a running maximum)")]
    [TestCase("open('/tmp/n', 'a').write('.'); x /= os.path.getsize('/tmp/n')", TestName = "{m}(a memory on the disk)")]
    [TestCase("x *= np.random.default_rng().random()", TestName = "{m}(a generator of its own)")]
    public async Task A_script_that_remembers_earlier_patients_or_rounds_is_refused(string step)
    {
        var fault = await CheckAsync(step);

        Assert.That(fault?.Number, Is.EqualTo(DataFaults.ScriptMixesPatients));
        Assert.That(fault!.What, Does.Contain("another gradient"));
    }

    [Test]
    public async Task A_variable_with_a_huge_range_does_not_hide_a_running_mean()
    {
        Definition[] variables = [new("big", "9e16 * (age == 0 & age == 1)")];
        string[] inputs = ["age", "lab", "sex", "big"];
        _job = _job with
        {
            Settings = _job.Settings with { Variables = [.. variables] },
            Train = _job.Train with { Inputs = [.. inputs] },
        };

        // A gap would expose the mean too. A job can leave out such rows.
        var fault = await CheckAsync("x[1] = float(row['big'] or 9e16)\n"
            + "    counts.update(n=1, lab=x[2]); x[2] -= counts['lab'] / counts['n']");

        Assert.That(fault?.What, Does.Contain("another gradient"));
    }

    [TestCase("", "x *= 1 + len(seen) / 1000", "another prediction")]
    [TestCase("x = (x - x.mean()) / x.std()", "", "another function")]
    [TestCase("x[2] /= 10", "", "another function")]
    public async Task A_script_whose_predictions_remember_or_differ_from_its_training_is_refused(
        string step, string test, string words)
    {
        var fault = await CheckAsync(step, test);

        Assert.That(fault?.Number, Is.EqualTo(DataFaults.ScriptMixesPatients));
        Assert.That(fault!.What, Does.Contain(words));
    }

    [TestCase("penalty = 100 * weights['w']; state['last'] = 1 if row['y'] == '1' else 7", "")]
    [TestCase("x += np.random.normal(size=4)", "")]
    [TestCase("", "x = x * 1e9")]
    public async Task A_penalty_fixed_class_weights_augmentation_and_hard_predictions_pass(string step, string test) =>
        Assert.That(await CheckAsync(step, test), Is.Null);

    [Test]
    public async Task A_program_that_the_node_cannot_restart_is_refused()
    {
        _program = _program with { Command = [], Files = [], Meets = _disk.Folder };

        Assert.That((await CheckAsync(""))?.What, Does.Contain("the node must start"));
    }

    [TestCase("os._exit(3)")]
    [TestCase("sys.exit()")]
    [TestCase("os.write(5, b'no frame')")]
    public async Task A_death_costs_only_its_patient_also_after_a_restart_of_the_node(string death)
    {
        // Her twin has the same values, and comes after the script's new start.
        WriteScript($"if row['age'] == '97.5' and is_first_time(): {death}");
        var query = $"{Twenty} UNION ALL SELECT 97.5, 100, 'F', false FROM range(2)";

        for (var start = 0; start < 2; start++)
        {
            await using var node = Start();
            var trainer = await OpenAsync(node, query);
            Assert.That(await CountAsync(trainer), Is.EqualTo(21));
            Assert.That(await CountAsync(trainer), Is.EqualTo(21));
            await ((JobProgram)trainer).CloseAsync();
        }

        Assert.That(_log, Has.One.Contains("skips the patient at hand"));
        Assert.That(_log, Has.None.Contains("97.5"));
    }

    [Test]
    public async Task A_script_that_hangs_costs_only_its_patient()
    {
        WriteScript("if row['age'] == '97.5': time.sleep(3600)");
        _program = _program with { Timeout = TimeSpan.FromSeconds(8) };
        await using var node = Start();

        var trainer = await OpenAsync(node, $"{Twenty} UNION ALL SELECT 97.5, 100, 'F', false");

        Assert.That(await CountAsync(trainer), Is.EqualTo(20));
        Assert.That(_log, Has.One.Contains("FA-4053"));
    }

    [Test]
    public async Task A_patient_is_not_skipped_for_the_memory_that_others_have_used()
    {
        WriteScript("counts['real'] += row['lab'] == '100'\n    if counts['real'] == 15: raise MemoryError()");
        await using var node = Start();

        Assert.That(await CountAsync(await OpenAsync(node, Twenty)), Is.EqualTo(20));
        Assert.That(_log, Has.One.Contains("for the same patient"));
    }

    [Test]
    public async Task A_death_at_a_second_patient_is_an_incident_and_then_both_stay_skipped()
    {
        WriteScript("if row['age'] in ('97.5', '98.5'): os._exit(3)");
        await using var node = Start();
        var trainer = await OpenAsync(node, $"{Twenty} UNION ALL SELECT 97.5 + range, 100, 'F', false FROM range(2)");

        Assert.That(() => CountAsync(trainer), Throws.TypeOf<IncidentException>().With.Message.Contains("FA-4052"));
        Assert.That(await CountAsync(trainer), Is.EqualTo(20));
    }

    [Test]
    public async Task A_death_in_the_test_of_the_model_costs_only_its_patient()
    {
        WriteScript("", "if row['age'] == '97.5': os._exit(3)");
        await using var node = Start();
        var heldOut = "SELECT 95.5 + range, 100, 'F', false, true FROM range(3)";
        var trainer = await OpenAsync(
            node, $"SELECT *, false AS held_out FROM ({Twenty}) UNION ALL {heldOut}", PatientSets.HeldOut);

        var predictions = await trainer.PredictAsync(new byte[4 * sizeof(double)], default);

        Assert.That(predictions.Truth.Rows, Is.EqualTo(2));
    }

    // The script fails if its folders hold any other file of a patient, or a table.
    [Test]
    public async Task A_script_sees_only_the_files_of_the_patient_at_hand()
    {
        WriteScript("found = [os.path.join(top, name) for top, _, names in os.walk('/trainer') for name in names]\n"
            + "    found = [path for path in found if path.endswith(('.png', '.csv', '.json', '.deaths'))]\n"
            + "    assert found == [str(patient.data / row['file'])] and os.path.getsize(found[0]) == 1");
        foreach (var name in (string[])["made-up/a.png", "made-up/b.png", "images/0.png", "images/1.png"])
            _disk.Write(name, "x");
        using (var zip = ZipFile.Open(Path.Combine(_disk.Folder, "more.zip"), ZipArchiveMode.Create))
        {
            zip.CreateEntryFromFile(Path.Combine(_disk.Folder, "images/0.png"), "images/2.png");
            zip.CreateEntryFromFile(Path.Combine(_disk.Folder, "images/0.png"), "images/3.png");
        }
        _job = _job.Declare(new DeclaredColumn("file", ColumnType.File));
        await using var node = Start();
        var file = "CASE WHEN age = 25 THEN '../0.png' ELSE 'images/' || (age - 20)::INT || '.png' END";

        var trainer = await OpenAsync(node, $"SELECT *, {file} AS file FROM ({Twenty})");

        Assert.That(await CountAsync(trainer), Is.EqualTo(4), "the other files are missing, or leave the folder");
        Assert.That(Directory.GetFiles(Trainers, "*.png", SearchOption.AllDirectories), Is.Empty);
    }

    [Test]
    public async Task Variables_are_inputs_and_one_with_the_name_file_names_no_file()
    {
        WriteScript("if row['lab'] == '100':\n        assert row['old'] == str(int(float(row['age']) >= 30))\n"
            + "        assert row['file'] == ('../x' if row['age'] == '25' else 'x')");
        Definition[] variables = [new("old", "age >= 30"), new("file", "ifelse(age == 25, '../x', 'x')")];
        string[] inputs = ["age", "lab", "sex", "old", "file"];
        _job = _job with
        {
            Settings = _job.Settings with { Variables = [.. variables] },
            Train = _job.Train with { Inputs = [.. inputs] },
        };
        await using var node = Start();

        Assert.That(await CountAsync(await OpenAsync(node, Twenty)), Is.EqualTo(20));
    }

    private string Trainers => Path.Combine(_disk.Folder, "trainers");

    private SnapshotStore Snapshots => new(new(Path.Combine(_disk.Folder, "snapshots"), _ => { }));

    // The patients who add to a sum of gradients.
    private static async Task<double> CountAsync(IPatientGradients trainer)
    {
        var vectors = trainer.SplitGradients(Zeros);
        vectors.Expect(Enumerable.Range(0, vectors.Patients).ToArray());
        var count = 0.0;
        for (var patient = 0; patient < vectors.Patients; patient++)
        {
            var gradient = new double[Zeros.Length];
            await vectors.WriteAsync(patient, gradient, default);
            count += double.IsNaN(gradient[0]) ? 0 : 2 * gradient[0];
        }
        return count;
    }

    private void WriteScript(string step, string test = "") =>
        _disk.Write("net.py", Script.Replace("STEP", step).Replace("TEST", test));

    private HospitalDatasets Start()
    {
        var programs = new HospitalPrograms([_program], Trainers, _log.Add);
        return new HospitalDatasets(new HospitalTrainers(programs, TimeProvider.System), Snapshots, _ => { });
    }

    private async Task<Fault?> CheckAsync(string step, string test = "")
    {
        WriteScript(step, test);
        await using var node = Start();
        return await PrepareAsync(await OpenBeforeChargeAsync(node, Twenty));
    }

    private async Task<IPatientGradients> OpenAsync(
        HospitalDatasets node, string query, PatientSets sets = PatientSets.Training)
    {
        var nobody = await OpenBeforeChargeAsync(node, query);
        Assert.That(await PrepareAsync(nobody), Is.Null);
        var patients = (JobPatients)nobody.ReadPatients().Restrict(sets);
        Assert.That(await PrepareAsync(patients), Is.Null);
        return (IPatientGradients)patients.Trainer;
    }

    private async Task<JobPatients> OpenBeforeChargeAsync(HospitalDatasets node, string query)
    {
        var study = MadeUpStudy.Plan(MadeUpStudy.NameHospitals(3)) with { Columns = ["*"] };
        var source = _disk.Query(query.Contains("held_out") ? query : $"SELECT *, false AS held_out FROM ({query})");
        var rows = DatasetRows.Read(source with { MayQuote = false }, new DataDictionary(_job.Settings.Dictionary));
        using var draft = Snapshots.Write(Snapshot.Take(study, rows, new byte[32]));
        draft.Publish();
        return (JobPatients)await node.OpenAsync(
            new HospitalId("own"), _job.Open(AnalysisCatalog.BuiltIn.Create), draft.Hash, default);
    }

    private async Task<Fault?> PrepareAsync(JobPatients patients)
    {
        var trainer = (IPatientGradients)patients.Trainer;
        return (await trainer.PrepareAsync(_job.Bind(), default)).Fault ?? await trainer.CheckAsync(Zeros, default);
    }
}
