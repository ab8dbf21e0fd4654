//  Columns that look right and are not
//      placeholder:  77, 88, 99, 777, 998, 999.9, ... or -1, -9, -99, ..., far from all other values. A short one must
//                    occur twice. It stands for a missing value, and becomes one. A mean with it would scale the
//                    column wrongly for all hospitals. Any other value that lies so far away is only named.
//      copy:         a column that alone tells the target without an error. Most often the target was made from it.
//      number of a person: whole numbers, all different, though chance would repeat some of them in their range. That
//                    is the birthday problem: n numbers out of R all differ with probability exp(-n*n / 2R).
//      thousands:    numbers such as 1.234 in a table with decimal commas. The point probably separates thousands.
//      No sentence contains a patient's value, because a node writes these sentences to its log. Only the advice about
//      units and about upper and lower case quotes words. People get this advice for tables that they can see, or for
//      words in the job's plan.

using System.Text.RegularExpressions;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Tabular.Tables;

/// <summary>Finds columns that would ruin a model, and says why.</summary>
public static partial class ColumnChecks
{
    [GeneratedRegex(@"^[<>]?\s*(?<unit>\p{Sc})?\s*-?(?<number>\d+([.,]\d+)*)\s*(?<unit>%|\p{L}[\p{L}/^0-9]*)?$")]
    private static partial Regex NumberWithUnit();

    [GeneratedRegex(@"^\d+(\.\d+)?\s*/\s*\d+(\.\d+)?$")]
    private static partial Regex TwoNumbers();

    [GeneratedRegex(@"^(\d{4}[-./]\d\d?[-./]\d\d?|\d\d?[-./]\d\d?[-./]\d{4})([ T]\d.*)?$")]
    private static partial Regex WholeDate();

    // With fewer records, chance can make any column look suspicious.
    private const int Enough = 20;

    // A placeholder lies this many standard deviations from the mean of the other values.
    private const double Far = 10;

    // By chance, n whole numbers in a range of n * n / 20 all differ once in 22,000 columns.
    private const double Different = 20;

    // Months and days of the same time have this share of their variance in common, also if months have one decimal.
    private const double OnLine = 0.999;

    private const int Glance = 1000;

    private const int MostNamed = 5;

    private const string NumberOfPerson =
        "has another whole number for every record, so it looks like a number of a person";

    private static readonly HashSet<double> Placeholders =
    [
        77, 88, 99, 99.9, 999.9, 999.99, 9999.9, 9999.99, 99999.9,
        .. Enumerable.Range(3, 7).Select(digits => Math.Pow(10, digits) - 1)
            .SelectMany(nines => new[] { nines / 9 * 7, nines / 9 * 8, nines - 2, nines - 1, nines }),
    ];

    /// <summary>Whether a word usually stands for a missing value.</summary>
    public static bool IsMissingMark(string word) =>
        word.ToUpperInvariant() is "NA" or "N/A" or "#N/A" or "NAN" or "NULL" or "?" or ".";

    /// <summary>Replaces placeholders by missing values, hospital by hospital.</summary>
    /// <param name="rowsOf">The name of each hospital with its rows.</param>
    /// <param name="notes">Receives one sentence for each column with placeholders.</param>
    internal static Table WithoutPlaceholders(
        Table table, IReadOnlyList<(string Hospital, int[] Rows)> rowsOf, ICollection<string> notes)
    {
        var cleaned = table.Columns.AsParallel().AsOrdered().Select(Clean).ToList();
        foreach (var (column, found) in cleaned.Where(one => one.Found.Count > 0))
            notes.Add($"'{column.Name}' has placeholders: values such as 999 or -1 that lie far from all others. "
                + $"Records with one: {HospitalChecks.Some(found)}. They count as missing. "
                + "To keep them, write keep-placeholders = on beside the query.");
        return table with { Columns = [.. cleaned.Select(one => one.Column)] };

        (Column Column, List<string> Found) Clean(Column column)
        {
            var found = new List<string>();
            if (PatientRoles.IsRole(column.Name) || column.HoldsWords)
                return (column, found);
            foreach (var (hospital, rows) in rowsOf)
            {
                // 888 and 999 can have different meanings.
                var count = 0;
                while (PlaceholderIn(column, rows, table.Rows) is { } placeholder)
                    column = column.Without(table.Rows, rows, value => value == placeholder, ref count);
                if (count > 0)
                    found.Add(hospital.Length > 0 ? $"{count:#,0} at {hospital}" : $"{count:#,0}");
            }
            return (column, found);
        }
    }

