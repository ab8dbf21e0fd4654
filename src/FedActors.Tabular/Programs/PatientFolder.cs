//  Patients as a training program reads them
//      patients.csv: all columns of the hospital's query but hospital and patient, then held_out (0 or 1). Missing
//      values are empty. If the query has a column 'file', the folder also has these files, under the same relative
//      names.
//  Size:     a file is a second name of the same bytes where the disk allows it. Else it is a copy.

using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Programs;

/// <summary>A hospital's patients for a training program.</summary>
public sealed class PatientFolder
{
    private const string TableFile = "patients.csv";
    private const string FileColumn = "file";

    private readonly Records _train;
    private readonly Records _heldOut;
    private readonly ImmutableSortedDictionary<string, string> _files;          // by relative name
    private readonly string[] _missing = [];
    private readonly PatientSource _source;
    private readonly bool _isGroup;

    /// <param name="train">The patients to train on.</param>
    /// <param name="heldOut">The patients to evaluate on; of the same table.</param>
    /// <param name="source">Its folders contain the files that the column 'file' names.</param>
    /// <exception cref="FaultException">FA-2005: the name of a file leaves the folder.</exception>
    public PatientFolder(Records train, Records heldOut, PatientSource source)
    {
        (_train, _heldOut, _source) = (train, heldOut, source);
        _files = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        if (train.Table.Find(FileColumn) is not { IsText: true } column)
            return;
        var files = train.Rows.Concat(heldOut.Rows).Select(column.Text).OfType<string>().Distinct()
            .Select(name => (Name: name, Path: Find(source, name))).ToArray();
        _files = _files.AddRange(
            files.Where(file => file.Path is not null).Select(file => KeyValuePair.Create(file.Name, file.Path!)));
        _missing = [.. files.Where(file => file.Path is null).Select(file => file.Name)];
    }

    private PatientFolder(PatientFolder all, Records train, Records heldOut) =>
        (_train, _heldOut, _files, _missing, _source, _isGroup) =
            (train, heldOut, all._files, all._missing, all._source, all._isGroup);

    private PatientFolder(PatientFolder all, int group, int groups)
        : this(all, all._train.GroupOf(group, groups), all._heldOut.GroupOf(group, groups))
    {
        _isGroup = true;
        if (!_files.IsEmpty)
        {
            var column = _train.Table.Find(FileColumn)!;
            var own = _train.Rows.Concat(_heldOut.Rows).Select(column.Text).ToHashSet();
            _files = _files.RemoveRange(_files.Keys.Where(name => !own.Contains(name)));
        }
    }

    /// <inheritdoc cref="PatientSource.MayQuote"/>
    public bool MayQuote => _source.MayQuote;

    /// <summary>Why this model cannot train with the files that exist; null if it can. A network for images leaves out
    /// patients without an image. A hospital's own program may not expect gaps.</summary>
    public Fault? MissingFiles(ModelPlan model) =>
        _missing.Length == 0 || !model.IsUnknownProgram && !_files.IsEmpty ? null : new Fault(
            FaultNumber.DataFileMissing, Gaps, _source.Where,
            "A training program gets the files that this column names. "
            + "Correct the names, or leave these patients out.");

    /// <summary>How many files do not exist, in a sentence; empty if all do.</summary>
    // The name of a file can tell who the patient is.
    public string Gaps => _missing.Length == 0 ? ""
        : $"{_missing.Length:#,0} of the {_missing.Length + _files.Count:#,0} files in the column 'file' "
            + $"{(_missing.Length == 1 ? "does" : "do")} not "
            + $"exist{(MayQuote ? $", for example '{_missing[0]}'" : "")}.";

    /// <summary>A sentence about images without a label; none if there are no such images. These are files that no row
    /// names, with the same folder and ending as a file that a row names.</summary>
    public IEnumerable<string> Unlisted()
    {
        var listed = (_train.Table.Find(FileColumn)?.Words ?? []).Select(name => Find(_source, name)).OfType<string>()
            .ToHashSet();
        var endings = listed.Select(Path.GetExtension).ToHashSet();
        var others = listed.Select(Path.GetDirectoryName).Distinct()
            .SelectMany(folder => Directory.EnumerateFiles(folder!, "*", new EnumerationOptions()))
            .Where(file => endings.Contains(Path.GetExtension(file)) && !listed.Contains(file)).ToList();
        if (others.Count > 0)
            yield return $"Files without a label: {others.Count:#,0}"
                + $"{(MayQuote ? $", for example '{Path.GetFileName(others.Min())}'" : "")}. They are not used.";
    }

    /// <summary>The patients that have the target of a job.</summary>
    /// <exception cref="FaultException">FA-4010: the query does not return the target.</exception>
    public PatientFolder Of(Preparation preparation, bool isPrivate = false) =>
        PreparedTable.Misfit(preparation, _train.Table, isPrivate) is { } misfit
            ? throw new FaultException(misfit)
            : new PatientFolder(this, _train.Usable(preparation), _heldOut.Usable(preparation));

