using System.Globalization;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>What a person should know of a column before it becomes an input.</summary>
/// <param name="Kind">number, whole number, yes or no, category, text, or date.</param>
/// <param name="Missing">Rows without a value.</param>
/// <param name="Values">The range of numbers, or the most frequent words.</param>
/// <param name="Remark">Anything suspicious, with what to do; empty if the column is fine.</param>
public sealed record ColumnProfile(string Name, string Kind, int Missing, string Values, string Remark)
{
    private const int MaxValuesShown = 4;

    // From here on, a double cannot hold every whole number.
    private const double MaxExactInteger = 1L << 53;

    private const string LikeAnId = "Its name suggests that it is an id.";

    // Appointments can lie a year ahead.
    private static readonly string InAYear =
        DateTime.UtcNow.AddYears(1).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    /// <param name="type">The database's type if it is neither a number nor a word; otherwise null.</param>
    public static ColumnProfile Of(Column column, int rows, string? type)
    {
        int[] allRows = [.. Enumerable.Range(0, rows)];
        var missing = allRows.Count(column.IsMissing);
        if (type is not null)
            return ProfileOtherType(column, allRows, missing, type);
        return column.IsCategorical
            ? ProfileStrings(column, allRows, missing)
            : ProfileNumbers(column, allRows, missing);
    }

    private static ColumnProfile ProfileOtherType(Column column, int[] rows, int missing, string type)
    {
        var other = new ColumnProfile(
            column.Name, "structure", missing, ListFrequentValues(column, rows),
            "Leave it out, or select part of it.");
        if (type.StartsWith("DATE", StringComparison.Ordinal) || type.StartsWith("TIMESTAMP", StringComparison.Ordinal))
            return other with { Kind = "date", Remark = AdviseOnDates(column) };
        if (type.StartsWith("TIME", StringComparison.Ordinal))
            return other with
            {
                Kind = "time",
                Remark = "Convert it to a number, for example "
                + $"hour(\"{column.Name}\")."
            };
        return other;
    }

    private static string AdviseOnDates(Column column)
    {
        var future = column.DistinctValues.Where(date => string.CompareOrdinal(date, InAYear) > 0).ToList();
        return future.Count > 0
            ? Format(ValueAdvice.Choose(column.Name, future, FileReaders.Csv))
            : $"Convert it to a number, for example date_diff('day', \"{column.Name}\", another_date).";
    }

    private static string Format(ValueAdvice advice) => $"It has {advice.Cause}. {advice.Fix}";

    private static ColumnProfile ProfileNumbers(Column column, int[] rows, int missing)
    {
        var numbers = rows.Select(column.Number).Where(number => !double.IsNaN(number)).ToList();
        missing = rows.Length - numbers.Count;
        if (numbers.Count == 0)
            return new ColumnProfile(column.Name, "number", missing, "", "It has no values.");
        var min = numbers.Min();
        var max = numbers.Max();
        var isInteger = numbers.TrueForAll(n => n == Math.Floor(n));
        var isBinary = numbers.TrueForAll(number => number is 0 or 1);
        var mean = numbers.Average();
        if (isBinary)
        {
            var proportion = string.Create(CultureInfo.InvariantCulture, $"{100 * mean:0.#}% yes");
            return new ColumnProfile(column.Name, "yes or no", missing, proportion, Advise());
        }
        var range = $"{FormatNumber(min)} to {FormatNumber(max)}, mean {FormatNumber(mean)}";
        return new ColumnProfile(column.Name, isInteger ? "whole number" : "number", missing, range, Advise());

        string Advise()
        {
            if (max >= MaxExactInteger)
                return "Numbers this long are rounded. If they are ids, read them as text: "
                    + $"read_csv('FILE', types = {{{Sql.Text(column.Name)}: 'VARCHAR'}}).";
            if (min == max)
                return AdviseOnSingleValue(column, FormatNumber(min), missing);
            if (rows.Length >= 20 && ColumnChecks.LooksLikePatientId(column, rows))
                return "Every row has a different value, so the column looks like a patient id.";
            if (isInteger && HospitalChecks.IsPatientIdName(column.Name))
                return LikeAnId;
            if (NumberChecks.FindWarning(column, rows.Length) is { } concern)
                return concern;
            if (!column.IsText)
                return "";
            var others = column.DistinctValues.Where((_, k) => double.IsNaN(column.ParsedValues[k])).Take(3).ToList();
            if (others.Count == 0)
                return "The numbers contain commas. The range shows how they are read.";
            return $"Some values are not numbers, such as {string.Join(", ", others.Select(Truncate))}. "
                + ValueAdvice.Choose(column.Name, column.DistinctValues).Fix;
        }
    }

    private static ColumnProfile ProfileStrings(Column column, int[] rows, int missing)
    {
        var values = column.DistinctValues;
        var nonMissing = rows.Length - missing;
        if (values.Length > 0 && values.Count(DateFormats.IsDate) >= 0.9 * values.Length
            || ColumnChecks.LooksLikeDates(column))
            return new ColumnProfile(
                column.Name, "date", missing, ListFrequentValues(column, rows), AdviseOnTextDates());
        var isUnique = nonMissing >= 20 && values.Length >= 0.9 * nonMissing;
        var isFreeText = nonMissing >= 20 && values.Length > 0.5 * nonMissing;
        var noun = values.Length == 1 ? "value" : "values";
        return new ColumnProfile(column.Name, isFreeText ? "text" : "category", missing,
            Invariant($"{values.Length:#,0} {noun}: {ListFrequentValues(column, rows)}"), Advise());

        string AdviseOnTextDates()
        {
            var offending = values.Where(value => !DateOnly.TryParseExact(
                value.Split(' ', 'T')[0], "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.None, out _));
            return offending.Any()
                ? Format(ValueAdvice.Choose(column.Name, offending, FileReaders.Csv))
                : AdviseOnDates(column);
        }

        string Advise()
        {
            if (isUnique && HospitalChecks.IsPatientIdName(column.Name))
                return LikeAnId;
            if (isUnique)
                return "Nearly every row has a different value, so it looks like a name or free text.";
            if (values.Length == 1)
                return AdviseOnSingleValue(column, values[0], missing);
            return values.Any(ValueAdvice.IsLimit) && values.Any(value => double.IsFinite(Column.ParseNumber(value)))
                ? Format(ValueAdvice.Choose(column.Name, values))
                : "";
        }
    }

    private static string AdviseOnSingleValue(Column column, string value, int missing) =>
        missing > 0
            ? $"It has a single value. {ColumnChecks.GetCheckboxAdvice(column.Name, value)}"
            : "It has a single value.";

    private static string ListFrequentValues(Column column, int[] rows) => string.Join(", ", rows
        .Where(row => !column.IsMissing(row)).CountBy(column.Code)
        .OrderByDescending(pair => pair.Value).ThenBy(pair => pair.Key).Take(MaxValuesShown)
        .Select(pair =>
            string.Create(
                CultureInfo.InvariantCulture, $"{Truncate(column.DistinctValues[pair.Key])} ({pair.Value:#,0})")));

    private static string Truncate(string value)
    {
        var line = value.ReplaceLineEndings(" ");
        return line.Length <= 24 ? line : line[..23] + "…";
    }

    private static string FormatNumber(double value) => Math.Abs(value) is >= 1e5 and < 1e15
        ? value.ToString("0", CultureInfo.InvariantCulture)
        : NumberText.Of(value, 5);
}
