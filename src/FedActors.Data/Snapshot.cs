using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json;
using FedActors.Core.Dictionaries;
using FedActors.Core.Privacy.Sampling;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Data;

/// <summary>The checked rows of a dataset at the time of a study's approval. They have only the study's columns, and no
/// patient ids. All jobs of the study read them. Columns of the type file keep only the names of their files.</summary>
public sealed class Snapshot
{
    private const string Format = "fedactors.snapshot/3";

    private readonly Header _header;
    private readonly HospitalRecords _defaults;
    private readonly PatientRecords _all;
    private readonly double[]? _places;                                         // null if the column held_out decides

    private Snapshot(Header header, HospitalRecords defaults, PatientRecords all, double[]? places)
    {
        _header = header;
        _defaults = defaults;
        _all = all;
        _places = places;
        Dictionary = new DataDictionary(header.Dictionary);
        Source = new PatientSource(header.Query, header.Where) { Folders = header.Folders };
    }

    /// <summary>The dataset's dictionary at that time.</summary>
    public DataDictionary Dictionary { get; }

    /// <summary>Says where the patients' files are. It has no connection to a database.</summary>
    public PatientSource Source { get; }

    public bool HasPatientIds => _header.HasPatientIds;

    public int Patients => _all.Count;

    public Table Table => _all.Table;

    /// <summary>Null if the snapshot was read from a file.</summary>
    public PatientFingerprints? Fingerprints { get; private init; }

    /// <exception cref="FaultException">FA-20nn: a column with a special meaning is wrong.</exception>
    public static Snapshot Take(StudyPlan study, DatasetRows rows, byte[] holdoutKey)
    {
        var defaults = rows.Divide(new KeyedHoldout(holdoutKey) { Share = KeyedHoldout.DefaultShare });
        var all = rows.Divide(new KeyedHoldout(holdoutKey) { Share = 0 }).Hospitals[0].Train;
        var table =
            defaults.Table with { Columns = defaults.Table.Columns.RemoveAll(column => !study.Covers(column.Name)) };
        var source = rows.Source;
        var header = new Header(
            study.Name, rows.Dictionary.Entries, source.Query, source.Where, source.Folders, defaults.HasPatientIds);
        var records = defaults.Hospitals[0].Select(one => one, table);
        return new Snapshot(header, records, all with { Table = table }, defaults.Places?.Value)
        {
            Fingerprints = PatientFingerprints.Compute(all),
        };
    }

    /// <summary>Who trains and who tests in a job with this share of held-out patients.</summary>
    /// <exception cref="FaultException">The hospital's own column decides.
    /// This tells nothing about patients.</exception>
    public HospitalRecords HoldOut(double share)
    {
        if (share == KeyedHoldout.DefaultShare)
            return _defaults;
        if (share == 0)
            return _defaults with { Train = _all, Test = new PatientRecords(Table, [], []) };
        if (_places is null)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                "evaluation.held-out has no effect, because the hospital's column held_out decides who is held out.",
                "job.evaluation.held-out", "Remove one of them."));
        var train = _all.Where(row => _places[row] >= share);
        return _defaults with { Train = train, Test = _all.Where(row => _places[row] < share) };
    }

    /// <summary>The snapshot of the same dataset, if it had no patients.</summary>
    public Snapshot WithoutPatients()
    {
        var nobody = new PatientRecords(Table.WithoutRows(), [], []);
        // Only whether there are places is kept. That follows from the query's columns.
        double[]? places = _places is null ? null : [];
        return new Snapshot(_header, new HospitalRecords(_defaults.Hospital, nobody, nobody), nobody, places)
        {
            Fingerprints = PatientFingerprints.Compute(nobody),
        };
    }

    /// <summary>Whether both have the same rows of the same patients, in each column that both have.</summary>
    public bool HasSameRows(Snapshot other)
    {
        if (Table.Rows != other.Table.Rows || HasPatientIds != other.HasPatientIds
            || HasPatientIds && !HasSameHashes(other))
            return false;
        return Table.Columns.All(own => other.Table.Find(own.Name) is not { } theirs
            || Enumerable.Range(0, Table.Rows).All(row => own.Text(row) == theirs.Text(row)));
    }

    /// <summary>Whether both hold out the same rows. Without patient ids, a new column can change that.</summary>
    public bool HasSameHoldout(Snapshot other) =>
        HasSameHashes(other) && _defaults.Test.Rows.Order().SequenceEqual(other._defaults.Test.Rows.Order());

    private bool HasSameHashes(Snapshot other) =>
        Table.PatientHashes!.Value.SequenceEqual(other.Table.PatientHashes!.Value);

    /// <summary>Reads what <see cref="Write"/> has written on this machine.</summary>
    /// <exception cref="InvalidDataException">Another version has written the bytes.</exception>
    internal static Snapshot Read(BinaryReader reader)
    {
        if (reader.ReadString() != Format)
            throw new InvalidDataException("The snapshot has another format.");
        var header = JsonSerializer.Deserialize<Header>(reader.ReadString())!;
        var patientHashes = ReadArray<ulong>(reader);
        var validationHashes = ReadArray<byte>(reader);
        var places = ReadArray<double>(reader);
        var columns = ReadList(reader, () => ReadColumn(reader));
        var table = new Table(columns, patientHashes.Length)
        {
            PatientHashes = new Lazy<ulong[]>(patientHashes),
            ValidationHashes = new Lazy<byte[]>(validationHashes),
        };
        var defaults = new HospitalRecords(new HospitalId("own"), ReadRecords(), ReadRecords());
        // A dataset with the column held_out always has a row, because somebody must train.
        return new Snapshot(header, defaults, ReadRecords(), places.Length == table.Rows ? places : null);

        PatientRecords ReadRecords() => new(table, ReadArray<int>(reader), ReadArray<int>(reader));
    }

    internal void Write(BinaryWriter writer)
    {
        writer.Write(Format);
        writer.Write(JsonSerializer.Serialize(_header));
        WriteArray(writer, Table.PatientHashes!.Value);
        WriteArray(writer, Table.ValidationHashes!.Value);
        WriteArray(writer, _places ?? []);
        writer.Write(Table.Columns.Length);
        int[] rows = [.. Enumerable.Range(0, Table.Rows)];
        var numbers = new double[Table.Rows];
        foreach (var column in Table.Columns)
            WriteColumn(writer, column, rows, numbers);
        foreach (var records in (PatientRecords[])[_defaults.Train, _defaults.Test, _all])
        {
            WriteArray(writer, records.Rows);
            WriteArray(writer, records.Patients);
        }
    }

    private static void WriteColumn(BinaryWriter writer, Column column, int[] rows, double[] numbers)
    {
        writer.Write(column.Name);
        writer.Write((int)(column.Declared ?? ColumnType.Number));
        if (!column.IsText)
        {
            column.Numbers(rows, numbers);
            WriteArray(writer, numbers);
            return;
        }
        WriteArray(writer, Array.ConvertAll(rows, column.Code));
        writer.Write(column.Words.Length);
        foreach (var word in column.Words)
            writer.Write(word);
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

    /// <param name="Study">Makes the file the study's own, even if another study has the same rows.</param>
    private sealed record Header(
        string Study, ImmutableArray<DeclaredColumn> Dictionary, string Query, string Where,
        ImmutableArray<string> Folders,
        bool HasPatientIds);
}
