using FedActors.Core.Privacy.Sampling;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;
using NUnit.Framework.Constraints;

namespace FedActors.Hospital.Tests.Records;

/// <summary>Checks which patients a hospital's node trains on, and what the node reports about them.</summary>
public sealed class HospitalPatientsTests
{
    private const string All = "SELECT *, false AS held_out FROM 'patients.csv'";
    private const string Drawn = "SELECT * FROM 'patients.csv'";
    private const string Privacy = "privacy { policy = policy.conf, ledger = ward.ledger }";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    private string Data => PathOf("state");

    [SetUp]
    public void WriteNode()
    {
        Directory.Delete(_folder, recursive: true);
        PrivateFile.EnsureFolder(Data);
        WritePatients(100);
    }

    [OneTimeTearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    /// <summary>The table matches the query in the shipped file. The test replaces only the paths.</summary>
    [TestCase("hospital.conf")]
    [TestCase("hospital-member.conf")]
    public void The_shipped_hospital_files_let_no_patient_decide_about_another_one(string name)
    {
        var plan = Shipped(name);
        HoldoutKeyFile.Write(HoldoutKeyFile.BesideLedger(plan.Settings.Privacy!.Ledger), HoldoutKeyFile.GenerateKey());
        var all = Trained(plan);
        Assert.That(all, Has.Count.InRange(50, 99), "some train and some are held out");
        foreach (var gone in (int[])[0, 17, 99])
        {
            WritePatients(100, gone);
            Assert.That(
                Trained(plan), Is.SubsetOf(all).And.Count.GreaterThanOrEqualTo(all.Count - 1), $"without {gone}");
        }
    }

    [Test]
    public void Each_start_tells_how_many_patients_are_loaded_and_how_many_more_or_fewer_than_last_time()
    {
        var plan = NodeOf(All);
        Assert.That(Start(plan), Is.EqualTo("Loaded 100 patients. 0 of them are held out of training."));
        Assert.That(Start(plan), Does.StartWith("Loaded 100 patients, the same number as at the last start."));
        WritePatients(50);
        Assert.That(Start(plan), Does.StartWith("Loaded 50 patients, 50 fewer than at the last start."));
        WritePatients(53);
        Assert.That(Start(plan), Does.StartWith("Loaded 53 patients, 3 more than at the last start."));
    }

    [Test]
    public void A_hospital_without_a_ledger_keeps_the_key_of_its_first_start()
    {
        var plan = NodeOf(Drawn);
        Start(plan);
        var (key, trained) = (PathOf("state", "holdout-key"), Trained(plan));
        Start(plan);
        Assert.That(Trained(plan), Is.EquivalentTo(trained));

        var kept = File.ReadAllText(key);
        File.Delete(key);
        Assert.That(() => Trained(plan), Refused("is missing", $"fedactors privacy holdout-key --file {key}"));
        HoldoutKeyFile.Write(key, HoldoutKeyFile.GenerateKey());
        Assert.That(
            () => Trained(plan), Refused("the one used at the node's last start", "privacy new-population"));
        File.WriteAllText(key, "no key");
        Assert.That(() => Trained(plan), Refused("does not contain a holdout key", "backup"));
        File.WriteAllText(key, kept);
        Assert.That(Trained(plan), Is.EquivalentTo(trained));
    }

    [Test]
    public void A_hospital_with_a_ledger_and_no_key_does_not_start_until_one_command_has_made_the_key()
    {
        var plan = NodeOf(Drawn, Privacy);
        var key = PathOf("ward.ledger.holdout-key");
        Assert.That(() => Trained(plan), Refused("is missing", "'fedactors privacy create', which creates both"));
        File.WriteAllText(PathOf("ward.ledger"), "restored without its key");
        Assert.That(() => Trained(plan), Refused("is missing", $"'fedactors privacy holdout-key --file {key}'."));
        HoldoutKeyFile.Write(key, HoldoutKeyFile.GenerateKey());
        Start(plan);
        Assert.That(Trained(plan), Has.Count.InRange(30, 99));
        Assert.That(File.Exists(PathOf("state", "holdout-key")), Is.False);
    }

    [Test]
    public void With_a_ledger_no_patient_may_change_anothers_row()
    {
        const string Mixed = "SELECT *, age > (SELECT avg(age) FROM 'patients.csv') AS old FROM 'patients.csv'";
        HoldoutKeyFile.Write(PathOf("ward.ledger.holdout-key"), HoldoutKeyFile.GenerateKey());
        Assert.That(FaultsOf(NodeOf(Mixed, Privacy)), Does.Contain("FA-2040"));
        Assert.That(FaultsOf(NodeOf(Mixed)), Is.Empty);
    }

    [Test]
    public void A_node_has_the_patients_of_one_hospital() => Assert.That(
        FaultsOf(NodeOf("SELECT *, 'clinic_' || age AS hospital FROM 'patients.csv'")),
        Does.Contain("has a column 'hospital'")
            .And.Not.Contain("clinic_"));

    private static ContainsConstraint Refused(string what, string fix) =>
        Throws.InstanceOf<FaultException>().With.Message.Contains("FA-2041").And.Message.Contains(what)
            .And.Message.Contains(fix);

    private string Start(HospitalNode plan) => HospitalPatients.Load(plan, LoadedDatasets.Load).SaveStartRecord(Data);

    private static string FaultsOf(HospitalNode plan) =>
        string.Join('\n', HospitalPatients.Load(plan, LoadedDatasets.Load).Loaded.Datasets.Single().Faults);

    // The rows that the hospital trains on.
    private static HashSet<string> Trained(HospitalNode plan)
    {
        FedActors.Tables.Patients.PatientRecords? trained = null;
        HospitalPatients.Load(plan, (datasets, runnerOptions, key, snapshots) =>
        {
            var rows = DatasetRows.Read(datasets[0].Source, datasets[0].ReadDictionary());
            trained = Snapshot.Take(MadeUpStudy.Plan([]) with { Columns = ["*"] }, rows, key)
                .HoldOut(KeyedHoldout.DefaultShare).Train;
            return LoadedDatasets.Load(datasets, runnerOptions, key, snapshots);
        });
        return [.. trained!.Rows.Select(row =>
            string.Join(' ', trained.Table.Columns.Select(column => column.Text(row))))];
    }

    private HospitalNode Shipped(string name)
    {
        var file = PathOf(name);
        File.Copy(Path.Combine(Checkout.Root, "hocon", "dictionary.conf"), PathOf("dictionary.conf"));
        File.WriteAllText(file, File.ReadAllText(Path.Combine(Checkout.Root, "hocon", name))
            .Replace("/var/lib/fedactors", _folder, StringComparison.Ordinal));
        return HospitalNode.Read(file);
    }

    private HospitalNode NodeOf(string query, string section = "")
    {
        var file = PathOf("node.conf");
        File.WriteAllText(file, $$"""
            node {
              role = hospital
              hospital {
                {{section}}
                datasets.ward { query = "{{query}}", one-row-per-patient = true, dictionary { systolic.type = number } }
              }
            }
            """);
        return HospitalNode.Read(file);
    }

    private void WritePatients(int count, int gone = -1) => File.WriteAllLines(PathOf("patients.csv"),
        Enumerable.Range(0, count).Where(i => i != gone)
            .Select(i => $"p{i},{i % 90},{90 + i},{(i % 3 == 0 ? "yes" : "no")}")
            .Prepend("patient_id,age,systolic,outcome"));

    private string PathOf(params string[] parts) => Path.Combine([_folder, .. parts]);
}