    /// <summary>
    /// Replaces placeholders by missing values, as the training of a model did. Each value is judged alone.
    /// </summary>
    /// <param name="notes">Receives one sentence for each column with placeholders.</param>
    public static Table WithoutPlaceholders(Table table, Preparation preparation, ICollection<string> notes)
    {
        var (columns, far) = (table.Columns.ToBuilder(), new List<string>());
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        foreach (var input in preparation.Inputs.Where(input =>
            input.Kind == ColumnKind.Number && input.Scale is not (null or 1)))
        {
            if (table.Find(input.Column) is not { } column)
                continue;
            var (at, count) = (columns.IndexOf(column), 0);
            var without = column.Without(
                table.Rows, rows, value => IsFar(input, value) && IsPlaceholder(value), ref count);
            if (count > 0)
            {
                columns[at] = without;
                notes.Add($"Values of '{input.Column}' far from all that the model knows, such as 999 or -1: "
                    + $"{count:#,0}. They count as missing.");
            }
            if (rows.Count(row => IsFar(input, PreparedTable.NumberOf(input, columns[at], row))) is > 0 and var others)
                far.Add($"Values of '{input.Column}' far from all that the model knows: {others:#,0}. Check their unit. "
                    + "The answers for these rows mean nothing if it is wrong.");
        }
        // An encoder's hundreds of columns always have a few such values.
        foreach (var note in far.Count <= MostNamed ? far
            : [far[0], $"{far.Count - 1:#,0} more columns have values far from all that the model knows."])
            notes.Add(note);
        return table with { Columns = columns.ToImmutable() };
    }

    private static bool IsFar(InputPlan input, double value) =>
        Math.Abs(value - input.Centre!.Value) > Far * Math.Abs(input.Scale!.Value);

    /// <summary>What to do about a column whose points may separate thousands, so that its numbers are far too small.
    /// Null if they do not.</summary>
    public static string? PointsAdvice(Column column, Table table)
    {
        if (column.IsText)
            return null;
        // 191.500 has become 191.5.
        var (hasThreeDigits, isAny) = (column.HadPoints, false);
        for (var row = 0; row < table.Rows; row++)
        {
            var value = Math.Abs(column.Number(row));
            isAny |= !double.IsNaN(value);
            if (double.IsNaN(value) || value == Math.Floor(value))
                continue;
            if (value is < 1 or > 1000 || Math.Round(value, 3) != value)
                return null;
            hasThreeDigits |= Math.Round(value, 2) != value;
        }
        // Most columns end above, so that the words of all other columns are rarely read.
        return hasThreeDigits && isAny && table.Columns.Any(other => other.IsText && !PatientRoles.IsRole(other.Name)
            && other.Words.Any(word => word.Contains(',', StringComparison.Ordinal)) && !other.HoldsWords)
            ? "Other columns have decimal commas, so points in this column probably separate thousands. Then write: "
                + "read_csv('FILE', thousands = '.', decimal_separator = ',')."
            : null;
    }

    /// <summary>The fault of the first column with dates; null if there is none.</summary>
    public static Fault? DateFault(IEnumerable<Column> columns, string where) =>
        columns.FirstOrDefault(column => column.HoldsDates) is { } dates
            ? new Fault(FaultNumber.ValueNotAllowed, $"'{dates.Name}' is neither a number nor a word, but a date.",
                where, $"{DateAdvice(dates)} Or leave the column out.")
            : null;

    /// <summary>Whether a column holds dates, also as text among years or other words.</summary>
    public static bool LooksLikeDates(Column column) => column.HoldsDates
        || 2 * column.Words.Take(Glance).Count(WholeDate().IsMatch) > Math.Min(Glance, column.Words.Length);

    /// <summary>What to do about a column of dates.</summary>
    public static string DateAdvice(Column column) => column.HoldsDates
        ? $"Compute a number in the query, for example date_diff('day', {Sql.Name(column.Name)}, another_date)."
        : "The dates are text. 'fedactors data describe' shows how to convert them.";

    /// <summary>What to do about a column that has one value for some patients, and is empty for the others.</summary>
    public static string TickAdvice(string column) =>
        $"If empty means no, write: {Sql.Replacing(column, $"{Sql.Name(column)} IS NOT NULL")}.";

