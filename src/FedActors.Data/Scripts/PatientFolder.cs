//  Patients as a training script reads them
//      patients.csv: the declared columns that the job reaches, then held_out (0 or 1). Missing
//      values are empty. If a patient has several rows, the column patient numbers the patients from 1. It holds no
//      id. The folder also has the files and folders that columns of the type file name, under the
//      same relative names.
//  Training: a script gets no test patient while it trains. Its held-out rows are then the validation patients.
//  Size:     each file is a hard link if the file system allows it. Otherwise the file is a copy.

using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using CsvHelper;
using FedActors.Data.Queries;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Scripts;

/// <summary>A hospital's patients for a training script.</summary>
public sealed class PatientFolder
{
    private const string TableFile = "patients.csv";

    private readonly Records _train;
    private readonly Records _heldOut;
    private readonly Records _validation;
    private readonly PatientSource _source;
    private PatientFile[]? _files;
    private ImmutableArray<string> _shuffled = [];

    /// <param name="train">The patients to train on.</param>
    /// <param name="heldOut">The patients to evaluate on; of the same table.</param>
    /// <param name="source">Its folders contain the files that the table names.</param>
    /// <param name="validation">The validation patients, of the same table; null for none.</param>
    /// <exception cref="FaultException">FA-2005: the name of a file leaves the folder.</exception>
    public PatientFolder(Records train, Records heldOut, PatientSource source, Records? validation = null)
    {
        _validation = validation ?? new Records(train.Table, [], []);
        _train = train;
        _heldOut = heldOut;
        _source = source;
        foreach (var name in Names)
            CheckName(source, name);
    }

    /// <summary>The patients for a job. If it only tests a finished model, all patients are held out. They also appear
    /// as training patients, because most scripts fail without any. <see cref="EvaluatedWeights"/> refuses a script
    /// that learns from them.</summary>
    public static PatientFolder Create(
        ITableModel job, Records train, Records heldOut, PatientSource source, Records? validation = null)
    {
        var withheld = job.WithheldColumns.Select(train.Table.Find).OfType<Column>();
        var table = train.Table with { Columns = train.Table.Columns.RemoveRange(withheld) };
        train = train with { Table = table };
        var tested = job.OnlyEvaluates ? train : heldOut with { Table = table };
        validation = validation is null ? null : validation with { Table = table };
        return new PatientFolder(train, tested, source, validation);
    }

    /// <summary>The usual endings of image files, in lower case.</summary>
    public static ImmutableArray<string> ImageEndings { get; } =
        [".jpg", ".jpeg", ".png", ".tif", ".tiff", ".dcm", ".pgm", ".bmp"];

    /// <inheritdoc cref="PatientSource.MayQuote"/>
    public bool MayQuote => _source.MayQuote;

    /// <summary>The relative names of the patients' files.</summary>
    public IEnumerable<string> Names => PathColumns.SelectMany(ListNames).Distinct();

    /// <summary>The columns that a script gets.</summary>
    private ScriptColumn[] Columns => field ??= [.. _train.Table.Columns.Select(column => new ScriptColumn(column))];

    private List<Column> PathColumns => field ??= [.. _train.Table.Columns.Where(column => column.HoldsPaths)];

    private IEnumerable<string> ListNames(Column column) =>
        _train.Rows.Concat(_heldOut.Rows).Concat(_validation.Rows).Select(column.Text).OfType<string>();

    // The name of a folder stands for all files below it. Links could lead out of the folder, so they do not count.
    private IEnumerable<string> ListFiles(string name)
    {
        var top = _source.Folders.FirstOrDefault(folder => Directory.Exists(Path.Combine(folder, name)));
        if (top is null || Path.GetRelativePath(top, Path.Combine(top, name)) == ".")
            return [name];
        var below = new EnumerationOptions { RecurseSubdirectories = true };
        below.AttributesToSkip |= FileAttributes.ReparsePoint;
        // An empty folder counts as a missing file.
        return Directory.EnumerateFiles(Path.Combine(top, name), "*", below)
            .Select(file => Path.GetRelativePath(top, file).Replace(Path.DirectorySeparatorChar, '/'))
            .DefaultIfEmpty(name);
    }

    // Each job has its own folder, so each job finds the files that exist when it begins.
    private PatientFile[] Files => _files ??= [.. LocateFiles()];

