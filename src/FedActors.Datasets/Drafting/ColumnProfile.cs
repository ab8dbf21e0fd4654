using System.Globalization;
using System.Text.RegularExpressions;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>What a person should know of a column before it becomes an input.</summary>
/// <param name="Kind">number, whole number, yes or no, category, text, or date.</param>
/// <param name="Missing">Rows without a value.</param>
/// <param name="Values">The range of numbers, or the most frequent words.</param>
/// <param name="Remark">Anything suspicious, with what to do; empty if the column is fine.</param>
public sealed partial record ColumnProfile(string Name, string Kind, int Missing, string Values, string Remark)
{
    private const int MaxValuesShown = 4;

    // From here on, a double cannot hold every whole number.
    private const double MaxExactInteger = 1L << 53;

    private const string LikeAnId = "Its name suggests that it is an id.";

    // Appointments can lie a year ahead.
    private static readonly string InAYear =
        DateTime.UtcNow.AddYears(1).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    // Three numbers and an optional time: 2015-01-02, 2.1.15, 01/02/2015 13:45.
    [GeneratedRegex(@"^\d{1,4}[-./]\d{1,2}[-./]\d{1,4}([ T]\d{1,2}:\d{2}.*)?$")]
    private static partial Regex DatePattern();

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
        if (!column.DistinctValues.Any(date => string.CompareOrdinal(date, InAYear) > 0))
            return $"Convert it to a number, for example date_diff('day', \"{column.Name}\", another_date).";
        var name = Sql.Name(column.Name);
        return "Some dates are in the future because their years have two digits. Write: "
            + $"if({name} > current_date, {name} - INTERVAL 100 YEARS, {name}).";
    }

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
            var nonNumericValues = column.DistinctValues.Where((_, k) => double.IsNaN(column.ParsedValues[k])).Take(3)
                .ToList();
            if (nonNumericValues.Count == 0)
                return "The numbers contain commas. The range shows how they are read.";
            return $"Some values are not numbers, such as {string.Join(", ", nonNumericValues.Select(Truncate))}. "
                + "Correct them, or declare them as missing.";
        }
    }

    private static ColumnProfile ProfileStrings(Column column, int[] rows, int missing)
    {
        var values = column.DistinctValues;
        var nonMissing = rows.Length - missing;
        if (values.Length > 0 && values.Count(value => DatePattern().IsMatch(value)) >= 0.9 * values.Length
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
            if (InferDateFormat(values) is not { } format)
                return "The dates are text. Some begin with the day and others with the month, so convert them "
                    + "separately for each hospital.";
            var function = values.All(DatePattern().IsMatch) ? "strptime" : "try_strptime";
            return $"The dates are text. Convert them: {function}({Sql.Name(column.Name)}, {format}).";
        }

        string Advise()
        {
            if (isUnique && HospitalChecks.IsPatientIdName(column.Name))
                return LikeAnId;
            if (isUnique)
                return "Nearly every row has a different value, so it looks like a name or free text.";
            if (values.Length == 1)
                return AdviseOnSingleValue(column, values[0], missing);
            return ColumnChecks.GetCaseAdvice(column.Name, values) ?? "";
        }
    }

    private static string AdviseOnSingleValue(Column column, string value, int missing) =>
        missing > 0
            ? $"It has a single value. {ColumnChecks.GetCheckboxAdvice(column.Name, value)}"
            : "It has a single value.";

    // Returns the strptime format of these dates as SQL: a single format, or a list. Returns null if some dates begin
    // with the month and others with the day.
    private static string? InferDateFormat(IEnumerable<string> dates)
    {
        var formats = dates.Where(date => DatePattern().IsMatch(date))
            .GroupBy(date => (Mark: date.First(c => !char.IsAsciiDigit(c)),
                IsYearFirst: date.AsSpan(0, 4).IndexOfAnyExceptInRange('0', '9') < 0,
                Colons: date.Count(c => c == ':')))
            .OrderByDescending(group => group.Count()).Select(group => FormatOf([.. group])).Distinct().ToList();
        // The only other form is that of SAS: 02JAN2015.
        if (formats.Count == 0)
            return "'%d%b%Y'";
        if (formats.Contains(null))
            return null;
        if (formats.Count == 1)
            return formats[0];
        return $"[{string.Join(", ", formats)}]";
    }

    // The day comes first, unless a second number is too large for a month.
    private static string? FormatOf(string[] dates)
    {
        var parts = Array.ConvertAll(dates, date => date.Split('.', '-', '/', ' ', 'T'));
        var first = parts[0];
        var text = dates[0];
        var isMonthFirst = Array.Exists(parts, part => int.Parse(part[1], CultureInfo.InvariantCulture) > 12);
        if (isMonthFirst && first[0].Length < 4
            && Array.Exists(parts, part => int.Parse(part[0], CultureInfo.InvariantCulture) > 12))
            return null;
        string[] order = ["%Y", "%m", "%d"];
        if (first[0].Length != 4)
        {
            var year = first[2].Length == 4 ? "%Y" : "%y";
            order = isMonthFirst ? ["%m", "%d", year] : ["%d", "%m", year];
        }
        var time = text.Count(c => c == ':') switch { 0 => "", 1 => "%H:%M", _ => "%H:%M:%S" };
        var date = string.Join(text.First(c => !char.IsAsciiDigit(c)), order);
        if (time.Length == 0)
            return $"'{date}'";
        return text.Contains('T', StringComparison.Ordinal) ? $"'{date}T{time}'" : $"'{date} {time}'";
    }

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
