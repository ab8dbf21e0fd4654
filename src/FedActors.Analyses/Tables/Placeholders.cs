//  Numbers that stand for a missing value
//      77, 88, 99, 777, 998, 999.9, ... or -1, -9, -99, ..., far from all other values. A short one must occur
//      twice. A frequent one need only stand apart from the nearest value. A placeholder becomes a missing value,
//      because a mean with it would scale the column wrongly for all hospitals. Other far values are only named.

using FedActors.Core.Jobs;
using MathNet.Numerics.Statistics;

namespace FedActors.Analyses.Tables;

/// <summary>Finds placeholders such as 999, and replaces them by missing values.</summary>
public static class Placeholders
{
    // With fewer records, chance can put any value far from the others.
    private const int Enough = 20;

    // A placeholder lies this many standard deviations from the mean of the other values.
    private const double Far = 10;

    // Few real values lie more standard deviations from the mean than this.
    private const double Rare = 3;

    // Beside values up to this one, 97 and 98 are placeholders too, as in surveys.
    private const double HighestScore = 60;

    private const int MostNamed = 5;

    private static readonly HashSet<double> Usual =
    [
        77, 88, 99, 99.9, 999.9, 999.99, 9999.9, 9999.99, 99999.9,
        .. Enumerable.Range(3, 7).Select(digits => Math.Pow(10, digits) - 1)
            .SelectMany(nines => new[] { nines / 9 * 7, nines / 9 * 8, nines - 2, nines - 1, nines }),
    ];

