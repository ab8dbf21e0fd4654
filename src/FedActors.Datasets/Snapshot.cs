using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Sampling;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Datasets;

/// <summary>The checked rows of a dataset at the time of a study's approval. They have only the study's columns, and no
/// patient ids. All jobs of the study read them. Columns of the type file keep only the names of their files.</summary>
public sealed class Snapshot
{
    private const string Format = "fedactors.snapshot/3";

    private readonly Header _header;
    private readonly HospitalRecords _defaultSplit;
    private readonly PatientRecords _allRecords;
    // For each row, a pseudorandom number from 0 to 1. A row is held out if its number is below the held-out
    // proportion. Null if the column held_out decides.
    private readonly double[]? _holdoutRanks;

    private Snapshot(Header header, HospitalRecords defaultSplit, PatientRecords allRecords, double[]? holdoutRanks)
    {
        _header = header;
        _defaultSplit = defaultSplit;
        _allRecords = allRecords;
        _holdoutRanks = holdoutRanks;
        Dictionary = new DataDictionary(header.Dictionary);
        Source = new PatientSource(header.Query, header.Where) { Folders = header.Folders };
    }

    /// <summary>The dataset's dictionary at that time.</summary>
    public DataDictionary Dictionary { get; }

    /// <summary>Says where the patients' files are. It has no connection to a database.</summary>
    public PatientSource Source { get; }

    public bool HasPatientIds => _header.HasPatientIds;

    public int Patients => _allRecords.Count;

    public Table Table => _allRecords.Table;

    /// <summary>Null if the snapshot was read from a file.</summary>
    public PatientFingerprints? Fingerprints { get; private init; }

    /// <exception cref="FaultException">FA-20nn: a column with a special meaning is wrong.</exception>
    public static Snapshot Take(StudyPlan study, DatasetRows rows, byte[] holdoutKey)
    {
        var defaultSplit = rows.Divide(new KeyedHoldout(holdoutKey) { Share = KeyedHoldout.DefaultShare });
        var allRecords = rows.Divide(new KeyedHoldout(holdoutKey) { Share = 0 }).Hospitals[0].Train;
        var studyColumns = defaultSplit.Table.Columns.RemoveAll(column => !study.Covers(column.Name));
        var table = defaultSplit.Table with { Columns = studyColumns };
        var source = rows.Source;
        var header = new Header(
            study.Name, rows.Dictionary.Entries, source.Query, source.Where, source.Folders,
            defaultSplit.HasPatientIds);
        var records = defaultSplit.Hospitals[0].Select(patientRecords => patientRecords, table);
        return new Snapshot(header, records, allRecords with { Table = table }, defaultSplit.HoldoutRanks?.Value)
        {
            Fingerprints = PatientFingerprints.Compute(allRecords),
        };
    }

