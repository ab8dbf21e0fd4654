using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Data.Queries;

namespace FedActors.Data;

/// <summary>The checked rows of a dataset at one time. They have only declared columns, and no patient ids.</summary>
public sealed record Snapshot(HospitalRecords Records, bool HasPatientIds)
{
    /// <summary>The place of the only fault that is the job's, and that tells nothing about patients.</summary>
    internal const string ShareKey = "job.evaluation.held-out";

    private const string Format = "fedactors.snapshot/1";

    private static readonly HospitalId Own = new("own");

    public Table Table => Records.Train.Table;

    /// <summary>Runs the query, and checks its rows.</summary>
    /// <param name="notes">Receives advice for the hospital; null if nobody reads it.</param>
    /// <exception cref="FaultException">FA-20nn: the query fails, or a row breaks the dictionary.</exception>
    public static Snapshot Take(
        PatientSource source, DataDictionary dictionary, KeyedHoldout holdout, List<string>? notes = null)
    {
        var table = PatientQuery.Read(source, PatientRoles.IsName);
        if (table.Find(PatientRoles.Hospital) is not null)
            throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                "The query has a column 'hospital'. Only a simulation needs it, because all patients of a node "
                    + "belong to one hospital.",
                source.Where, "Leave the column out: SELECT * EXCLUDE (hospital)."));
        var hasOwnShare = holdout.Share is > 0 and not EvaluationPlan.UsualHeldOut;
        if (hasOwnShare && table.Find(PatientRoles.HeldOut) is not null)
            throw new FaultException(new Fault(FaultNumber.NotAllowedTogether,
                "evaluation.held-out has no effect, because the hospital's column held_out decides who is held out.",
                ShareKey, "Remove one of them."));
        table = new DictionaryCheck(table, source).Apply(dictionary);
        var cohort = Cohort.Of(table, Own, holdout, source.Where);
        var snapshot = new Snapshot(cohort.Select(all => all, dictionary).Hospitals[0], cohort.HasPatientIds);
        notes?.AddRange(snapshot.Advise(cohort));
        return snapshot;
    }

    /// <summary>Reads what <see cref="Write"/> has written on this machine.</summary>
    /// <exception cref="InvalidDataException">Another version has written the bytes.</exception>
    internal static Snapshot Read(BinaryReader reader)
    {
        if (reader.ReadString() != Format)
            throw new InvalidDataException("The snapshot has another format.");
        var hasPatientIds = reader.ReadBoolean();
        var lots = ReadArray<ulong>(reader);
        var columns = ReadList(reader, () => ReadColumn(reader));
        var table = new Table(columns, lots.Length) { Lots = new Lazy<ulong[]>(lots) };
        return new Snapshot(new HospitalRecords(Own, ReadRecords(), ReadRecords()), hasPatientIds);

        Records ReadRecords() => new(table, ReadArray<int>(reader), ReadArray<int>(reader));
    }

    internal void Write(BinaryWriter writer)
    {
        writer.Write(Format);
        writer.Write(HasPatientIds);
        WriteArray(writer, Table.Lots!.Value);
        writer.Write(Table.Columns.Length);
        int[] rows = [.. Enumerable.Range(0, Table.Rows)];
        var numbers = new double[Table.Rows];
        foreach (var column in Table.Columns)
            WriteColumn(writer, column, rows, numbers);
        foreach (var records in (Records[])[Records.Train, Records.Test])
        {
            WriteArray(writer, records.Rows);
            WriteArray(writer, records.Patients);
        }
    }

    private List<string> Advise(Cohort whole)
    {
        List<string> notes = [.. whole.Notes, .. ColumnChecks.Useless(Records.Train)];
        notes.AddRange(Table.Columns.Select(column => NumberChecks.Doubt(column, Table.Rows)).OfType<string>());
        if (!HasPatientIds)
            notes.AddRange(HospitalChecks.RepeatedIds(whole.Table));
        if (whole.Table.Columns.Except(Table.Columns).Select(column => column.Name).ToList() is [_, ..] hidden)
            notes.Add($"No job can reach these columns, because they are not declared: {HospitalChecks.Some(hidden)}.");
        return notes;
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
}