    /// <summary>Replaces placeholders by missing values, hospital by hospital.</summary>
    /// <param name="rowsOf">The name of each hospital with its rows.</param>
    /// <param name="notes">Receives one sentence for each column with placeholders.</param>
    internal static Table Remove(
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
                while (Find(column, rows, table.Rows) is { } placeholder)
                    column = column.Without(table.Rows, rows, value => value == placeholder, ref count);
                if (count > 0)
                    found.Add(hospital.Length > 0 ? $"{count:#,0} at {hospital}" : $"{count:#,0}");
            }
            return (column, found);
        }
    }

    /// <summary>
    /// Replaces placeholders by missing values, as the training of a model did. The model's mean and deviation decide.
    /// </summary>
    /// <param name="notes">Receives one sentence for each column with placeholders.</param>
    /// <param name="keeps">Whether placeholders count as numbers. They then get the notes about far values.</param>
    public static Table Remove(Table table, Preparation preparation, ICollection<string> notes, bool keeps = false)
    {
        var (columns, far) = (table.Columns.ToBuilder(), new List<string>());
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        foreach (var input in preparation.Inputs.Where(input =>
            input.Kind == ColumnKind.Number && input.Scale is not (null or 1)))
        {
            if (table.Find(input.Column) is not { } column)
                continue;
            var count = 0;
            // As in training, a negative placeholder among positive numbers need not be far away.
            var isPositive = input.Transform == Transform.None && input.Centre > 0
                && !rows.Any(row => column.Number(row) is < 0 and var value && !IsPlaceholder(value));
            // If the training had no missing values, it may have had real negative ones.
            var isNeverNegative = isPositive && input.Centre > (input.MarksMissing ? 1 : Rare) * input.Scale;
            var isScore = input.Transform == Transform.None
                && input.Centre <= HighestScore / 2 && input.Centre + Rare * input.Scale <= HighestScore;
            var without = column.Without(table.Rows, rows, value => !keeps && IsPlaceholder(value, isScore)
                && (DistanceOf(input, value) > Far || isNeverNegative && value < 0), ref count);
            if (!keeps && rows.Select(without.Number).Count(value => isPositive && value < 0
                || value >= 97 && IsPlaceholder(value, isScore) && DistanceOf(input, value) > Rare) is > 0 and var kept)
                notes.Add($"Values of '{input.Column}' such as -1 or 999: {kept:#,0}. They count as numbers. "
                    + "If they mean a missing value, make them NULL in a query.");
            Replace(input, column, without, count);
            if (rows.Count(row => !double.IsNaN(PreparedTable.NumberOf(input, without, row))
                && DistanceOf(input, without.Number(row)) > Far) is > 0 and var others)
                far.Add($"Values of '{input.Column}' far from all that the model knows: {others:#,0}. "
                    + "Check their unit. The answers for these rows mean nothing if it is wrong.");
            // A unit that is too large makes all values tiny. They are still within a few deviations of the mean.
            else if (input.Transform == Transform.None && without.Range(table.Rows) is (_, > 0 and var most)
                && most < input.Centre / 10 && (rows.Length >= Enough || input.Centre > 2 * input.Scale))
                far.Add($"All values of '{input.Column}' are below a tenth of the mean that the model knows. "
                    + "Check their unit. The answers mean nothing if it is wrong.");
        }
        foreach (var input in preparation.Inputs.Where(input => input is { Kind: ColumnKind.Number, Shares: [_] }))
        {
            if (table.Find(input.Column) is not { } column)
                continue;
            // Some databases write yes as -1.
            var count = 0;
            var without = column.Without(table.Rows, rows,
                value => !keeps && value != -1 && IsPlaceholder(value, isBesideScores: true), ref count);
            Replace(input, column, without, count);
            if (rows.Count(row => without.Number(row) is not (0 or 1 or double.NaN)) is > 0 and var others)
                far.Add($"Values of '{input.Column}' other than 0 and 1: {others:#,0}. The model knows only these two, "
                    + "so the answers for these rows mean nothing.");
        }
        // An encoder's hundreds of columns always have a few such values.
        foreach (var note in far.Count <= MostNamed ? far
            : [far[0], $"{far.Count - 1:#,0} more columns have values far from all that the model knows."])
            notes.Add(note);
        return table with { Columns = columns.ToImmutable() };

        void Replace(InputPlan input, Column column, Column without, int count)
        {
            if (count == 0)
                return;
            columns[table.Columns.IndexOf(column)] = without;
            notes.Add($"Values of '{input.Column}' that look like placeholders, such as 999 or -1: {count:#,0}. "
                + "They count as missing. To keep them, add --keep-placeholders.");
        }
    }

    // From the model's mean, in standard deviations.
    private static double DistanceOf(InputPlan input, double value) => Math.Abs(
        ((input.Transform == Transform.Log ? Math.Log(value) : value) - input.Centre!.Value) / input.Scale!.Value);

    /// <summary>A placeholder among the values of these rows; null if there is none.</summary>
    /// <param name="all">The number of rows in the table.</param>
    internal static double? Find(Column column, int[] rows, int all)
    {
        var (least, most) = (double.PositiveInfinity, double.NegativeInfinity);
        if (rows.Length == all)
            (least, most) = column.Range(all);
        foreach (var row in rows.Length == all ? [] : rows)
        {
            var value = column.Number(row);
            (least, most) = (value < least ? value : least, value > most ? value : most);
        }
        var isScore = most is 97 or 98 or 99
            && !rows.Any(row => column.Number(row) is > HighestScore and < 97 and var value && !IsPlaceholder(value));
        foreach (var candidate in (double[])[most, least])
        {
            if (!IsPlaceholder(candidate, isScore))
                continue;
            var (count, others, sum, squares, nearest) = (0, 0, 0.0, 0.0, double.PositiveInfinity);
            foreach (var row in rows)
            {
                var value = column.Number(row);
                count += value == candidate ? 1 : 0;
                if (double.IsNaN(value) || IsPlaceholder(value, isScore))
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
            // -1 can also be the lowest step of a short scale.
            if (candidate == -1 && (deviation == 0 || IsShortScale(rows.Select(column.Number))))
                continue;
            // A negative number among numbers that are never negative need not be far away. But -1 and -3 can be
            // small changes.
            var isAlone = candidate < 0 && nearest >= -candidate && (candidate < -3 || mean - deviation > 0);
            var isFrequent = IsFrequent(count, others)
                && (isLong || candidate == most && most > 0 && nearest > Math.Max(Rare * deviation, most / 3));
            if ((isFrequent || Math.Abs(candidate - mean) > Far * deviation) && nearest > deviation || isAlone)
                return candidate;
        }
        return null;
    }

    // One patient's few records are not frequent in a large table.
    private static bool IsFrequent(int count, int others) => count >= Math.Max(Enough / 4, others / 100);

    private static bool IsShortScale(IEnumerable<double> values) => values.Contains(0)
        && values.All(value => double.IsNaN(value) || value is >= -1 and <= 4 && double.IsInteger(value));

    private static bool IsPlaceholder(double value, bool isBesideScores) =>
        IsPlaceholder(value) || isBesideScores && value is 97 or 98;

    private static bool IsPlaceholder(double value) =>
        (value < 0 || value >= 77) && (value is -1 or -3 or -7 or -8 or -9 || Usual.Contains(Math.Abs(value)));

    // A long placeholder among real values is far more frequent than any of them.
    private static double? Spike(List<double> values) => values.Exists(value => value > 100 && IsPlaceholder(value))
        && values.CountBy(value => value).OrderByDescending(one => one.Value).ToList() is [var most, var next, ..] all
        && all.Count > Enough && most.Key > 100 && IsPlaceholder(most.Key) && IsFrequent(most.Value, values.Count)
        && most.Value > 3 * next.Value
        ? most.Key
        : null;

    /// <summary>A sentence about a largest or smallest value that no measurement explains; null if there is none. Of a
    /// large table, only some rows are checked.</summary>
    /// <param name="sample">The column's <see cref="Column.SortedSample"/>, if the caller already has it.</param>
    internal static string? FarValues(Column column, int rows, List<double>? sample = null)
    {
        if (PatientRoles.IsRole(column.Name))
            return null;
        if (column.HoldsWords)
            return column.Words.Length > 1 && MarkAmongWords(column) is { } mark
                ? AsAnswer(column, mark, Sql.Text(mark))
                : null;
        var values = sample ?? column.SortedSample(rows);
        var code = values is [-1, ..] && (IsShortScale(values) || values.TrueForAll(value => value is -1 or 1)) ? -1
            : values is [< 8, .., 9] && values.TrueForAll(value => value is 0 or 1 or 2 or 3 or 4 or 8 or 9) ? 9
            : HasFarZeros(values) ? 0
            : Spike(values);
        if (code is not null)
            return AsAnswer(column, $"{code}", $"{code}");
        var inner = values.FindAll(value => value > values[0] && value < values[^1]);
        if (inner.Count < 5 * Enough || 2 * inner.Count < values.Count || inner[0] == inner[^1])
            return null;
        return EndsWithGap([.. inner, values[^1]]) || EndsWithGap([.. Enumerable.Reverse(inner), values[0]])
            ? $"'{column.Name}' has a value that lies far from all others. If it is a placeholder or a typing error, "
                + "make it NULL in the query, or give the input a minimum and a maximum. If the values are "
                + "right but skewed, as costs are, use their logarithm."
            : null;
    }

    private static string? MarkAmongWords(Column column) => column.Words.FirstOrDefault(ColumnChecks.IsMissingMark)
        ?? (column.Words.Where((_, k) => double.IsFinite(column.NumbersOfWords[k])).Take(2).ToList() is [var only]
            && IsPlaceholder(Column.NumberOf(only)) ? only : null);

    private static string AsAnswer(Column column, string value, string inSql) =>
        $"In '{column.Name}', {value} counts as an answer. If it means a missing value, write in the query: "
        + $"{Sql.Replacing(column.Name, $"nullif({Sql.Name(column.Name)}, {inSql})")}.";

    // As in a blood pressure that some exports write as 0 if nobody measured it.
    private static bool HasFarZeros(List<double> sorted) => sorted is [0, ..]
        && sorted.FindAll(value => value > 0) is var others && others.Distinct().Count() > Enough
        && 2 * others.Count > sorted.Count && IsFrequent(sorted.Count - others.Count, others.Count)
        && others[0] > Rare * others.StandardDeviation();

    // Whether a step among the last tenth of the sorted values is far wider than the spread of the values before it.
    // The first values are left out, because they can be far too.
    private static bool EndsWithGap(double[] sorted)
    {
        var before = new RunningStatistics();
        for (var i = sorted.Length / 50; i < sorted.Length - 1; i++)
        {
            before.Push(sorted[i]);
            if (i > 0.9 * sorted.Length && before.StandardDeviation > 0
                && Math.Abs(sorted[i + 1] - sorted[i]) > 2 * Far * before.StandardDeviation)
                return true;
        }
        return false;
    }
}