    /// <summary>What to do about words that differ only in upper and lower case. Null if there are none.</summary>
    public static string? CaseAdvice(string column, IEnumerable<string> words) =>
        words.GroupBy(word => word, StringComparer.OrdinalIgnoreCase)
            .FirstOrDefault(group => group.Count() > 1)?.Take(2).ToList()
            is [var one, var other]
            ? $"'{one}' and '{other}' are different values. To make them one, write: "
                + $"{Sql.Replacing(column, $"lower({Sql.Name(column)})")}."
            : null;

    /// <summary>
    /// What to do about words that are numbers with something else, such as 45 y, 92% or 120/80. Null if the words are
    /// not numbers.
    /// </summary>
    public static string? UnitAdvice(Column column)
    {
        var name = Sql.Name(column.Name);
        if (column.Words.Length >= Enough && column.Words.Take(Glance).All(TwoNumbers().IsMatch))
            return $"Each cell has two numbers. To take them, write: TRY_CAST(split_part({name}, '/', "
                + $"1) AS DOUBLE) AS one, TRY_CAST(split_part({name}, '/', 2) AS DOUBLE) AS other.";
        if (HasSeveralUnits(column))
            return $"The numbers have different units: {string.Join(", ", UnitsOf(PartsOf(column)).Take(3))}. "
                + $"Convert them to one unit in the query: CASE WHEN {name} LIKE '%UNIT' THEN ... END.";
        return NumberIn(column) is not { } number ? null
            : (column.Words.FirstOrDefault(word => UnitOf(word).Length > 0) is { } example
                ? $"The words are numbers with a unit, such as '{example}'." : "The numbers are text.")
                + $" To take the numbers, write: {Sql.Replacing(column.Name, number)}.";
    }