    private IEnumerable<PatientFile> LocateFiles()
    {
        var zipped = new ZippedFiles(_source.Folders);
        foreach (var name in Names.SelectMany(ListFiles).Distinct())
        {
            yield return Find(_source, name) is { } path
                ? new PatientFile(name, path, IsZipped: false)
                : new PatientFile(name, zipped.FindArchive(name), IsZipped: true);
        }
    }

    private string[] Missing => [.. Files.Where(file => file.Path is null).Select(file => file.Name)];

    /// <summary>Why a script cannot train with the files that exist; null if it can. The hub reads a node's fault, so
    /// that fault has no count.</summary>
    public Fault? MissingFiles() =>
        Missing.Length == 0 ? null : new Fault(
            InputFaults.DataFileMissing, MayQuote ? Gaps : "Some files that the table names do not exist.",
            _source.Where, "A script gets the files and folders that columns of the type file name. "
            + "Correct the names, or leave these patients out. A name that two zip archives hold counts as missing.");

    /// <summary>How many files do not exist, in a sentence; empty if all do.</summary>
    // The name of a file can tell who the patient is.
    public string Gaps => Missing is not [var first, ..] missing ? ""
        : $"{missing.Length:#,0} of the {Files.Length:#,0} files in {NameColumnsWith(missing)} "
            + $"{(missing.Length == 1 ? "does" : "do")} not exist{(MayQuote ? $", for example '{first}'" : "")}.";

    private string NameColumnsWith(string[] missing)
    {
        var gaps = missing.ToHashSet();
        var names = PathColumns.Where(column => gaps.Overlaps(ListNames(column))).Select(column => $"'{column.Name}'");
        return PathColumns.Count == 1
            ? $"the column '{PathColumns.Single().Name}'"
            : $"the table (see {string.Join(" and ", names)})";
    }

    /// <summary>The patients that have the target of a job, with the files that exist now.</summary>
    /// <exception cref="FaultException">FA-4010: the query does not return the target.</exception>
    public PatientFolder Of(ModelFacts model)
    {
        var design = model.Design;
        if (TableRules.FindMissing(design.ListColumns(), _train.Table) is { } misfit)
            throw new FaultException(misfit);
        return Change(records => records.Usable(design));
    }

    private PatientFolder Change(Func<Records, Records> change) =>
        new(change(_train), change(_heldOut), _source, change(_validation));

    /// <summary>All rows of the table, also those that a job does not select.</summary>
    internal PatientFolder WithAllRows()
    {
        int[] rows = [.. Enumerable.Range(0, _train.Table.Rows)];
        return new PatientFolder(new Records(_train.Table, rows, rows), new Records(_train.Table, [], []), _source);
    }

    /// <inheritdoc cref="ColumnChecks.WithoutTarget"/>
    internal string? WithoutTarget(ModelFacts model) =>
        ColumnChecks.WithoutTarget(model.Design.Target, _train.Table, MayQuote);

    /// <summary>The patients of a task that trains or validates. The validation patients are its held-out rows.
    /// </summary>
    internal PatientFolder ForValidation => field ??= new(_train, _validation, _source);

    /// <summary>The patients of a task that tests. It gets no validation patient, and none of their files.</summary>
    internal PatientFolder ForTest => field ??= _validation.Count == 0 ? this : new(_train, _heldOut, _source);

    /// <summary>The same patients, but the training rows have each other's values in these columns.</summary>
    internal PatientFolder Shuffle(ImmutableArray<string> columns) =>
        new(_train, _heldOut, _source) { _shuffled = columns, _files = _files };

    /// <summary>The number of patients to train on.</summary>
    public int Trained => _train.Count;

    /// <summary>The number of rows to train on. A patient can have several.</summary>
    internal int TrainedRows => _train.Rows.Length;

    /// <summary>The rows to evaluate on.</summary>
    internal Records HeldOut => _heldOut;

