//  Columns that would mislead a model
//      copy:         a column that alone tells the target without an error. Most often the target was made from it.
//      patient id:   whole numbers, all different, though chance would repeat some of them in their range. That
//                    is the birthday problem: n numbers out of R have about n*n / 2R equal pairs. A few repeated or
//                    missing numbers are allowed, because real exports have them.
//      No sentence contains a patient's value, because a node writes these sentences to its log. Only the advice about
//      spellings quotes words. People get this advice for tables that they can see, or for words in the
//      job's plan.

using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using MathNet.Numerics.Statistics;

namespace FedActors.Tables.Patients;

/// <summary>Finds columns that would ruin a model, and says why.</summary>
public static partial class ColumnChecks
{
    // Matches column names such as name, last_name, Vorname and cognome.
    [GeneratedRegex(
        """
        ^((first|last|middle|sur|fore|given|family|full|maiden|patient|pat|patienten|vor|nach|familien)[ _.-]*)?name$
        |^(nom|pr[eé]nom|apellidos?|cognome)$
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex PersonNamePattern();

    // Matches column names such as case_id, Fall-Nr and recordId.
    [GeneratedRegex(@"(?i:[ _.-](id|nr))$|\p{Ll}(I[Dd]|Nr)$")]
    private static partial Regex IdNamePattern();

    // Matches column names such as censored, os_cnsr and zensiert, but not not_censored.
    [GeneratedRegex("(^|(?<!not|non)[_ .])(censor|zens|cnsr)", RegexOptions.IgnoreCase)]
    private static partial Regex CensoringNamePattern();

    // Matches alive, is_survivor and event_free. It skips relapse_free_survival and dead_or_alive, where 1 usually is
    // the event.
    [GeneratedRegex("(free|frei)$|^(is_?)?(alive|survived|survivor)$", RegexOptions.IgnoreCase)]
    private static partial Regex SurvivorNamePattern();

    // Matches a SELECT item that at most casts a column, up to its AS: "SELECT t.died " or ", CAST(died AS INT) ".
    private const string PlainColumn =
        @"(SELECT|[,(])\s*((TRY_)?CAST\s*\(\s*)?(\w+\.)?""?(?<column>\w+)""?(\s*::\s*\w+|\s+AS\s+\w+\s*\))?\s+";

    // With fewer records, chance can make any column look suspicious.
    private const int MinRecords = 20;

    // By chance, n whole numbers in a range of n * n / 20 all differ once in 22,000 columns.
    private const double IdRangeDivisor = 20;

    // The R² above which two columns count as the same quantity in other units, such as days and rounded months.
    private const double MinRSquared = 0.999;

    private const int SampleSize = 1000;

    private const string PatientIdWarning =
        "has a different whole number for almost every patient, so it looks like a patient id";

    private const string PersonNamesWarning = "looks like people's names";

    /// <summary>Whether a string is a common marker for a missing value.</summary>
    public static bool IsMissingMark(string word) =>
        word.ToUpperInvariant() is "NA" or "N/A" or "#N/A" or "NAN" or "NULL" or "?" or "."
            or ['.', >= 'A' and <= 'Z'];                                        // Stata and SAS

    /// <summary>Inputs that seem to repeat the target or to number the patients, one sentence each.</summary>
    /// <param name="records">The hospital's training records.</param>
    public static IEnumerable<string> ListSuspicions(
        IEnumerable<DeclaredColumn> inputs, TargetPlan target, PatientRecords records)
    {
        var rows = records.InTableOrder.Rows;
        var firstRows = records.FirstRows;
        return from input in inputs
               let column = records.Table.Find(input.Name)!
               let reason = FindSuspicion(column, target, records.Table, rows, firstRows)
                   ?? FindNearLeakage(column, target, records.Table, rows)
               where reason is not null
               select $"'{input.Name}' {reason}. Ask the researchers whether the job needs it.";
    }

    /// <summary>Whether a word stands for a missing value in a column of numbers. Elsewhere, a dash can mean no.
    /// </summary>
    public static bool IsMissingAmongNumbers(string word) =>
        IsMissingMark(word) || word.ToUpperInvariant() is "-" or "--" or "–" or "N.A." or "K.A." or @"\N";

    /// <summary>The fault of the first column with dates; null if there is none.</summary>
    public static Fault? FindDateFault(IEnumerable<Column> columns, string where) =>
        columns.FirstOrDefault(column => column.HoldsDates) is { } dates
            ? new Fault(AnalysisFaults.ValueNotAllowed,
                $"'{dates.Name}' is a {GetDateKind(dates)} rather than a number or text.",
                where, $"{GetDateAdvice(dates)} Alternatively, leave the column out.")
            : null;

    /// <summary>Whether a column holds dates, also as text among years or other words.</summary>
    public static bool LooksLikeDates(Column column) => column.HoldsDates
        || 2 * column.DistinctValues.Take(SampleSize)
            .Count(word => DateFormats.IsDate(word) && !DateFormats.HasShortYear(word))
            > Math.Min(SampleSize, column.DistinctValues.Length);

    /// <summary>For a column that <see cref="LooksLikeDates"/>: "time" for values such as 2:15, else "date".</summary>
    public static string GetDateKind(Column column) => column.DistinctValues is [[_, _, ':', ..], ..] ? "time" : "date";

    /// <summary>What to do about a column of dates or times.</summary>
    public static string GetDateAdvice(Column column)
    {
        if (!column.HoldsDates)
            return "The dates are text. 'fedactors data describe' shows how to convert them.";
        if (GetDateKind(column) == "time")
            return "Compute a number in the query. This gives minutes: "
                + $"extract(epoch FROM {Sql.Name(column.Name)}) / 60.";
        return $"Compute a number in the query, for example date_diff('day', {Sql.Name(column.Name)}, another_date). "
            + "In PostgreSQL, subtract two dates.";
    }

    /// <summary>Whether a column with this name usually has 1 for patients without an event. CNSR is the name in
    /// CDISC. The tables of R have a column cens in which 1 is the event.</summary>
    public static bool IsCensoring(string name) => CensoringNamePattern().IsMatch(name);

    /// <summary>Whether 1 in a column with this name usually means that the event has not happened.</summary>
    public static bool SuggestsInvertedEvent(string name) => IsCensoring(name) || SurvivorNamePattern().IsMatch(name);

    /// <summary>A sentence about an event that probably means the opposite. Null if the name is unsuspicious, or if the
    /// query computes the column.</summary>
    public static string? FindInvertedEventWarning(TargetPlan target, string query)
    {
        var alias = $@"\bAS\s+""?{Regex.Escape(target.Event)}(?!\w)";
        var column = target.Event;
        if (Regex.Match(query, PlainColumn + alias,
            RegexOptions.IgnoreCase | RegexOptions.CultureInvariant) is { Success: true } renamed)
            column = renamed.Groups["column"].Value;
        else if (Regex.IsMatch(query, alias, RegexOptions.IgnoreCase | RegexOptions.CultureInvariant))
            column = "";
        return target.Event.Length > 0 && SuggestsInvertedEvent(column)
            ? $"The job takes 1 in '{column}' as the event. If 1 means censored, all results are wrong. "
                + $"In that case, write in the query: {Sql.Name(column)} = 0 AS {Sql.Name(target.Event)}."
                + (column == target.Event ? " After a *, put this into REPLACE (...)." : "")
            : null;
    }

    /// <summary>How to turn a column with empty cells into yes and no. A 0 in it always stays no.</summary>
    /// <param name="texts">Its values.</param>
    public static string GetCheckboxAdvice(string column, params IEnumerable<string> texts)
    {
        var values = texts.SelectMany(text => new[] { Column.ParseNumber(text), Table.ParseBoolean(text) }).ToHashSet();
        var name = Sql.Name(column);
        var answer = $"TRY_CAST({name} AS BOOLEAN)";
        if (values.Contains(1))
            return $"If empty means no, write: {Sql.Replacing(column, $"{answer} IS TRUE")}.";
        if (values.Contains(0))
            return $"If empty means yes, write: {Sql.Replacing(column, $"{answer} IS NOT FALSE")}.";
        return $"If empty means no, write: {Sql.Replacing(column, $"{name} IS NOT NULL")}.";
    }

    /// <summary>What to do about words that differ only in upper and lower case. Null if there are none.</summary>
    public static string? GetCaseAdvice(string column, IEnumerable<string> words) =>
        words.GroupBy(word => word, StringComparer.OrdinalIgnoreCase)
            .FirstOrDefault(group => group.Count() > 1)?.Take(2).ToList()
            is [var one, var other]
            ? $"'{one}' and '{other}' are different values. To merge them, write: "
                + $"{Sql.Replacing(column, $"lower({Sql.Name(column)})")}."
            : null;

    /// <summary>Why a column should not be an input; null if nothing is suspicious.</summary>
    /// <param name="rows">Training records of all hospitals.</param>
    /// <param name="rowsByHospital">The same by hospital. Each hospital can number its own patients.</param>
    public static string? FindSuspicion(Column column, TargetPlan target, Table table, int[] rows,
        params IReadOnlyList<int[]> rowsByHospital)
    {
        if (rows.Length < MinRecords)
            return null;
        if (HoldsNames(column))
            return PersonNamesWarning;
        if (!column.IsCategorical && LooksLikePatientId(column, rows)
            || FindPatientIdWarning(column, rowsByHospital) is not null)
            return PatientIdWarning;
        var labels = target.Column.Length + target.Event.Length > 0
            ? table.Find(target.Column.Length > 0 ? target.Column : target.Event)
            : null;
        return FindNumericLeakage(column, target, table, labels, rows)
            ?? FindLabelLeakage(column, target, labels, rows);
    }

    private static string? FindNumericLeakage(Column column, TargetPlan target, Table table, Column? labels, int[] rows)
    {
        var numbers = target.Kind is null or OutcomeKind.Real ? labels : null;
        if (target.Time.Length > 0)
            numbers = table.Find(target.Time);
        if (numbers is not { IsCategorical: false } || column.IsCategorical)
            return null;
        var pairs = SamplePairs(column, numbers, rows);
        if (IsLinearFunction(pairs))
            return $"gives the values of '{numbers.Name}' in other units, so it repeats the target";
        if (IsMonotonic(pairs))
            return $"orders the patients exactly as '{numbers.Name}' does, so it probably repeats the target";
        return null;
    }

    private static string? FindLabelLeakage(Column column, TargetPlan target, Column? labels, int[] rows)
    {
        var hasClasses = target.Kind == OutcomeKind.Class || target.Kind is null && labels is { IsCategorical: true };
        if (labels is null || !hasClasses && (labels.IsText || target.Kind == OutcomeKind.Real))
            return null;
        // The label of each row that has one, as a number.
        var labelled = rows.Where(row => !column.IsMissing(row))
            .Select(row => (Row: row, Label: labels.IsText ? labels.Code(row) : labels.Number(row)))
            .Where(item => hasClasses ? !labels.IsMissing(item.Row) : item.Label is 0 or 1);
        var predictsTarget = !hasClasses && MissingnessPredictsTarget(column, labels, rows)
            || (column.IsCategorical
                ? LevelsPredictTarget(column, labelled, rows.Length) : ThresholdsSeparateLabels(column, labelled));
        return predictsTarget
            ? $"alone predicts '{labels.Name}' perfectly, so it probably repeats the target"
            : null;
    }

    /// <summary>Explains why a binary column seems to leak a binary target; null if it does not. Unlike
    /// <see cref="FindSuspicion"/>, this check tolerates one mismatch per 50 patients of the rarer outcome.</summary>
    /// <param name="rows">The training records of one hospital.</param>
    public static string? FindNearLeakage(Column column, TargetPlan target, Table table, int[] rows)
    {
        if (target.Kind is not (OutcomeKind.Binary or OutcomeKind.Survival)
            || table.Find(target.Name) is not { } labels)
            return null;
        var equal = 0;
        var unequal = 0;
        var positive = 0;
        var hasWords = column.IsCategorical;
        foreach (var row in rows.Where(row => !column.IsMissing(row) && labels.Number(row) is 0 or 1))
        {
            var value = hasWords ? column.Code(row) : column.Number(row);
            if (value == labels.Number(row))
                equal++;
            else
                unequal++;
            positive += (int)labels.Number(row);
            if (value is not (0 or 1) || Math.Min(equal, unequal) > rows.Length / 100)
                return null;
        }
        var rarer = Math.Min(positive, equal + unequal - positive);
        return rarer >= MinRecords && Math.Min(equal, unequal) <= rarer / 50
            ? $"predicts '{labels.Name}' for almost every patient at this hospital, so it may repeat the target"
            : null;
    }

    /// <summary>Why a column seems to number the patients of each hospital; null if it does not.</summary>
    /// <param name="column">Any column.</param>
    /// <param name="rowsByHospital">For each hospital, one row of each patient.</param>
    public static string? FindPatientIdWarning(Column column, params IReadOnlyList<int[]> rowsByHospital)
    {
        if (column.IsCategorical)
            return null;
        var largeHospitals = rowsByHospital.Where(rows => rows.Length >= MinRecords).ToList();
        var isId = largeHospitals.Count > 0 && largeHospitals.TrueForAll(rows => LooksLikePatientId(column, rows));
        return isId ? PatientIdWarning : null;
    }

    // A column 'name' with a few words holds something else, such as the names of drugs.
    private static bool HoldsNames(Column column) =>
        column.IsCategorical && column.DistinctValues.Length > MinRecords / 2
            && PersonNamePattern().IsMatch(column.Name);

    /// <summary>Returns a warning for each of a hospital's columns that is empty, constant, or an identifier.</summary>
    public static IEnumerable<string> ListUselessColumnWarnings(PatientRecords records)
    {
        var rows = records.InTableOrder.Rows;
        var firstRows = records.FirstRows;
        foreach (var column in records.Table.Columns.Where(item => rows.Length >= MinRecords && !item.HoldsPaths))
        {
            var values = rows.Where(row => !column.IsMissing(row))
                .Select(row => column.IsText ? column.Code(row) : column.Number(row)).Distinct().Take(2).Count();
            var reason = values switch
            {
                0 => "has no value",
                1 => "has the same value for all patients",
                _ when HoldsNames(column) => PersonNamesWarning,
                _ when column.IsCategorical && !column.HoldsDates
                    && column.DistinctValues.Length > Math.Max(MinRecords / 2, records.Count / 2) =>
                    "has a different word for most patients, so it looks like a name or an id",
                _ => FindPatientIdWarning(column, firstRows),
            };
            if (reason is not null)
                yield return $"'{column.Name}' {reason}. Correct the query, or leave the column out.";
        }
    }

    /// <summary>A sentence about the rows that have no target; null if there are none.</summary>
    /// <param name="target">The job's target.</param>
    /// <param name="table">All rows of a query.</param>
    /// <param name="mayQuote">Whether the sentence may give the names of files instead of the numbers of rows.</param>
    public static string? DescribeMissingTargets(TargetPlan target, Table table, bool mayQuote)
    {
        var column = table.Find(target.Name);
        var files = mayQuote ? table.Files : null;
        string[] rows = [.. Enumerable.Range(0, column is null ? 0 : table.Rows).Where(row => column!.IsMissing(row))
            .Select(row => files?.Text(row) ?? $"row {row + 1}")];
        return rows.Length == 0 ? null : Invariant(
            $"Records without a value in the target '{column!.Name}': {rows.Length:#,0} ")
            + $"({TruncatedList.Of(rows)}). They are left out.";
    }

    /// <summary>Whether a column looks like a patient id: nearly all values are distinct integers, and either the name
    /// suggests an id, or the range is so narrow that random values would repeat.</summary>
    public static bool LooksLikePatientId(Column column, int[] rows)
    {
        var seen = new HashSet<double>();
        var min = double.PositiveInfinity;
        var max = double.NegativeInfinity;
        var missing = 0;
        var repeated = 0;
        foreach (var row in rows)
        {
            var value = column.Number(row);
            if (double.IsNaN(value))
                missing++;
            else if (value != Math.Floor(value))
                return false;
            else if (!seen.Add(value))
                repeated++;
            if (missing > rows.Length / 10 || repeated > rows.Length / 50)
                return false;
            min = double.MinNumber(min, value);
            max = double.MaxNumber(max, value);
        }
        return HospitalChecks.IsPatientIdName(column.Name) || IdNamePattern().IsMatch(column.Name)
            || max - min < (double)seen.Count * seen.Count / IdRangeDivisor / (1 + repeated);
    }

    // Values of both columns in rows from all over the table, ordered by the target. Empty if the target has few
    // different values.
    private static (double Target, double Input)[] SamplePairs(Column column, Column target, int[] rows)
    {
        var step = 1 + rows.Length / SampleSize;
        (double Target, double Input)[] pairs = [.. Enumerable.Range(0, rows.Length / step).Select(k => rows[k * step])
            .Select(row => (Target: target.Number(row), Input: column.Number(row)))
            .Where(pair => !double.IsNaN(pair.Target + pair.Input)).OrderBy(pair => pair.Target)];
        return pairs.Length >= MinRecords && pairs.DistinctBy(pair => pair.Target).Count() >= MinRecords / 2
            ? pairs
            : [];
    }

    // One patient with huge values would put any two columns on a line. So the line must also hold without the ends.
    private static bool IsLinearFunction((double Target, double Input)[] pairs) =>
        IsCollinear(pairs) && IsCollinear(pairs[(pairs.Length / 10)..^(pairs.Length / 10)]);

    private static bool IsCollinear((double Target, double Input)[] pairs) => pairs.Length > 0
        && Math.Pow(
            Correlation.Pearson(pairs.Select(pair => pair.Target), pairs.Select(pair => pair.Input)), 2) > MinRSquared;

    // Whether many different numbers only rise or only fall with the target, as its logarithm does.
    private static bool IsMonotonic((double Target, double Input)[] pairs)
    {
        var directions = pairs.Zip(pairs.Skip(1), (pair, next) => Math.Sign(next.Input - pair.Input))
            .Where(sign => sign != 0).ToList();
        return directions.Count >= MinRecords / 2 && directions.TrueForAll(sign => sign == directions[0]);
    }

    // Whether only the patients with one label have a value, such as a cause of death.
    private static bool MissingnessPredictsTarget(Column column, Column labels, int[] rows)
    {
        var known = new int[2];
        var missing = new int[2];
        foreach (var row in rows)
        {
            if (labels.Number(row) is 0 or 1)
                (column.IsMissing(row) ? missing : known)[(int)labels.Number(row)]++;
            if (known[0] > 0 && known[1] > 0)
                return false;
        }
        return Math.Min(known.Sum(), missing.Sum()) >= MinRecords / 4
            && (known[0] == 0 && missing[1] == 0 || known[1] == 0 && missing[0] == 0);
    }

    // Whether each level occurs with a single label. Columns with many levels are exempt, because chance can cause
    // that.
    private static bool LevelsPredictTarget(Column column, IEnumerable<(int Row, double Label)> labelled, int rows)
    {
        var labelOf = new Dictionary<int, double>();
        return labelled.All(item => labelOf.TryAdd(column.Code(item.Row), item.Label)
                || labelOf[column.Code(item.Row)] == item.Label)
            && HasTwoFrequentLabels(labelled) && labelOf.Count <= rows / 10;
    }

    // Whether thresholds on the column separate the labels perfectly.
    private static bool ThresholdsSeparateLabels(Column column, IEnumerable<(int Row, double Label)> labelled)
    {
        var ranges = new Dictionary<double, (double Min, double Max)>();
        var count = 0;
        foreach (var (row, label) in labelled.Where(item => !double.IsNaN(column.Number(item.Row))))
        {
            var value = column.Number(row);
            var (min, max) = ranges.GetValueOrDefault(label, (value, value));
            (min, max) = ranges[label] = (Math.Min(min, value), Math.Max(max, value));
            count++;
            foreach (var (other, range) in ranges)
            {
                if (other != label && max >= range.Min && range.Max >= min)
                    return false;
            }
        }
        // Among few patients, a good marker can divide the labels too. But it leaves no wide gap.
        var ordered = ranges.Values.Order().ToList();
        return HasTwoFrequentLabels(labelled) && (count >= 5 * MinRecords || ordered.Zip(ordered.Skip(1))
            .All(pair => pair.Second.Min - pair.First.Max > ordered.Max(range => range.Max - range.Min)));
    }

    private static bool HasTwoFrequentLabels(IEnumerable<(int Row, double Label)> labelled) =>
        labelled.CountBy(item => item.Label).Count(label => label.Value >= MinRecords / 4) >= 2;
}