    /// <summary>
    /// The part of a query that takes the numbers from a column of words such as 45 y. Null for other columns.
    /// </summary>
    public static string? NumberIn(Column column)
    {
        var words = column.Words.Length <= Glance ? column.Words : column.Words[..Glance];
        // Few different numbers, or numbers such as 0012, are codes.
        if (column.HoldsWords && words.Length > Enough
            && words.All(word => double.IsFinite(Column.NumberOf(word)) && word is not ['0', >= '0' and <= '9', ..]))
            return $"TRY_CAST(replace(trim({Sql.Name(column.Name)}, chr(160) || ' '), chr(8722), '-') AS FLOAT)";
        // Codes such as 12 have no unit, and those such as 2B have several.
        var parts = PartsOf(column);
        var withUnit = parts.Count(match => match.Groups["unit"].Length > 0);
        if (UnitsOf(parts).Count != 1 || withUnit <= parts.Count / 2 && withUnit < 10)
            return null;
        var text = $"regexp_extract({Sql.Name(column.Name)}, '-?[0-9.,]+')";
        var numbers = new Column("", [], [.. parts.Select(match => match.Groups["number"].Value).Distinct()]);
        if (numbers.Words.Zip(numbers.NumbersOfWords).FirstOrDefault(one => one.First.Contains(','))
            is not ({ } word, var value))
            return $"TRY_CAST({text.Replace(",]", "]", StringComparison.Ordinal)} AS FLOAT)";
        // The same rule as for numbers without a unit decides what 7,500 means.
        return double.IsNaN(value) ? null
            : value == Column.NumberOf(word.Replace(",", "", StringComparison.Ordinal))
                ? $"TRY_CAST(replace({text}, ',', '') AS FLOAT)"
            : numbers.Words.Any(one => one.Contains('.') && one.Contains(','))
                ? $"TRY_CAST(replace(replace({text}, '.', ''), ',', '.') AS FLOAT)"
            : $"TRY_CAST(replace({text}, ',', '.') AS FLOAT)";
    }

    /// <summary>Whether the words are measurements such as 84 kg and 202 lb. Codes such as 2B have fewer
    /// values.</summary>
    public static bool HasSeveralUnits(Column column) => PartsOf(column) is { Count: > Enough } parts
        && UnitsOf(parts).Count is > 1 and var units && units < parts.Count / 10
        && 2 * parts.Count(match => match.Groups["unit"].Length > 0) > parts.Count;

    // Empty unless most words are numbers, with or without a unit.
    private static List<Match> PartsOf(Column column) =>
        column.Words.Take(Glance).Select(word => NumberWithUnit().Match(word)).Where(match => match.Success).ToList()
            is { Count: >= 5 } parts && parts.Count > 0.8 * Math.Min(Glance, column.Words.Length) ? parts : [];

    // "Years" and "year" are one unit.
    private static List<string> UnitsOf(List<Match> parts) =>
    [
        .. parts.Select(match => match.Groups["unit"].Value).Where(unit => unit.Length > 0)
            .DistinctBy(unit => (unit.Length > 2 ? unit.TrimEnd('s') : unit).ToLowerInvariant()),
    ];

    private static string UnitOf(string word) => NumberWithUnit().Match(word).Groups["unit"].Value;

    /// <summary>Why a column should not be an input; null if nothing is suspicious.</summary>
    /// <param name="rows">Training records of all hospitals.</param>
    /// <param name="rowsOf">The same by hospital. Each hospital can number its own patients.</param>
    public static string? Suspicion(Column column, TargetPlan target, Table table, int[] rows,
        params IReadOnlyList<int[]> rowsOf)
    {
        if (rows.Length < Enough)
            return null;
        var large = rowsOf.Where(own => own.Length >= Enough).ToList();
        if (!column.HoldsWords && (IsNumberOfPerson(column, rows)
            || large.Count > 0 && large.TrueForAll(own => IsNumberOfPerson(column, own))))
            return NumberOfPerson;
        var labels = target.Column.Length + target.Event.Length > 0
            ? table.Find(target.Column.Length > 0 ? target.Column : target.Event)
            : null;
        var numbers = target.Time.Length > 0 ? table.Find(target.Time)
            : target.Kind is null or OutcomeKind.Real ? labels : null;
        if (numbers is not null && !numbers.HoldsWords && !column.HoldsWords && IsMultiple(column, numbers, rows))
            return $"gives the values of '{numbers.Name}' in other units, so it repeats the target";
        return labels is { IsText: false } && target.Kind is null or OutcomeKind.Binary or OutcomeKind.Survival
            && labels is not null
            && (GapsTellTarget(column, labels, rows)
                || (column.HoldsWords ? WordsTellTarget(column, labels, rows) : TellsTarget(column, labels, rows)))
            ? $"alone tells '{labels.Name}' without an error, so it probably repeats the target"
            : null;
    }

    /// <summary>Which columns of a hospital no model can learn from, one sentence each.</summary>
    public static IEnumerable<string> Useless(Records records)
    {
        var rows = records.InTableOrder.Rows;
        // The column file names images.
        foreach (var column in records.Table.Columns.Where(one => rows.Length >= Enough && one.Name != "file"))
        {
            var values = rows.Where(row => !column.IsMissing(row))
                .Select(row => column.IsText ? column.Code(row) : column.Number(row)).Distinct().Take(2).Count();
            var why = values switch
            {
                0 => "has no value",
                1 => "has the same value for all patients",
                _ when column.HoldsWords && !column.HoldsDates && column.Words.Length > 0.9 * records.Count =>
                    "has another word for nearly every patient, so it looks like a name or an id",
                _ when !column.IsText && IsNumberOfPerson(column, rows) => NumberOfPerson,
                _ => null,
            };
            if (why is not null)
                yield return $"'{column.Name}' {why}. Correct the query, or leave the column out.";
        }
    }

    /// <summary>Which columns of numbers have values that are not numbers, one sentence each.</summary>
    public static IEnumerable<string> WordsAmongNumbers(Preparation preparation, Records records)
    {
        foreach (var input in preparation.Inputs.Where(input => input.Kind == ColumnKind.Number))
        {
            var column = records.Table.Find(input.Column)!;
            var words = !column.IsText ? 0 : records.Rows.Count(row =>
                !column.IsMissing(row) && double.IsNaN(column.Number(row)));
            if (words > 0)
                yield return $"{words:#,0} values of '{input.Column}' are words. "
                    + "The job needs numbers, so they count as missing."
                    + (!column.Words.Any(word => word is ['<' or '>', ..]) ? ""
                        : " Some begin with < or >. To take the limit as the value, write: " + Sql.Replacing(
                            column.Name, $"TRY_CAST(ltrim({Sql.Name(column.Name)}, '<>= ') AS DOUBLE)") + ".");
        }
    }

    /// <summary>Which columns of words have values that the model has never seen, one sentence each.</summary>
    public static IEnumerable<string> UnknownWords(Preparation preparation, Records records)
    {
        foreach (var input in preparation.Inputs.Where(input => input.Kind == ColumnKind.Category))
        {
            var column = records.Table.Find(input.Column)!;
            if (!input.MarksMissing && records.Rows.Count(column.IsMissing) is > 0 and var empty)
                yield return $"Empty cells in '{input.Column}': {empty:#,0}. They count as '{input.Values[0]}'.";
            if (!input.HasOthers && records.Rows.Count(PreparedTable.IsUnlisted(input, column)) is > 0 and var unknown)
                yield return $"Words in '{input.Column}' that the model does not know: {unknown:#,0}. They count as "
                    + (input.MarksMissing ? "missing." : $"'{input.Values[0]}'.");
        }
    }

    /// <param name="all">The number of rows in the table.</param>
    internal static double? PlaceholderIn(Column column, int[] rows, int all)
    {
        var (least, most) = (double.PositiveInfinity, double.NegativeInfinity);
        if (rows.Length == all)
            (least, most) = column.Range(all);
        foreach (var row in rows.Length == all ? [] : rows)
        {
            var value = column.Number(row);
            (least, most) = (value < least ? value : least, value > most ? value : most);
        }
        foreach (var candidate in (double[])[most, least])
        {
            if (!IsPlaceholder(candidate))
                continue;
            var (count, others, sum, squares, nearest) = (0, 0, 0.0, 0.0, double.PositiveInfinity);
            foreach (var row in rows)
            {
                var value = column.Number(row);
                count += value == candidate ? 1 : 0;
                if (double.IsNaN(value) || IsPlaceholder(value))
                    continue;
                (others, sum, squares) = (others + 1, sum + value, squares + value * value);
                nearest = Math.Min(nearest, Math.Abs(value - candidate));
            }
            var isLong = Math.Abs(candidate) > 100;
            // A hospital that never measures this can have the placeholder in every row.
            if (isLong && others == 0 && count >= Enough / 2)
                return candidate;
            if (count < (isLong ? 1 : 2) || others < Enough / 2)
                continue;
            var mean = sum / others;
            var deviation = Math.Sqrt(Math.Max(0, squares / others - mean * mean));
            // Some databases write yes and no as -1 and 0, or as 1 and -1.
            if (candidate == -1 && deviation == 0)
                continue;
            // A negative number among numbers that are never negative need not be far away. But -1 and -3 can be
            // small changes.
            var isAlone = candidate < 0 && nearest >= -candidate && (candidate < -3 || mean - deviation > 0);
            if (Math.Abs(candidate - mean) > Far * deviation && nearest > deviation || isAlone)
                return candidate;
        }
        return null;
    }

    private static bool IsPlaceholder(double value) =>
        (value < 0 || value >= 77) && (value is -1 or -3 or -7 or -8 or -9 || Placeholders.Contains(Math.Abs(value)));

    /// <summary>A sentence about a largest or smallest value that no measurement explains; null if there is none. Of a
    /// large table, only some rows are checked.</summary>
    internal static string? FarValues(Column column, int rows)
    {
        if (PatientRoles.IsRole(column.Name) || column.HoldsWords)
            return null;
        var values = new List<double>();
        for (var row = 0; row < rows; row += 1 + rows / (10 * Glance))
        {
            if (!double.IsNaN(column.Number(row)))
                values.Add(column.Number(row));
        }
        values.Sort();
        int? code = values is [-1, ..] && values.TrueForAll(value => value is -1 or 0 or 1) ? -1
            : values is [< 9, .., 9] && values.TrueForAll(value => value is 0 or 1 or 2 or 3 or 4 or 9) ? 9
            : null;
        if (code is not null)
            return $"In '{column.Name}', {code} counts as an answer. If it means a missing value, write in the query: "
                + $"{Sql.Replacing(column.Name, $"nullif({Sql.Name(column.Name)}, {code})")}.";
        var inner = values.FindAll(value => value > values[0] && value < values[^1]);
        if (inner.Count < 5 * Enough || 2 * inner.Count < values.Count || inner[0] == inner[^1])
            return null;
        var mean = inner.Average();
        var deviation = Math.Sqrt(inner.Average(value => (value - mean) * (value - mean)));
        return Math.Max(inner[0] - values[0], values[^1] - inner[^1]) > 2 * Far * deviation
            ? $"'{column.Name}' has a value that lies far from all others. If it is a placeholder or a typing error, "
                + "make it NULL in the query, or give the input a minimum and a maximum."
            : null;
    }

    internal static bool IsNumberOfPerson(Column column, int[] rows)
    {
        var (seen, least, most) = (new HashSet<double>(), double.PositiveInfinity, double.NegativeInfinity);
        foreach (var row in rows)
        {
            var value = column.Number(row);
            if (value != Math.Floor(value) || !seen.Add(value))
                return false;
            (least, most) = (Math.Min(least, value), Math.Max(most, value));
        }
        return HospitalChecks.IsPatientName(column.Name)
            || most - least < (double)rows.Length * rows.Length / Different;
    }

    // Whether the points of two columns of many different numbers lie on a line.
    private static bool IsMultiple(Column column, Column other, int[] rows)
    {
        var (count, x, y, xx, yy, xy) = (0, 0.0, 0.0, 0.0, 0.0, 0.0);
        var (x0, y0, different) = (double.NaN, double.NaN, new HashSet<double>());
        foreach (var row in rows)
        {
            var (a, b) = (column.Number(row), other.Number(row));
            if (double.IsNaN(a) || double.IsNaN(b))
                continue;
            // Differences from a first value keep all digits.
            if (count++ == 0)
                (x0, y0) = (a, b);
            (a, b) = (a - x0, b - y0);
            (x, y, xx, yy, xy) = (x + a, y + b, xx + a * a, yy + b * b, xy + a * b);
            if (different.Count < Enough / 2)
                different.Add(b);
            // A glance at the first rows is enough for most columns.
            if (count == Glance && !IsLine())
                return false;
        }
        return count >= Enough && different.Count == Enough / 2 && IsLine();

        bool IsLine()
        {
            var (varianceX, varianceY, together) = (xx - x * x / count, yy - y * y / count, xy - x * y / count);
            return varianceX > 0 && varianceY > 0 && together * together > OnLine * varianceX * varianceY;
        }
    }

    // Whether only the patients with one label have a value, such as a cause of death.
    private static bool GapsTellTarget(Column column, Column labels, int[] rows)
    {
        var (known, missing) = (new int[2], new int[2]);
        foreach (var row in rows)
        {
            if (labels.Number(row) is 0 or 1)
                (column.IsMissing(row) ? missing : known)[(int)labels.Number(row)]++;
            if (known[0] > 0 && known[1] > 0)
                return false;
        }
        return Math.Min(known.Sum(), missing.Sum()) >= Enough / 4
            && (known[0] == 0 && missing[1] == 0 || known[1] == 0 && missing[0] == 0);
    }

    // Whether each word occurs with one label only. With many words, chance alone can do that.
    private static bool WordsTellTarget(Column column, Column labels, int[] rows)
    {
        var (labelOf, count) = (new Dictionary<int, double>(), new int[2]);
        foreach (var row in rows)
        {
            var label = labels.Number(row);
            if (column.IsMissing(row) || label is not (0 or 1))
                continue;
            if (!labelOf.TryAdd(column.Code(row), label) && labelOf[column.Code(row)] != label)
                return false;
            count[(int)label]++;
        }
        return count.Min() >= Enough / 4 && labelOf.Count <= rows.Length / 10;
    }

    // Whether one threshold divides the labels without an error.
    private static bool TellsTarget(Column column, Column labels, int[] rows)
    {
        Span<double> least = [double.PositiveInfinity, double.PositiveInfinity];
        Span<double> most = [double.NegativeInfinity, double.NegativeInfinity];
        Span<int> count = [0, 0];
        foreach (var row in rows)
        {
            var (value, label) = (column.Number(row), labels.Number(row));
            if (double.IsNaN(value) || label is not (0 or 1))
                continue;
            var k = (int)label;
            (least[k], most[k]) = (Math.Min(least[k], value), Math.Max(most[k], value));
            count[k]++;
            if (most[0] >= least[1] && most[1] >= least[0])
                return false;
        }
        // Among few patients, a good marker can divide the labels too. But it leaves no wide gap.
        var gap = Math.Max(least[1] - most[0], least[0] - most[1]);
        return Math.Min(count[0], count[1]) >= Enough / 4
            && (count[0] + count[1] >= 5 * Enough || gap > Math.Max(most[0] - least[0], most[1] - least[1]));
    }
}