    /// <summary>
    /// Writes the patients. Files that are already there stay, because a script may be reading them.
    /// </summary>
    /// <returns>The SHA-256 of the table.</returns>
    internal Digest WriteTo(string folder)
    {
        Directory.CreateDirectory(folder);
        var files = Files.Where(file => file.Path is not null).Select(file => file.Name).ToHashSet();
        foreach (var old in Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories))
        {
            var name = Path.GetRelativePath(folder, old).Replace(Path.DirectorySeparatorChar, '/');
            if (name != TableFile && !files.Contains(name))
                File.Delete(old);
        }
        LinkFiles(folder);
        var table = Path.Combine(folder, TableFile);
        using (var csv = CsvWriter.ToFile(table + ".part", new CsvWriterOptions { NewLine = "\n" }))
            WriteTable(csv);
        File.Move(table + ".part", table, overwrite: true);
        using var written = File.OpenRead(table);
        return new Digest(SHA256.HashData(written));
    }

    /// <summary>Puts the patients' files into a folder, under their relative names.</summary>
    public void LinkFiles(string folder)
    {
        using var archives = new OpenArchives();
        var found = Files.Where(file => file.Path is not null).ToLookup(file => file.IsZipped);
        foreach (var (name, path, _) in found[false])
            Link(new FileInfo(path!), new FileInfo(Path.Combine(folder, name)));
        foreach (var archive in found[true].GroupBy(file => file.Path!, file => file.Name))
            ZippedFiles.Unpack(archive.Key, archive, folder, archives);
    }

    private void WriteTable(CsvWriter csv)
    {
        var isShuffled =
            Array.ConvertAll(Columns, one => _shuffled.Contains(one.Name, StringComparer.OrdinalIgnoreCase));
        var donors = _train.Rows.ToArray();
        new Random(1).Shuffle(donors);
        foreach (var column in Columns)
            csv.WriteField(column.Name);
        var numbersPatients = _train.HasSeveralRows || _heldOut.HasSeveralRows;
        if (numbersPatients)
            csv.WriteField(PatientSource.PatientColumn);
        csv.WriteField(PatientRoles.HeldOut);
        csv.EndRecord();
        foreach (var (records, side, first) in new[] { (_train, "0", 1), (_heldOut, "1", _train.Count + 1) })
        {
            foreach (var (place, patient) in records.Patients.Index())
            {
                for (var column = 0; column < isShuffled.Length; column++)
                {
                    var row = isShuffled[column] && side == "0" ? donors[place] : records.Rows[place];
                    csv.WriteField(Columns[column].Write(row));
                }
                if (numbersPatients)
                    csv.WriteField(first + patient);
                csv.WriteField(side);
                csv.EndRecord();
            }
        }
    }

    /// <summary>The full path of a file that the table names; null if the file does not exist.</summary>
    /// <exception cref="FaultException">FA-2005: the name leaves the folder.</exception>
    public static string? Find(PatientSource source, string name)
    {
        CheckName(source, name);
        return source.Folders.Select(folder => Path.GetFullPath(Path.Combine(folder, name)))
            .FirstOrDefault(path => File.Exists(path) && Resolved(new FileInfo(path)) is not null);
    }

    // No path can hold the character 0.
    internal static bool LeavesFolder(string name) =>
        Path.IsPathRooted(name) || name.Split('/', '\\').Contains("..") || name.Contains('\0');

    private static void CheckName(PatientSource source, string name)
    {
        var file = source.MayQuote ? $"The file '{name}'" : "A file";
        if (LeavesFolder(name))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"{file} in the table has a name that leaves the folder.", source.Where,
                "Use names relative to the folder of the data, without '..'."));
    }

    // The file at the end of all links; null if there is none.
    private static FileInfo? Resolved(FileInfo file)
    {
        try
        {
            return (file.ResolveLinkTarget(returnFinalTarget: true) ?? file) is FileInfo { Exists: true } end
                ? end
                : null;
        }
        catch (IOException)                                         // the file is gone, or its links design a circle
        {
            return null;
        }
    }

    // A file that cannot be read is left out. It must not stop the training on all other files.
    private static void Link(FileInfo file, FileInfo copy)
    {
        if (Resolved(file) is not { } original)
            return;
        if (copy.Exists && copy.Length == original.Length && copy.LastWriteTimeUtc == original.LastWriteTimeUtc)
            return;
        copy.Directory!.Create();
        copy.Delete();
        try
        {
            if (OperatingSystem.IsWindows() || Link(original.FullName, copy.FullName) != 0)
                original.CopyTo(copy.FullName);
        }
        catch (Exception e) when (e is FileNotFoundException or UnauthorizedAccessException)
        {
            // The script finds no file, and says so in its log.
        }
    }

    [DllImport("libc", EntryPoint = "link")]
    private static extern int Link(
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path, [MarshalAs(UnmanagedType.LPUTF8Str)] string other);

    /// <param name="Path">The file itself, or its archive. Null if the file is missing.</param>
    private sealed record PatientFile(string Name, string? Path, bool IsZipped);
}
