using System.IO.Compression;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Data.Drafting;
using FedActors.Data.Programs;
using FedActors.Data.Queries;

namespace FedActors.Data.Tests.Programs;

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

        var fault = new PatientFolder(Rows(0), Rows(), _disk.Query("")).MissingFiles(Script);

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
        var fault = new PatientFolder(Rows(0), Rows(1), source).MissingFiles(Script)!;
        Assert.That(fault.Number, Is.EqualTo(FaultNumber.DataFileMissing));
        Assert.That($"{fault}", isScreen ? Does.Contain("images/b.png") : Does.Not.Contain("b.png"));
    }

    [Test]
    public void A_network_trains_without_the_images_that_do_not_exist()
    {
        var network = Script with { Network = $"{new NetworkPlan()}" };
        var nothing = new PatientFolder(Rows(0), Rows(1), _disk.Query(""));
        Assert.That(nothing.MissingFiles(network)?.Number, Is.EqualTo(FaultNumber.DataFileMissing));
        _disk.Write("images/a.png", "A");
        var some = new PatientFolder(Rows(0), Rows(1), _disk.Query(""));
        some.WriteTo(Target);

        Assert.That(some.MissingFiles(network), Is.Null);
        Assert.That(File.Exists(Path.Combine(Target, "images", "a.png")));
    }

    [Test]
    public void A_file_that_vanishes_or_a_link_to_nothing_does_not_stop_the_other_files([Values] bool isLink)
    {
        _disk.Write("images/a.png", "A");
        _disk.Write("images/b.png", "B");
        var (folder, gone) = (new PatientFolder(Rows(0), Rows(1), _disk.Query("")), Path.Combine(_disk.Folder, "images", "a.png"));
        Assert.That(folder.Gaps, Is.Empty);
        File.Delete(gone);
        if (isLink)
            File.CreateSymbolicLink(gone, "nowhere.png");
        folder.WriteTo(Target);
        Assert.That(Directory.GetFiles(Path.Combine(Target, "images")).Select(Path.GetFileName), Is.EqualTo(["b.png"]));
        Assert.That(folder.Of(Network("age"), isPrivate: true).Gaps, Is.Empty, "no patient has such a target");
        Assert.That(folder.Of(Script with { Meaning = Network("age").Meaning }, isPrivate: false).Gaps, Does.StartWith("1 of the 1"));
    }

    [TestCase(null, false)]
    [TestCase(null, true)]
    [TestCase("unsure", true)]
    [TestCase("2", false)]
    public void A_network_gets_no_image_whose_label_is_neither_yes_nor_no(string? label, bool isPrivate)
    {
        Labelled("1", label, "0").Of(Network("sick"), isPrivate).WriteTo(Target);
        Assert.That(File.ReadAllText(Path.Combine(Target, "patients.csv")), Is.EqualTo("file,sick,held_out\n0.png,1,0\n2.png,0,0\n"));
    }

    [Test]
    public void The_log_of_a_node_names_the_rows_without_a_label() => Assert.That(Labelled("1", null, null).WithoutTarget(Network("sick")),
        Is.EqualTo("Records without a value in the target 'sick': 2 (row 2, row 3). They are left out."));

    [Test]
    public void Images_without_a_row_are_found_in_other_folders_and_with_other_endings()
    {
        string[] listed = ["scans/p1/a.jpg", "scans/p2/b.jpg"];
        foreach (var file in (string[])[.. listed, "scans/p3/c.jpg", "scans/d.JPG", "scans/p1/e.png", "scans/notes.txt", "logo.png", "scans/trainers/a.jpg"])
            _disk.Write(file, "x");
        var records = MadeUpColumns.RecordsOf(2, MadeUpColumns.Words("file", listed));
        Assert.That(new PatientFolder(records, records, _disk.Query("")).Unlisted().Single(), Does.StartWith("Files without a label: 3"));
    }

    [Test]
    public void Files_whose_names_are_numbers_are_found()
    {
        _disk.Write("1000", "A");
        var table = PatientQuery.Read(_disk.Query("SELECT 1000 AS file"), _ => false);
        new PatientFolder(new Records(table, [0], [0]), new Records(table, [], []), _disk.Query("")).WriteTo(Target);
        Assert.That(File.ReadAllText(Path.Combine(Target, "1000")), Is.EqualTo("A"));
    }

    [Test]
    public void A_column_of_the_type_file_can_name_a_folder()
    {
        _disk.Write("scans/ann/1.dcm", "A");
        _disk.Write("scans/bob/1.dcm", "B");
        var table = new DictionaryCheck(_disk.Read("SELECT 'scans/ann' AS scan"), _disk.Query(""))
            .Apply(new DataDictionary(new DeclaredColumn("scan", ColumnType.File)));

        new PatientFolder(new Records(table, [0], [0]), new Records(table, [], []), _disk.Query("")).WriteTo(Target);

        Assert.That(Directory.GetFiles(Target, "*.dcm", SearchOption.AllDirectories).Select(File.ReadAllText), Is.EqualTo(["A"]));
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

        Assert.That(FileColumns.Propose(table, _disk.Query("")).Select(entry => entry.Name), Is.EqualTo(["mask", "scan"]));
    }

    [Test]
    public void A_missing_file_or_an_empty_folder_is_named_with_its_column([Values] bool isFolder)
    {
        _disk.Write("a.nii", "A");
        if (isFolder)
            Directory.CreateDirectory(Path.Combine(_disk.Folder, "m"));
        var table = new DictionaryCheck(_disk.Read("SELECT 'a.nii' AS scan, 'm' AS mask"), _disk.Query(""))
            .Apply(new DataDictionary(new DeclaredColumn("scan", ColumnType.File), new DeclaredColumn("mask", ColumnType.File)));

        var patients = new PatientFolder(new Records(table, [0], [0]), new Records(table, [], []), _disk.Query(""));

        Assert.That(patients.MissingFiles(Script)?.What, Does.Contain("'mask'").And.Not.Contain("'scan'"));
    }

    private PatientFolder Labelled(params string?[] labels)
    {
        var records = MadeUpColumns.RecordsOf(labels.Length,
            MadeUpColumns.Words("file", labels.Select((_, k) => $"{k}.png")), MadeUpColumns.Words("sick", labels));
        return new PatientFolder(records, new Records(records.Table, [], []), _disk.Query("") with { MayQuote = false });
    }

    private static ModelPlan Network(string target) =>
        new Preparation([], new TargetPlan { Column = target, Kind = OutcomeKind.Binary }).In(Script with { Network = $"{new NetworkPlan()}" });

    private static ModelPlan Script => new(ModelKind.External, []) { Trainer = "script" };

    [Test]
    public void A_file_name_that_points_outside_the_folder_is_refused([Values("../a.png", "/etc/passwd")] string name)
    {
        var records = MadeUpColumns.RecordsOf(1, MadeUpColumns.Words("file", name));
        var fault = Assert.Throws<FaultException>(() => _ = new PatientFolder(records, records, _disk.Query("")))!.Faults[0];
        Assert.That(fault.Number, Is.EqualTo(FaultNumber.ValueNotAllowed));
    }

    [Test]
    public void One_patient_changes_the_files_of_one_group_only()
    {
        const int Groups = 5;
        double[] ages = [.. Enumerable.Range(0, 40).Select(i => 40 + i / 4.0)];
        var all = TablesOf(new Column("age", ages));
        // The word of the last patient turns the whole column into text.
        var odd = TablesOf(MadeUpColumns.Words("age", [.. ages[..^1].Select(age => $"{age:0.00}"), "unknown"]));
        Assert.That(all.Zip(odd).Count(pair => pair.First != pair.Second), Is.EqualTo(1));
        Assert.That(all.Sum(table => table.Count(c => c == '\n') - 1), Is.EqualTo(40), "each patient is in one group");

        string[] TablesOf(Column age)
        {
            var patients = MadeUpColumns.Words("patient", Enumerable.Range(0, 40).Select(i => $"p{i}"));
            var declared = new DataDictionary(new DeclaredColumn("age", ColumnType.Number) { Missing = ["unknown"] });
            var table = new DictionaryCheck(new Table([age, patients], 40), _disk.Query("")).Apply(declared);
            var own = Cohort.Of(table, new HospitalId("own"),
                new KeyedHoldout(new byte[KeyedHoldout.KeyBytes]), "").Hospitals.Single();
            var folder = new PatientFolder(own.Train, own.Test, _disk.Query(""));
            return [.. Enumerable.Range(0, Groups).Select(group =>
            {
                folder.GroupOf(group, Groups).WriteTo(Target);
                return File.ReadAllText(Path.Combine(Target, "patients.csv"));
            })];
        }
    }

    [Test]
    public void A_group_has_its_own_files_only()
    {
        _disk.Write("images/a.png", "A");
        _disk.Write("images/b.png", "B");
        var table = Rows().Table with { Lots = new Lazy<ulong[]>([0, ulong.MaxValue]) };
        new PatientFolder(Rows(0) with { Table = table }, Rows(1) with { Table = table }, _disk.Query(""))
            .GroupOf(1, 2).WriteTo(Target);
        Assert.That(Directory.GetFiles(Path.Combine(Target, "images")).Select(Path.GetFileName), Is.EqualTo(["b.png"]));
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

    private static Records Rows(params int[] rows) => MadeUpColumns.RecordsOf(2,
        new Column("age", [50.5, double.NaN]), MadeUpColumns.Words("note", "says \"no\", often", null),
        MadeUpColumns.Words("file", "images/a.png", "images/b.png")) with
    {
        Rows = rows,
        Patients = [.. rows.Select((_, patient) => patient)],
    };
}
