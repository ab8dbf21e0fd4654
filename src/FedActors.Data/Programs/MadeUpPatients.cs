//  The patients that test a script
//      In their order: three plain ones, the same three with another outcome, one with two rows, a crowd with a few
//      gaps, a ladder from the smallest numbers to the largest, some at the top of every range, some at its bottom, and
//      some without any input. So every statistic of the patients so far takes another course if the order is reversed.
//  Ladder:   a job chooses the ranges of its variables. A huge one would otherwise drown all other inputs in the test,
//            although it can be small for every real patient.
//  Files:    from the trainer's folder made-up. With several columns of files, each has a folder of its own there.

using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Data.Faults;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Data.Programs;

/// <summary>Makes up a table with the columns of a job. No value comes from a patient.</summary>
internal sealed class MadeUpPatients(TrainerProgram program, DataDictionary dictionary, ModelDesign design)
{
    /// <summary>The first patients have one row, and every value. Patient <c>Plain + k</c> differs from patient
    /// <c>k</c> only in her outcome.</summary>
    public const int Plain = 3;

    // The first patient of each further group.
    private const int WithTwoRows = 2 * Plain, OnLadder = 90, AtTop = 110, AtBottom = 115, WithoutInputs = 120;

    private const int Patients = 128;

    // Shares of a range.
    private const double PlainWidth = 0.4, OutcomeShift = 0.25, EndWidth = 0.1;

    private const double ChanceOfGap = 0.02;

    /// <param name="names">The columns that the program gets.</param>
    /// <returns>A folder in which all patients are held out, and also train.</returns>
    /// <exception cref="FaultException">FA-4059: the files for the test are missing.</exception>
    public PatientFolder Create(IEnumerable<string> names)
    {
        Row[] rows = [.. Enumerable.Range(0, Patients).SelectMany(ListRows)];
        var table = new Table([.. names.Select((name, number) => CreateColumn(name, number, rows))], rows.Length);
        var records = Records.Of(table, [.. Enumerable.Range(0, rows.Length)], [.. rows.Select(row => row.Patient)]);
        var source = new PatientSource("", program.Where) { Folders = [program.MadeUp], MayQuote = true };
        return new PatientFolder(records, records, source);
    }

    private static IEnumerable<Row> ListRows(int patient) =>
        patient == WithTwoRows ? [new(patient, 0), new(patient, 1)] : [new(patient, 0)];

    // The generator of one value. A plain patient and her twin get the same one.
    private static SplitMix64 OpenRandom(int column, Row row)
    {
        var patient = row.IsTwin ? row.Patient - Plain : row.Patient;
        return new SplitMix64((ulong)column << 32 | (uint)(2 * patient + row.Visit));
    }

    // Where the value lies in its range, from 0 to below 1.
    private static double DrawShare(int column, Row row)
    {
        var uniform = OpenRandom(column, row).NextUniform();
        return row.Patient switch
        {
            < WithTwoRows => 0.5 + PlainWidth * (uniform - 0.5),
            < AtTop => uniform,
            < AtBottom => 1 - EndWidth + EndWidth * uniform,
            _ => EndWidth * uniform,
        };
    }

    private static bool DrawGap(int column, Row row)
    {
        if (row.Patient is > WithTwoRows and < AtTop)
            return OpenRandom(~column, row).NextUniform() < ChanceOfGap;
        return row.Patient >= WithoutInputs;
    }

    private static double DrawNumber(DeclaredColumn column, Row row, double share)
    {
        var low = column.Minimum ?? column.Maximum - 1 ?? 0;
        var high = column.Maximum ?? low + 1;
        var number = low + share * (high - low);
        if (row.Patient is >= OnLadder and < AtTop)
            number = ShrinkTowardsZero(number, Math.Clamp(0, low, high), rung: row.Patient - OnLadder);
        return column.Step % 1 == 0 ? Math.Clamp(Math.Round(number), low, high) : number;
    }

    // On the lowest rung, no number is further than 1 from the origin. The rungs are evenly spaced in its logarithm.
    private static double ShrinkTowardsZero(double number, double origin, int rung)
    {
        var distance = Math.Abs(number - origin);
        var shrunk = Math.Pow(distance, (double)rung / (AtTop - OnLadder));
        return origin + Math.CopySign(Math.Min(distance, shrunk), number - origin);
    }

    // The first patient has the last level, and the last patients have the first one.
    private static int ChooseLevel(int column, Row row, int levels)
    {
        if (row.Patient < WithTwoRows)
            return levels - 1 - row.Patient % Plain % levels;
        return Math.Min(levels - 1, (int)(DrawShare(column, row) * levels));
    }

    private Column CreateColumn(string name, int number, Row[] rows)
    {
        var declared = dictionary.Find(name)!;
        var type = declared.Type;
        var isTarget = design.Target.Columns.Contains(name, StringComparer.OrdinalIgnoreCase);
        if (type is ColumnType.Number or ColumnType.Boolean)
            return new Column(name, Array.ConvertAll(rows, Draw)) { Declared = type };
        if (type != ColumnType.File)
            return new Column(name, Array.ConvertAll(rows, ChooseWord), declared.Values) { Declared = type };
        // The files of several columns pair up in the order of their names.
        var files = ListFiles(name);
        return new Column(name, Array.ConvertAll(rows, row => ChooseLevel(0, row, files.Length)), files)
        {
            Declared = type,
        };

        bool IsGap(Row row) => !isTarget && DrawGap(number, row);

        int ChooseWord(Row row) => IsGap(row) ? -1 : Choose(row, declared.Values.Length);

        int Choose(Row row, int levels)
        {
            var shift = isTarget && row.IsTwin ? 1 : 0;
            return (ChooseLevel(number, row, levels) + shift) % levels;
        }

        double Draw(Row row)
        {
            if (IsGap(row))
                return double.NaN;
            if (type == ColumnType.Boolean)
                return Choose(row, levels: 2);
            var shift = isTarget && row.IsTwin ? OutcomeShift : 0;
            return DrawNumber(declared, row, DrawShare(number, row) + shift);
        }
    }

    private ImmutableArray<string> ListFiles(string column)
    {
        var hasOwnFolder = Directory.Exists(Path.Combine(program.MadeUp, column));
        var folder = hasOwnFolder ? Path.Combine(program.MadeUp, column) : program.MadeUp;
        var entries = Directory.Exists(folder) ? Directory.GetFileSystemEntries(folder) : [];
        var files = entries.Select(entry => Path.GetFileName(entry)).Where(name => !name.StartsWith('.')).ToList();
        if (files.Count < 2)
            throw new FaultException(new Fault(DataFaults.ScriptMixesPatients,
                $"The training program '{program.Name}' cannot be tested: the column '{column}' names files, but "
                    + "there are fewer than 2 made-up ones.", program.Where,
                "Put 2 or more made-up or public files into the folder made-up beside the program, or name another "
                    + "folder with the trainer's key made-up. Never use files of patients."));
        return [.. files.Order(StringComparer.Ordinal).Select(name => hasOwnFolder ? $"{column}/{name}" : name)];
    }

    private readonly record struct Row(int Patient, int Visit)
    {
        public bool IsTwin => Patient is >= Plain and < WithTwoRows;
    }
}
