using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Validates a query's rows against a data dictionary, and converts the columns to their declared types.
/// Numbers and booleans become numeric, a category gets its declared levels in any letter case, and the usual markers
/// and declared codes become missing. A number within rounding error of a multiple of its step is snapped to that
/// multiple. No other value changes.</summary>
/// <param name="source">Is named in faults, and says whether they may quote a value.</param>
public sealed class DictionaryCheck(Table table, PatientSource source)
{
    private const int MissingCode = -1;
    private const int Undeclared = -2;
    private const int MaxComparedValues = 100;

    /// <summary>The table with its declared columns in their declared types. Other columns stay as they are.</summary>
    /// <exception cref="FaultException">FA-2070, for each column that breaks the dictionary.</exception>
    public Table Apply(DataDictionary dictionary)
    {
        if (table.Columns.Count(
            column => column.DistinctValues.Contains(column.Name, StringComparer.OrdinalIgnoreCase)) > 1)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                "The header line is repeated among the patients.", source.Where,
                "Remove this line from the file."));
        var results = table.Columns.AsParallel().AsOrdered()
            .Select(column => Check(column, dictionary.Find(column.Name))).ToList();
        var absentColumns = dictionary.Entries.Where(entry => !entry.IsPattern).Select(entry => entry.Name)
            .Except(table.Columns.Select(column => column.Name), StringComparer.OrdinalIgnoreCase);
        List<Fault> faults =
            [.. absentColumns.Select(CreateAbsentColumnFault),
                .. results.Select(result => result.Fault).OfType<Fault>()];
        if (faults.Count > 0)
            throw new FaultException(faults);
        return table with { Columns = [.. results.Select(result => result.Column)] };
    }

    /// <summary>Whether every row of a column follows this declaration.</summary>
    public bool Passes(DeclaredColumn declared) => Check(table.Find(declared.Name)!, declared).Fault is null;

    private CheckedColumn Check(Column column, DeclaredColumn? declared) => declared?.Type switch
    {
        ColumnType.Number => CheckNumbers(column, declared),
        ColumnType.Boolean => CheckBooleans(column, declared),
        ColumnType.Category => CheckCategory(column, declared),
        ColumnType.File => CheckFiles(column, declared),
        _ => new CheckedColumn(column, null),
    };

    private CheckedColumn CheckNumbers(Column column, DeclaredColumn declared)
    {
        var isMissing = FindMissingValues(column, declared, ColumnChecks.IsMissingAmongNumbers);
        if (column.IsText && Enumerable.Range(0, table.Rows).Any(IsNonNumeric))
            return new CheckedColumn(column, FindViolation(
                column, IsNonNumeric, "is not a number", AdviseOnNonNumericValues(column), SuggestNumber));
        var numbers = column.IsText || !declared.Missing.IsEmpty
            ? ToNumberColumn(column, isMissing, column.Number)
            : column;
        numbers = SnapToSteps(numbers, declared);
        var (min, max) = numbers.GetRange(table.Rows);
        if (source.Frame is not null && (double.IsInfinity(min) || double.IsInfinity(max)))
            return new CheckedColumn(column, DataFrame.CreateInfiniteValueFault(column.Name));
        if (!IsOutside(min) && !IsOutside(max))
            return new CheckedColumn(numbers, null);
        var range = Invariant(
            $"{declared.Minimum ?? double.NegativeInfinity} to {declared.Maximum ?? double.PositiveInfinity}");
        return new CheckedColumn(column, FindViolation(column, row => IsOutside(numbers.Number(row)),
            $"is outside its range of {range}",
            "Check the unit, and correct the values in the query. If they are real, agree on a wider range."));

        bool IsNonNumeric(int row) => !isMissing(row) && double.IsNaN(column.Number(row));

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
        var snapped = ToNumberColumn(numbers, numbers.IsMissing, number => grid.Snap(numbers.Number(number)));
        if (declared.Missing.IsEmpty)
            return snapped;
        // A code such as 99.9 has the same rounding error.
        return ToNumberColumn(snapped, MissingCodes.FindMissingValues(snapped, declared.Missing), snapped.Number);
    }

    private static string[] SuggestNumber(string text) => SuggestWithoutHomoglyphs(text, Column.ParseNumber);

    private static string[] SuggestWithoutHomoglyphs(string text, Func<string, double> read)
    {
        var plain = Homoglyphs.Normalize(text);
        return double.IsNaN(read(plain)) ? [] : [plain];
    }

    // The usual markers need no declaration.
    private static Func<int, bool> FindMissingValues(
        Column column, DeclaredColumn declared, Func<string, bool> isMarker) =>
        MissingCodes.FindMissingValues(column, [.. declared.Missing, .. column.DistinctValues.Where(isMarker)]);

    private static string AdviseOnNonNumericValues(Column column) => ColumnChecks.LooksLikeDates(column)
        ? ColumnChecks.GetDateAdvice(column)
        : ValueAdvice.Choose(column.Name, column.DistinctValues).Fix;

    private CheckedColumn CheckBooleans(Column column, DeclaredColumn declared)
    {
        var isMissing = FindMissingValues(column, declared, ColumnChecks.IsMissingMark);
        double[] booleans = [.. column.DistinctValues.Select(Table.ParseBoolean)];
        Func<int, double> read = column.IsText ? row => booleans[column.Code(row)] : column.Number;
        var condition = $"{Sql.Name(column.Name)} = VALUE";
        var fault = FindViolation(column, row => !isMissing(row) && read(row) is not (0 or 1),
            "has values other than true and false, or 1 and 0,",
            $"Write a condition in the query: {Sql.Replacing(column.Name, condition)}.",
            text => SuggestWithoutHomoglyphs(text, Table.ParseBoolean));
        return new CheckedColumn(
            column.IsText || !declared.Missing.IsEmpty ? ToNumberColumn(column, isMissing, read) : column, fault);
    }

    private CheckedColumn CheckCategory(Column column, DeclaredColumn declared)
    {
        var byFoldedCase = declared.Values.Index().GroupBy(value => LetterCase.Fold(value.Item))
            .ToDictionary(same => same.Key, same => same.Count() == 1 ? same.Single().Index : Undeclared);
        var missingWords = declared.Missing.Select(LetterCase.Fold).ToHashSet();
        var isMissing = FindMissingValues(column, declared, word => !byFoldedCase.ContainsKey(LetterCase.Fold(word))
            && (ColumnChecks.IsMissingMark(word) || missingWords.Contains(LetterCase.Fold(word))));
        // The database reads the codes 1 and 2 as numbers, and a column with only F as false.
        Func<string, double> read = column.HadBooleans ? ReadTruth : MissingCodes.ReadCode;
        var byNumber = declared.Values.Index().GroupBy(value => read(value.Item))
            .Where(group => !double.IsNaN(group.Key) && group.Count() == 1)
            .ToDictionary(group => group.Key, group => group.Single().Index);
        int[] codesOfStrings = [.. column.DistinctValues.Select(GetCodeOfString)];
        int[] codes = [.. Enumerable.Range(0, table.Rows).Select(GetCodeOfRow)];
        var asText = $" To keep their spelling: read_csv('FILE', types = {{{Sql.Text(column.Name)}: 'VARCHAR'}}).";
        var fault = FindViolation(column, row => codes[row] == Undeclared,
            $"has values other than {TruncatedList.Of(declared.Values)}",
            $"Recode them in the query, or agree on additional values.{(column.IsText ? "" : asText)}",
            _ => declared.Values);
        return new CheckedColumn(new Column(column.Name, codes, declared.Values) { Declared = declared.Type }, fault);

        int GetCodeOfString(string text) => declared.Values.IndexOf(text) is >= 0 and var index
            ? index
            : byFoldedCase.GetValueOrDefault(
                LetterCase.Fold(text), byNumber.GetValueOrDefault(MissingCodes.ReadCode(text), Undeclared));

        int GetCodeOfRow(int row)
        {
            if (isMissing(row))
                return MissingCode;
            if (column.IsText)
                return codesOfStrings[column.Code(row)];
            return byNumber.GetValueOrDefault(column.Number(row), Undeclared);
        }
    }

    private CheckedColumn CheckFiles(Column column, DeclaredColumn declared)
    {
        var isMissing = MissingCodes.FindMissingValues(column, declared.Missing);
        var names = new OrderedDictionary<string, int>();
        var codes = new int[table.Rows];
        Array.Fill(codes, MissingCode);
        foreach (var row in Enumerable.Range(0, table.Rows).Where(row => !isMissing(row)))
            names.TryAdd(column.Text(row)!, row, out codes[row]);
        return new CheckedColumn(new Column(column.Name, codes, [.. names.Keys]) { Declared = declared.Type }, null);
    }

    private static double ReadTruth(string text) => text switch
    {
        "T" or "t" => 1,
        "F" or "f" => 0,
        _ => Table.ParseBoolean(text),
    };

    private Column ToNumberColumn(Column column, Func<int, bool> isMissing, Func<int, double> read) =>
        new(column.Name, [.. Enumerable.Range(0, table.Rows).Select(row => isMissing(row) ? double.NaN : read(row))]);

    // Returns a fault if any row is invalid. suggestAllowed returns the allowed values that an invalid string may
    // resemble.
    private Fault? FindViolation(Column column, Func<int, bool> isWrong, string problem, string remedy,
        Func<string, IReadOnlyCollection<string>>? suggestAllowed = null)
    {
        var rows = Enumerable.Range(0, table.Rows).Where(isWrong).ToList();
        if (rows.Count == 0)
            return null;
        var what = Invariant($"'{column.Name}' {problem} in {rows.Count:#,0} of {table.Rows:#,0} rows.");
        if (source.MayQuote)
            what += Invariant(
                $" The first is row {rows[0] + 1:#,0}, with '{UntrustedText.Sanitize(column.Text(rows[0])!)}'.");
        foreach (var text in rows.Select(row => column.Text(row)!).Distinct().Take(MaxComparedValues))
        {
            var allowed = suggestAllowed?.Invoke(text) ?? [];
            if (!column.IsText || Homoglyphs.Find(text, allowed, source.MayQuote) is not { } lookAlike)
                continue;
            what += $" A value looks like an allowed one, but has {lookAlike.Describe()}.";
            remedy = lookAlike.CreateRepairSql(column.Name, allowed, source.MayQuote) is { } repair
                ? $"If they are equivalent, write: {Sql.Replacing(column.Name, repair)}."
                : "'fedactors data check' shows the value and how to fix it.";
            break;
        }
        if (table.Find(PatientRoles.Hospital) is { } hospitals)
        {
            var counts = rows.CountBy(row => hospitals.Text(row) ?? "no hospital")
                .Select(pair => Invariant($"{pair.Value:#,0} at {pair.Key}"));
            what += $" Records with such a value: {TruncatedList.Of([.. counts])}.";
        }
        return new Fault(AnalysisFaults.DictionaryBroken, what, source.Where,
            $"{remedy} If a value means unknown, make it NULL, or declare it in the dictionary: missing = [CODE].");
    }

    private Fault CreateAbsentColumnFault(string column)
    {
        var what = $"The dictionary declares '{column}', but the query returns no such column.";
        var lookAlike = table.Columns.Select(other => Homoglyphs.Find(other.Name, [column], source.MayQuote))
            .FirstOrDefault(homoglyphs => homoglyphs is not null);
        if (lookAlike is not null)
            what += $" A column's name looks the same, but has {lookAlike.Describe()}.";
        return new Fault(AnalysisFaults.DictionaryBroken, what, source.Where,
            "Add the column to the query, or remove its entry from the dictionary.");
    }

    private sealed record CheckedColumn(Column Column, Fault? Fault);
}
