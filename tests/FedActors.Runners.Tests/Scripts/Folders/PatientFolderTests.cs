using System.IO.Compression;
using FedActors.Core.Dictionaries;
using FedActors.Datasets.Drafting;
using FedActors.Datasets.Queries;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Scripts.Folders;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Tests.Scripts.Folders;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PatientFolderTests
{
    private readonly PatientFiles _disk = new();

    [TearDown]
    public void Delete() => _disk.Dispose();

    [Test]
    public void A_program_reads_the_patients_and_their_files()
    {
        _disk.Write("images/a.png", "A");
        _disk.Write("images/b.png", "B");
        var folder = new PatientFolder(Rows(0), Rows(1), _disk.Query(""));
        folder.WriteTo(Target);
        folder.WriteTo(Target);                                                 // as after a restart
        Assert.That(File.ReadAllText(Path.Combine(Target, "patients.csv")), Is.EqualTo(
            "age,note,file,held_out\n50.5,\"says \"\"no\"\", often\",images/a.png,0\n,,images/b.png,1\n"));
        Assert.That(File.ReadAllText(Path.Combine(Target, "images", "b.png")), Is.EqualTo("B"));
    }

    [Test]
    public void Patients_with_several_rows_get_numbers_that_are_not_their_ids()
    {
        new PatientFolder(Rows(0, 1) with { Patients = [0, 0] }, Rows(1), _disk.Query("")).WriteTo(Target);

        var lines = File.ReadAllLines(Path.Combine(Target, "patients.csv"));
        Assert.That(lines.Select(line => string.Join(',', line.Split(',')[^2..])),
            Is.EqualTo(["patient,held_out", "1,0", "1,0", "2,1"]));
    }

    [Test]
    public void A_program_gets_only_its_own_patients_files_from_a_zip_archive()
    {
        Zip("scans.zip", "images/a.png", "images/b.png", "../outside");

        new PatientFolder(Rows(0), Rows(), _disk.Query("")).WriteTo(Target);

        var files = Directory.GetFiles(Path.GetDirectoryName(Target)!, "*", SearchOption.AllDirectories);
        Assert.That(files.Select(Path.GetFileName), Is.EquivalentTo(["a.png", "patients.csv"]));
        Assert.That(File.ReadAllText(Path.Combine(Target, "images", "a.png")), Is.EqualTo("images/a.png"));
    }

    [Test]
    public void A_damaged_file_in_an_archive_never_reaches_the_program()
    {
        Zip("scans.zip", "images/a.png", "images/b.png");
        var archive = Path.Combine(_disk.Folder, "scans.zip");
        var bytes = File.ReadAllBytes(archive);
        bytes[bytes.AsSpan().IndexOf("a.pngimages/a"u8) + "a.png".Length]++;
        File.WriteAllBytes(archive, bytes);

        new PatientFolder(Rows(0), Rows(1), _disk.Query("")).WriteTo(Target);

        Assert.That(Directory.GetFiles(Path.Combine(Target, "images")).Select(Path.GetFileName), Is.EqualTo(["b.png"]));
    }

    [Test]
    public void A_name_that_two_archives_hold_is_not_guessed()
    {
        Zip("berlin.zip", "images/a.png");
        Zip("milan.zip", "images/a.png");

        var fault = new PatientFolder(Rows(0), Rows(), _disk.Query("")).Files.CheckMissing();

        Assert.That(fault?.Fix, Does.Contain("two zip archives"));
    }

    [Test]
    public void Files_of_other_patients_do_not_stay()
    {
        _disk.Write("images/a.png", "A");
        _disk.Write("images/b.png", "B");
        new PatientFolder(Rows(0), Rows(1), _disk.Query("")).WriteTo(Target);
        new PatientFolder(Rows(1), Rows(), _disk.Query("")).WriteTo(Target);
        Assert.That(Directory.GetFiles(Path.Combine(Target, "images")).Select(Path.GetFileName), Is.EqualTo(["b.png"]));
        Assert.That(File.Exists(Path.Combine(_disk.Folder, "images", "a.png")), "the hospital's own file stays");
    }

    [Test]
    public void A_fault_names_a_missing_file_only_if_it_may_quote_patient_data([Values] bool isScreen)
    {
        _disk.Write("images/a.png", "A");
        var source = _disk.Query("") with { MayQuote = isScreen };
        var fault = new PatientFolder(Rows(0), Rows(1), source).Files.CheckMissing()!;
        Assert.That(fault.Number, Is.EqualTo(InputFaults.DataFileMissing));
        Assert.That($"{fault}", isScreen ? Does.Contain("images/b.png") : Does.Not.Contain("b.png"));
    }

    [Test]
    public void A_file_that_vanishes_or_a_link_to_nothing_does_not_stop_the_other_files([Values] bool isLink)
    {
        _disk.Write("images/a.png", "A");
        _disk.Write("images/b.png", "B");
        var (folder, gone) =
            (new PatientFolder(Rows(0), Rows(1), _disk.Query("")), Path.Combine(_disk.Folder, "images", "a.png"));
        Assert.That(folder.Files.DescribeMissing(), Is.Null);
        File.Delete(gone);
        if (isLink)
            File.CreateSymbolicLink(gone, "nowhere.png");
        folder.WriteTo(Target);
        Assert.That(Directory.GetFiles(Path.Combine(Target, "images")).Select(Path.GetFileName), Is.EqualTo(["b.png"]));
        Assert.That(folder.SelectUsable(ScriptFor("age")).Files.DescribeMissing(), Does.StartWith("1 of the 1"));
    }

    [Test]
    public void A_program_gets_no_image_without_a_label()
    {
        Labelled("1", null, "0").SelectUsable(ScriptFor("sick")).WriteTo(Target);
        Assert.That(File.ReadAllText(Path.Combine(Target, "patients.csv")),
            Is.EqualTo("file,sick,held_out\n0.png,1,0\n2.png,0,0\n"));
    }

    [Test]
    public void The_log_of_a_node_names_the_rows_without_a_label() =>
        Assert.That(Labelled("1", null, null).WithoutTarget(ScriptFor("sick")),
        Is.EqualTo("Records without a value in the target 'sick': 2 (row 2, row 3). They are left out."));

    [Test]
    public void Files_whose_names_are_numbers_are_found()
    {
        _disk.Write("1000", "A");
        var table = PatientSqlQuery.Read(_disk.Query("SELECT 1000 AS file"), _ => false);
        new PatientFolder(new PatientRecords(table, [0], [0]), new PatientRecords(table, [], []), _disk.Query(""))
            .WriteTo(Target);
        Assert.That(File.ReadAllText(Path.Combine(Target, "1000")), Is.EqualTo("A"));
    }

    [Test]
    public void A_column_of_the_type_file_can_name_a_folder()
    {
        _disk.Write("scans/ann/1.dcm", "A");
        _disk.Write("scans/bob/1.dcm", "B");
        var table = new DictionaryCheck(_disk.Read("SELECT 'scans/ann' AS scan"), _disk.Query(""))
            .Apply(new DataDictionary(new DeclaredColumn("scan", ColumnType.File)));

        new PatientFolder(new PatientRecords(table, [0], [0]), new PatientRecords(table, [], []), _disk.Query(""))
            .WriteTo(Target);

        Assert.That(Directory.GetFiles(Target, "*.dcm", SearchOption.AllDirectories).Select(File.ReadAllText),
            Is.EqualTo(["A"]));
    }

    [Test]
    public void A_draft_finds_columns_with_files_and_series_but_takes_no_label_for_a_folder()
    {
        foreach (var number in Enumerable.Range(0, 3))
        {
            _disk.Write($"masks/{number}.nii", "M");
            _disk.Write($"sick/series{number}/1.dcm", "S");
        }
        var table = _disk.Read("""
            SELECT 'masks/' || range || '.nii' AS mask, 'sick/series' || range AS scan, 'sick' AS label, 'n' || range AS name
            FROM range(4)
            """);

        Assert.That(
            FileColumns.Propose(table, _disk.Query("")).Select(entry => entry.Name), Is.EqualTo(["mask", "scan"]));
    }

    [Test]
    public void A_missing_file_or_an_empty_folder_is_named_with_its_column([Values] bool isFolder)
    {
        _disk.Write("a.nii", "A");
        if (isFolder)
            Directory.CreateDirectory(Path.Combine(_disk.Folder, "m"));
        var table = new DictionaryCheck(_disk.Read("SELECT 'a.nii' AS scan, 'm' AS mask"), _disk.Query(""))
            .Apply(new DataDictionary(
                new DeclaredColumn("scan", ColumnType.File), new DeclaredColumn("mask", ColumnType.File)));

        var patients =
            new PatientFolder(new PatientRecords(table, [0], [0]), new PatientRecords(table, [], []), _disk.Query(""));

        Assert.That(patients.Files.CheckMissing()?.What, Does.Contain("'mask'").And.Not.Contain("'scan'"));
    }

    private PatientFolder Labelled(params string?[] labels)
    {
        var records = MadeUpColumns.RecordsOf(labels.Length,
            MadeUpColumns.Words("file", labels.Select((_, k) => $"{k}.png")), MadeUpColumns.Words("sick", labels));
        return new PatientFolder(
            records, new PatientRecords(records.Table, [], []), _disk.Query("") with { MayQuote = false });
    }

    private static ModelMetadata ScriptFor(string target) =>
        Script.With(new ModelDesign(new TargetPlan { Column = target, Kind = OutcomeKind.Binary })).ToMetadata();

    private static ModelPlan Script => new(ModelKind.Script, []);

    [Test]
    public void A_file_name_that_points_outside_the_folder_is_refused([Values("../a.png", "/etc/passwd")] string name)
    {
        var records = MadeUpColumns.RecordsOf(1, MadeUpColumns.Words("file", name));
        var fault =
            Assert.Throws<FaultException>(() => _ = new PatientFolder(records, records, _disk.Query("")))!.Faults[0];
        Assert.That(fault.Number, Is.EqualTo(AnalysisFaults.ValueNotAllowed));
    }

    // Each file holds its own name.
    private void Zip(string archive, params string[] names)
    {
        using var zip = ZipFile.Open(Path.Combine(_disk.Folder, archive), ZipArchiveMode.Create);
        foreach (var name in names)
        {
            using var text = new StreamWriter(zip.CreateEntry(name, CompressionLevel.NoCompression).Open());
            text.Write(name);
        }
    }

    private string Target => Path.Combine(_disk.Folder, "trainer", "data");

    private static PatientRecords Rows(params int[] rows) => MadeUpColumns.RecordsOf(2,
        new Column("age", [50.5, double.NaN]), MadeUpColumns.Words("note", "says \"no\", often", null),
        MadeUpColumns.Words("file", "images/a.png", "images/b.png")) with
    {
        Rows = rows,
        Patients = [.. rows.Select((_, patient) => patient)],
    };
}
