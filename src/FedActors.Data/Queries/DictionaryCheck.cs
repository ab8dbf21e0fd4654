using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Queries;

/// <summary>
/// Checks the rows of a query against a dictionary. Afterwards numbers and booleans are numbers, a category has its
/// declared words, and declared codes are missing. A number within rounding error of a multiple of its step is that
/// multiple. No other value changes.
/// </summary>
/// <param name="source">Is named in faults, and says whether they may quote a value.</param>
public sealed class DictionaryCheck(Table table, PatientSource source)
{
    private const int MissingCode = -1;
    private const int Undeclared = -2;
    private const int MaxComparedWords = 100;

    /// <summary>The table with its declared columns in their declared types. Other columns stay as they are.</summary>
    /// <exception cref="FaultException">FA-2070, for each column that breaks the dictionary. FA-2079: numbers come
    /// from another encoder.</exception>
    public Table Apply(DataDictionary dictionary)
    {
        if (table.Columns.Count(column => column.Words.Contains(column.Name, StringComparer.OrdinalIgnoreCase)) > 1)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                "The line with the names of the columns is repeated among the patients.", source.Where,
                "Remove this line from the file."));
        // Another encoder would also break the range of each of its columns.
        var encoders = EncodedColumns.List(dictionary.Expand(table.Columns.Select(column => column.Name)).Entries);
        if (new EncoderCheck(table).FindFaults(encoders, source).ToList() is [_, ..] foreign)
            throw new FaultException(foreign);
        var results = table.Columns.AsParallel().AsOrdered()
            .Select(column => Check(column, dictionary.Find(column.Name))).ToList();
        var absent = dictionary.Entries.Where(entry => !entry.IsPattern).Select(entry => entry.Name)
            .Except(table.Columns.Select(column => column.Name), StringComparer.OrdinalIgnoreCase);
        List<Fault> faults = [.. absent.Select(ReportAbsent), .. results.Select(one => one.Fault).OfType<Fault>()];
        if (faults.Count > 0)
            throw new FaultException(faults);
        return table with { Columns = [.. results.Select(one => one.Column)] };
    }

    /// <summary>Whether every row of a column follows this declaration.</summary>
    public bool Passes(DeclaredColumn declared) => Check(table.Find(declared.Name)!, declared).Fault is null;

    private Checked Check(Column column, DeclaredColumn? declared) => declared?.Type switch
    {
        ColumnType.Number => CheckNumbers(column, declared),
        ColumnType.Boolean => CheckBooleans(column, declared),
        ColumnType.Category => CheckCategory(column, declared),
        ColumnType.File => CheckFiles(column, declared),
        _ => new Checked(column, null),
    };

    private Checked CheckNumbers(Column column, DeclaredColumn declared)
    {
        var isGap = MissingCodes.FindMissingValues(column, declared.Missing);
        if (column.IsText && Report(column, IsWord, "is not a number", AdviseOnWords(column), SpellNumber)
            is { } words)
            return new Checked(column, words);
        var numbers = column.IsText || !declared.Missing.IsEmpty ? Convert(column, isGap, column.Number) : column;
        numbers = SnapToSteps(numbers, declared);
        var (min, max) = numbers.Range(table.Rows);
        if (source.Frame is not null && (double.IsInfinity(min) || double.IsInfinity(max)))
            return new Checked(column, DataFrame.ReportInfinite(column.Name));
        if (!IsOutside(min) && !IsOutside(max))
            return new Checked(numbers, null);
        var range = $"{declared.Minimum ?? double.NegativeInfinity} to {declared.Maximum ?? double.PositiveInfinity}";
        return new Checked(column, Report(column, row => IsOutside(numbers.Number(row)),
            $"is outside its range of {range}",
            "Check the unit, and correct the values in the query. If they are real, agree on a wider range."));

        bool IsWord(int row) => !isGap(row) && double.IsNaN(column.Number(row));

        bool IsOutside(double number) => number < declared.Minimum || number > declared.Maximum;
    }

    private Column SnapToSteps(Column numbers, DeclaredColumn declared)
    {
        if (declared.Step is not (> 0 and var step))
            return numbers;
        var grid = new StepGrid(step);
        var row = 0;
        while (row < table.Rows && grid.Snap(numbers.Number(row)).Equals(numbers.Number(row)))
            row++;
        if (row == table.Rows)
            return numbers;
        var snapped = Convert(numbers, numbers.IsMissing, one => grid.Snap(numbers.Number(one)));
        if (declared.Missing.IsEmpty)
            return snapped;
        // A code such as 99.9 has the same rounding error.
        return Convert(snapped, MissingCodes.FindMissingValues(snapped, declared.Missing), snapped.Number);
    }

    private static string[] SpellNumber(string word) => SpellPlainly(word, Column.NumberOf);

    private static string[] SpellPlainly(string word, Func<string, double> read)
    {
        var plain = Homoglyphs.Simplify(word);
        return double.IsNaN(read(plain)) ? [] : [plain];
    }

    private static string AdviseOnWords(Column column)
    {
        if (ColumnChecks.LooksLikeDates(column))
            return ColumnChecks.DateAdvice(column);
        if (column.Words.Any(Column.HasUnclearComma))
            return "Say what a comma means: read_csv('FILE', decimal_separator = ','), or thousands = ','.";
        var plain = $"ltrim({Sql.Name(column.Name)}, '<>= ')";
        return "Let the query return plain numbers, without units or remarks. To take the limit as the value of <5, "
            + $"write: {Sql.Replacing(column.Name, plain)}.";
    }

    private Checked CheckBooleans(Column column, DeclaredColumn declared)
    {
        var isGap = MissingCodes.FindMissingValues(column, declared.Missing);
        double[] answers = [.. column.Words.Select(Table.AnswerOf)];
        Func<int, double> read = column.IsText ? row => answers[column.Code(row)] : column.Number;
        var fault = Report(column, row => !isGap(row) && read(row) is not (0 or 1),
            "has other values than true and false, or 1 and 0,",
            $"Write a condition in the query: {Sql.Replacing(column.Name, $"{Sql.Name(column.Name)} = VALUE")}.",
            word => SpellPlainly(word, Table.AnswerOf));
        return new Checked(column.IsText || !declared.Missing.IsEmpty ? Convert(column, isGap, read) : column, fault);
    }

    private Checked CheckCategory(Column column, DeclaredColumn declared)
    {
        var isGap = MissingCodes.FindMissingValues(column, declared.Missing);
        // The database reads the codes 1 and 2 as numbers, and a column with only F as false.
        Func<string, double> read = column.HadTruthValues ? ReadTruth : MissingCodes.ReadCode;
        var byNumber = declared.Values.Index().GroupBy(value => read(value.Item))
            .Where(same => !double.IsNaN(same.Key) && same.Count() == 1)
            .ToDictionary(same => same.Key, same => same.Single().Index);
        int[] ofWords = [.. column.Words.Select(FindWord)];
        int[] codes = [.. Enumerable.Range(0, table.Rows).Select(FindRow)];
        var asText = $" To keep their spelling: read_csv('FILE', types = {{{Sql.Text(column.Name)}: 'VARCHAR'}}).";
        var fault = Report(column, row => codes[row] == Undeclared,
            $"has other values than {TruncatedList.Of(declared.Values)}",
            $"Translate them in the query, or agree on further values.{(column.IsText ? "" : asText)}",
            _ => declared.Values);
        return new Checked(new Column(column.Name, codes, declared.Values) { Declared = declared.Type }, fault);

        int FindWord(string word) => declared.Values.IndexOf(word) is >= 0 and var index
            ? index
            : byNumber.GetValueOrDefault(MissingCodes.ReadCode(word), Undeclared);

        int FindRow(int row)
        {
            if (isGap(row))
                return MissingCode;
            if (column.IsText)
                return ofWords[column.Code(row)];
            return byNumber.GetValueOrDefault(column.Number(row), Undeclared);
        }
    }

    private Checked CheckFiles(Column column, DeclaredColumn declared)
    {
        var isGap = MissingCodes.FindMissingValues(column, declared.Missing);
        var names = new OrderedDictionary<string, int>();
        var codes = new int[table.Rows];
        Array.Fill(codes, MissingCode);
        foreach (var row in Enumerable.Range(0, table.Rows).Where(row => !isGap(row)))
            names.TryAdd(column.Text(row)!, row, out codes[row]);
        return new Checked(new Column(column.Name, codes, [.. names.Keys]) { Declared = declared.Type }, null);
    }

    private static double ReadTruth(string word) => word switch
    {
        "T" or "t" => 1,
        "F" or "f" => 0,
        _ => Table.AnswerOf(word),
    };

    private Column Convert(Column column, Func<int, bool> isGap, Func<int, double> read) =>
        new(column.Name, [.. Enumerable.Range(0, table.Rows).Select(row => isGap(row) ? double.NaN : read(row))]);

    // expect: the allowed values that a wrong word may look like.
    private Fault? Report(Column column, Func<int, bool> isWrong, string problem, string remedy,
        Func<string, IReadOnlyCollection<string>>? expect = null)
    {
        var rows = Enumerable.Range(0, table.Rows).Where(isWrong).ToList();
        if (rows.Count == 0)
            return null;
        var what = $"'{column.Name}' {problem} in {rows.Count:#,0} of {table.Rows:#,0} rows.";
        if (source.MayQuote)
            what += $" The first is row {rows[0] + 1:#,0}, with '{UntrustedText.Safe(column.Text(rows[0])!)}'.";
        foreach (var word in rows.Select(row => column.Text(row)!).Distinct().Take(MaxComparedWords))
        {
            var allowed = expect?.Invoke(word) ?? [];
            if (!column.IsText || Homoglyphs.Find(word, allowed, source.MayQuote) is not { } alike)
                continue;
            what += $" A value looks like an allowed one, but has {alike.Describe()}.";
            remedy = alike.Repair(column.Name, allowed, source.MayQuote) is { } repair
                ? $"If both mean the same, write: {Sql.Replacing(column.Name, repair)}."
                : "'fedactors data check' shows the value, and how to repair it.";
            break;
        }
        if (table.Find(PatientRoles.Hospital) is { } hospitals)
        {
            var counts = rows.CountBy(row => hospitals.Text(row) ?? "no hospital")
                .Select(one => $"{one.Value:#,0} at {one.Key}");
            what += $" Records with such a value: {TruncatedList.Of([.. counts])}.";
        }
        return new Fault(AnalysisFaults.DictionaryBroken, what, source.Where,
            $"{remedy} If a value means unknown, make it NULL, or declare it in the dictionary: missing = [CODE].");
    }

    private Fault ReportAbsent(string column)
    {
        var what = $"The dictionary declares '{column}', but the query returns no such column.";
        var alike = table.Columns.Select(other => Homoglyphs.Find(other.Name, [column], source.MayQuote))
            .FirstOrDefault(one => one is not null);
        if (alike is not null)
            what += $" A column's name looks the same, but has {alike.Describe()}.";
        return new Fault(AnalysisFaults.DictionaryBroken, what, source.Where,
            "Add the column to the query, or remove its entry from the dictionary.");
    }

    private sealed record Checked(Column Column, Fault? Fault);
}