    /// <summary>One group of these patients, with nothing that depends on the others.</summary>
    /// <param name="group">From 0.</param>
    public PatientFolder GroupOf(int group, int groups) => new(this, group, groups);

    /// <summary>The number of patients to train on.</summary>
    public int Trained => _train.Count;

    /// <summary>The rows to train on. A patient can have several.</summary>
    internal int TrainedRows => _train.Rows.Length;

    /// <summary>The rows of some patients in patients.csv, from 0. The patients to train on stand first.</summary>
    /// <param name="patients">Numbers below <see cref="Trained"/>, ascending.</param>
    internal int[][] RowsOf(ReadOnlySpan<int> patients)
    {
        var (all, row) = (new int[patients.Length][], 0);
        for (var i = 0; i < all.Length; i++)
        {
            while (_train.Patients[row] < patients[i])
                row++;
            var first = row;
            while (row < _train.Patients.Length && _train.Patients[row] == patients[i])
                row++;
            all[i] = [.. Enumerable.Range(first, row - first)];
        }
        return all;
    }

    /// <summary>The rows to evaluate on.</summary>
    internal int HeldOutRows => _heldOut.Rows.Length;

    /// <summary>
    /// Writes the patients. Files that are already there stay, because a program may be reading them.
    /// </summary>
    /// <returns>The SHA-256 of the table.</returns>
    internal Digest WriteTo(string folder)
    {
        Directory.CreateDirectory(folder);
        foreach (var old in Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories))
        {
            var name = Path.GetRelativePath(folder, old).Replace(Path.DirectorySeparatorChar, '/');
            if (name != TableFile && !_files.ContainsKey(name))
                File.Delete(old);
        }
        foreach (var (name, path) in _files)
            Link(new FileInfo(path), new FileInfo(Path.Combine(folder, name)));
        var table = Path.Combine(folder, TableFile);
        using (var text = new StreamWriter(table + ".part") { NewLine = "\n" })
            WriteTable(text);
        File.Move(table + ".part", table, overwrite: true);
        using var written = File.OpenRead(table);
        return new Digest(SHA256.HashData(written));
    }

    private void WriteTable(StreamWriter text)
    {
        var columns = _train.Table.Columns.Select(column => (Column: column, column.HoldsWords)).ToArray();
        foreach (var (column, _) in columns)
            text.Write(Field(column.Name) + ",");
        text.WriteLine(PatientRoles.HeldOut);
        foreach (var (records, side) in new[] { (_train, "0"), (_heldOut, "1") })
        {
            foreach (var row in records.Rows)
            {
                foreach (var (column, holdsWords) in columns)
                {
                    text.Write(_isGroup && column.IsText ? Field(AloneText(column, row))
                        : holdsWords ? Field(column.Text(row) ?? "")
                        : NumberText(column.Number(row)));
                    text.Write(',');
                }
                text.WriteLine(side);
            }
        }
    }

    // A word of another patient can turn a column of numbers into text. The numbers must still look the same.
    private static string AloneText(Column column, int row)
    {
        var word = column.Text(row) ?? "";
        var number = column.Name == FileColumn ? double.NaN : Column.NumberOf(word);
        return double.IsNaN(number) ? word : NumberText(number);
    }

    private static string NumberText(double number) =>
        double.IsNaN(number) ? "" : number.ToString("R", CultureInfo.InvariantCulture);

    // RFC 4180.
    private static string Field(string value) => value.AsSpan().ContainsAny(",\"\r\n")
        ? $"\"{value.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
        : value;

    /// <summary>The full path of a name in the column 'file'; null if the file does not exist.</summary>
    /// <exception cref="FaultException">FA-2005: the name leaves the folder.</exception>
    public static string? Find(PatientSource source, string name)
    {
        var file = source.MayQuote ? $"The file '{name}'" : "A file";
        if (Path.IsPathRooted(name) || name.Split('/', '\\').Contains(".."))
            throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                $"{file} in the column 'file' has a name that leaves the folder.", source.Where,
                "Use names relative to the folder of the data, without '..'."));
        return source.Folders.Select(folder => Path.GetFullPath(Path.Combine(folder, name)))
            .FirstOrDefault(File.Exists);
    }

    private static void Link(FileInfo original, FileInfo copy)
    {
        original = (FileInfo?)original.ResolveLinkTarget(returnFinalTarget: true) ?? original;
        if (copy.Exists && copy.Length == original.Length && copy.LastWriteTimeUtc == original.LastWriteTimeUtc)
            return;
        copy.Directory!.Create();
        copy.Delete();
        if (OperatingSystem.IsWindows() || Link(original.FullName, copy.FullName) != 0)
            original.CopyTo(copy.FullName);
    }

    [DllImport("libc", EntryPoint = "link")]
    private static extern int Link(
        [MarshalAs(UnmanagedType.LPUTF8Str)] string path, [MarshalAs(UnmanagedType.LPUTF8Str)] string other);
}