    /// <summary>Splits the records into training and test patients, for the given held-out proportion.</summary>
    /// <exception cref="FaultException">The hospital's own column decides.
    /// This tells nothing about patients.</exception>
    public HospitalRecords HoldOut(double share)
    {
        if (share == KeyedHoldout.DefaultShare)
            return _defaultSplit;
        if (share == 0)
            return _defaultSplit with { Train = _allRecords, Test = new PatientRecords(Table, [], []) };
        if (_holdoutRanks is null)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                "evaluation.held-out has no effect, because the hospital's column held_out decides who is held out.",
                "job.evaluation.held-out", "Remove one of them."));
        var train = _allRecords.Where(row => _holdoutRanks[row] >= share);
        return _defaultSplit with { Train = train, Test = _allRecords.Where(row => _holdoutRanks[row] < share) };
    }

    /// <summary>The snapshot of the same dataset, if it had no patients.</summary>
    public Snapshot WithoutPatients()
    {
        var noRecords = new PatientRecords(Table.WithoutRows(), [], []);
        // Keep only whether the ranks exist. That depends on the query's columns, and not on any patient.
        double[]? holdoutRanks = _holdoutRanks is null ? null : [];
        return new Snapshot(
            _header, new HospitalRecords(_defaultSplit.Hospital, noRecords, noRecords), noRecords, holdoutRanks)
        {
            Fingerprints = PatientFingerprints.Compute(noRecords),
        };
    }

    /// <summary>Whether both have the same rows of the same patients, in each column that both have.</summary>
    public bool HasSameRows(Snapshot other)
    {
        if (Table.Rows != other.Table.Rows || HasPatientIds != other.HasPatientIds
            || HasPatientIds && !HasSameHashes(other))
            return false;
        return Table.Columns.All(column => other.Table.Find(column.Name) is not { } otherColumn
            || Enumerable.Range(0, Table.Rows).All(row => column.Text(row) == otherColumn.Text(row)));
    }

    /// <summary>Whether each patient of the other snapshot is in this one too.</summary>
    public bool HasAllPatientsOf(Snapshot other) =>
        Table.PatientHashes!.Value.ToHashSet().IsSupersetOf(other.Table.PatientHashes!.Value);

    /// <summary>Whether both hold out the same rows. Without patient ids, a new column can change that.</summary>
    public bool HasSameHoldout(Snapshot other) =>
        HasSameHashes(other) && _defaultSplit.Test.Rows.Order().SequenceEqual(other._defaultSplit.Test.Rows.Order());

    private bool HasSameHashes(Snapshot other) =>
        Table.PatientHashes!.Value.SequenceEqual(other.Table.PatientHashes!.Value);

    /// <summary>Reads what <see cref="Write"/> has written on this machine.</summary>
    /// <exception cref="InvalidDataException">Another version has written the bytes.</exception>
    internal static Snapshot Read(BinaryReader reader)
    {
        var header = ReadHeader(reader);
        var patientHashes = ReadArray<ulong>(reader);
        var validationHashes = ReadArray<byte>(reader);
        var holdoutRanks = ReadArray<double>(reader);
        var columns = ReadList(reader, () => ReadColumn(reader));
        var table = new Table(columns, patientHashes.Length)
        {
            PatientHashes = new Lazy<ulong[]>(patientHashes),
            ValidationHashes = new Lazy<byte[]>(validationHashes),
        };
        var defaultSplit = new HospitalRecords(new HospitalId("own"), ReadRecords(), ReadRecords());
        // A dataset with the column held_out always has a row, because somebody must train.
        return new Snapshot(
            header, defaultSplit, ReadRecords(), holdoutRanks.Length == table.Rows ? holdoutRanks : null);

        PatientRecords ReadRecords() => new(table, ReadArray<int>(reader), ReadArray<int>(reader));
    }

    /// <summary>Reads no row. Returns the snapshot's query, or null if the snapshot has patient IDs.</summary>
    internal static string? ReadQueryWithoutIds(BinaryReader reader)
    {
        var header = ReadHeader(reader);
        return header.HasPatientIds ? null : header.Query;
    }

    internal void Write(BinaryWriter writer)
    {
        writer.Write(Format);
        writer.Write(JsonSerializer.Serialize(_header));
        WriteArray(writer, Table.PatientHashes!.Value);
        WriteArray(writer, Table.ValidationHashes!.Value);
        WriteArray(writer, _holdoutRanks ?? []);
        writer.Write(Table.Columns.Length);
        int[] rows = [.. Enumerable.Range(0, Table.Rows)];
        var numbers = new double[Table.Rows];
        foreach (var column in Table.Columns)
            WriteColumn(writer, column, rows, numbers);
        foreach (var records in (PatientRecords[])[_defaultSplit.Train, _defaultSplit.Test, _allRecords])
        {
            WriteArray(writer, records.Rows);
            WriteArray(writer, records.Patients);
        }
    }

    private static Header ReadHeader(BinaryReader reader)
    {
        if (reader.ReadString() != Format)
            throw new InvalidDataException("The snapshot is in a different format.");
        return JsonSerializer.Deserialize<Header>(reader.ReadString())!;
    }

    private static void WriteColumn(BinaryWriter writer, Column column, int[] rows, double[] numbers)
    {
        writer.Write(column.Name);
        writer.Write((int)(column.Declared ?? ColumnType.Number));
        if (!column.IsText)
        {
            column.CopyNumbers(rows, numbers);
            WriteArray(writer, numbers);
            return;
        }
        WriteArray(writer, Array.ConvertAll(rows, column.Code));
        writer.Write(column.DistinctValues.Length);
        foreach (var level in column.DistinctValues)
            writer.Write(level);
    }

    private static Column ReadColumn(BinaryReader reader)
    {
        var name = reader.ReadString();
        var type = (ColumnType)reader.ReadInt32();
        if (type == ColumnType.Number)
            return new Column(name, ReadArray<double>(reader));
        return new Column(name, ReadArray<int>(reader), ReadList(reader, reader.ReadString)) { Declared = type };
    }

    private static ImmutableArray<T> ReadList<T>(BinaryReader reader, Func<T> readItem) =>
        [.. Enumerable.Range(0, reader.ReadInt32()).Select(_ => readItem())];

    private static void WriteArray<T>(BinaryWriter writer, T[] items) where T : unmanaged
    {
        writer.Write(items.Length);
        writer.Write(MemoryMarshal.AsBytes(items.AsSpan()));
    }

    private static T[] ReadArray<T>(BinaryReader reader) where T : unmanaged
    {
        var items = new T[reader.ReadInt32()];
        reader.ReadExactly(MemoryMarshal.AsBytes(items.AsSpan()));
        return items;
    }

    /// <param name="Study">Gives each study a separate file, even if another study has the same rows.</param>
    private sealed record Header(
        string Study, ImmutableArray<DeclaredColumn> Dictionary, string Query, string Where,
        ImmutableArray<string> Folders,
        bool HasPatientIds);
}
