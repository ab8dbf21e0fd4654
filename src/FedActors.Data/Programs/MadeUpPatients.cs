//  The patients that test a script
//      Five witnesses are the same in both tables. In the second table, nine others come before them. The others
//      change every statistic of a column: they lie at both ends of a range, have a word that no witness has, only the
//      first class, and other files. One witness has no value in any input, and one has two rows.
//  Files:    from the trainer's folder made-up. With several columns of files, each has a folder of its own there.

using System.Collections.Immutable;
using FedActors.Analyses.Tables;
using FedActors.Core.Dictionaries;
using FedActors.Data.Faults;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.Studies;

namespace FedActors.Data.Programs;

/// <summary>Makes up two tables with the columns of a job. No value comes from a patient.</summary>
/// <param name="names">The columns that the program gets.</param>
/// <param name="needed">The columns that every patient has.</param>
internal sealed class MadeUpPatients(
    TrainerProgram program, DataDictionary dictionary, IReadOnlyList<string> names, IReadOnlyList<string> needed)
{
    public const int Witnesses = 5;

    /// <summary>The first witnesses have one row, and every value.</summary>
    public const int Plain = 3;

    private const int WithTwoRows = Plain, WithGaps = Plain + 1;

    private const int Others = 9;

    // Witnesses take the middle of a range. Two of the others take its bottom, and the rest its top.
    private const double WitnessShare = 0.4;
    private const double EndShare = 0.1;
    private const int AtBottom = 2;

    /// <summary>The witnesses alone.</summary>
    /// <exception cref="FaultException">FA-4059: the files for the test are missing.</exception>
    public PatientFolder CreateAlone() => Create([.. Enumerable.Range(0, Witnesses)]);

    /// <summary>The others, and then the witnesses from the last to the first.</summary>
    /// <inheritdoc cref="CreateAlone" path="/exception"/>
    public PatientFolder CreateInCompany() => Create([.. Enumerable.Range(0, Witnesses + Others).Reverse()]);

    private static double DrawShare(int column, Row row)
    {
        var random = new SplitMix64((ulong)column << 32 | (uint)(2 * row.Patient + row.Visit));
        var uniform = random.NextUniform();
        if (row.IsWitness)
            return 0.5 + WitnessShare * (uniform - 0.5);
        return row.Patient < Witnesses + AtBottom ? EndShare * uniform : 1 - EndShare * uniform;
    }

    private static double DrawNumber(DeclaredColumn column, double share)
    {
        var low = column.Minimum ?? column.Maximum - 1 ?? 0;
        var high = column.Maximum ?? low + 1;
        var number = low + share * (high - low);
        return column.Step % 1 == 0 ? Math.Clamp(Math.Round(number), low, high) : number;
    }

    private PatientFolder Create(int[] patients)
    {
        Row[] rows = [.. patients.SelectMany(ListRows)];
        var table = new Table([.. names.Select((name, number) => CreateColumn(name, number, rows))], rows.Length);
        var records = Records.Of(table, [.. Enumerable.Range(0, rows.Length)], [.. rows.Select(row => row.Patient)]);
        var source = new PatientSource("", program.Where) { Folders = [program.MadeUp], MayQuote = true };
        return new PatientFolder(records, records, source);
    }

    private static IEnumerable<Row> ListRows(int patient) =>
        patient == WithTwoRows ? [new(patient, 0), new(patient, 1)] : [new(patient, 0)];

    private static int ChooseFile(Row row, int count)
    {
        var half = count / 2;
        return row.IsWitness ? row.Patient % half : half + row.Patient % (count - half);
    }

    // Only the others have the word that comes first in the alphabet.
    private static int ChooseWord(Row row, int column, ImmutableArray<string> words)
    {
        var sorted = words.Order(StringComparer.Ordinal).ToList();
        var place = row.IsWitness && sorted.Count > 1 ? 1 + (row.Patient + column) % (sorted.Count - 1) : 0;
        return words.IndexOf(sorted[place]);
    }

    private Column CreateColumn(string name, int number, Row[] rows)
    {
        var declared = dictionary.Find(name)!;
        var type = declared.Type;
        if (type is ColumnType.Number or ColumnType.Boolean)
            return new Column(name, Array.ConvertAll(rows, Draw)) { Declared = type };
        var words = type == ColumnType.File ? ListFiles(name) : declared.Values;
        return new Column(name, Array.ConvertAll(rows, Choose), words) { Declared = type };

        bool IsGap(Row row) => row.Patient == WithGaps && !needed.Contains(name, StringComparer.OrdinalIgnoreCase);

        double Draw(Row row)
        {
            if (IsGap(row))
                return double.NaN;
            if (type == ColumnType.Number)
                return DrawNumber(declared, DrawShare(number, row));
            return row.IsWitness ? (row.Patient + number) % 2 : 0;
        }

        int Choose(Row row)
        {
            if (type == ColumnType.File)
                return ChooseFile(row, words.Length);
            return IsGap(row) ? -1 : ChooseWord(row, number, words);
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
        public bool IsWitness => Patient < Witnesses;
    }
}
