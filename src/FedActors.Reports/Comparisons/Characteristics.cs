using System.Collections.Immutable;
using System.Globalization;
using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;

namespace FedActors.Reports.Comparisons;

/// <summary>The table of patient characteristics that opens the results of a medical paper.</summary>
/// <param name="Groups">All patients together, then the hospitals. With many hospitals, only all together.</param>
/// <param name="Lines">One for the patients, for the target, and for each column of the model.</param>
public sealed record Characteristics(
    ImmutableArray<string> Groups, ImmutableArray<CharacteristicsLine> Lines)
{
    private const int MostHospitals = 8;
    private const int MostValues = 6;

    /// <summary>How many columns are not in the table, because nobody reads a longer one.</summary>
    public int ColumnsLeftOut { get; private init; }

    /// <summary>Describes the records that train or test the model.</summary>
    /// <param name="cases">What the rows are, in the plural.</param>
    /// <param name="target">What the target's column tells, in words; empty for the column's name.</param>
    /// <param name="mostColumns">The longest table that people read.</param>
    public static Characteristics Of(
        Cohort cohort, Preparation preparation, string cases, string target, int mostColumns = 60)
    {
        var hospitals = cohort.Hospitals.Select(one => (
            Name: $"{one.Hospital}", Records: (Records[])[one.Train.Usable(preparation), one.Test.Usable(preparation)]))
            .Append((Name: "test only", Records: [cohort.OfNoHospital.Usable(preparation)]))
            .Where(one => one.Records.Any(records => records.Rows.Length > 0)).ToList();
        List<(string Name, Records[] Records)> groups =
        [
            ("all", [.. hospitals.SelectMany(one => one.Records)]),
            .. hospitals.Count <= MostHospitals + 1 ? hospitals : [],
        ];
        Records[] together = [.. groups.Select(group => cohort.Together(group.Records))];
        var lines = new List<CharacteristicsLine>
        {
            new(cases, [.. together.Select(records => ResultText.Count(records.Count))]),
        };
        foreach (var name in preparation.Target.Columns)
        {
            var isWords = preparation.Target.Kind == OutcomeKind.Class;
            lines.AddRange(LinesOf(
                new InputPlan(name) { Kind = isWords ? ColumnKind.Category : ColumnKind.Number }, together,
                name == preparation.Target.Name && target.Length > 0 ? target : name));
        }
        lines.AddRange(preparation.Inputs.Take(mostColumns).AsParallel().AsOrdered()
            .SelectMany(input => LinesOf(input, together, input.Column)));
        return new Characteristics([.. groups.Select(group => group.Name)], [.. lines])
        {
            ColumnsLeftOut = Math.Max(0, preparation.Inputs.Length - mostColumns),
        };
    }

    private static IEnumerable<CharacteristicsLine> LinesOf(InputPlan input, Records[] groups, string name)
    {
        var table = groups[0].Table;
        var (column, plain) = (table.Find(input.Column)!, input with { Transform = Transform.None });
        var isMissing = input.Kind == ColumnKind.Category
            ? column.IsMissing
            : (Func<int, bool>)(row => double.IsNaN(NumberAt(row)));
        var known = Array.ConvertAll(groups, records => PatientsWith(records, row => !isMissing(row)));
        if (input.Kind == ColumnKind.Category)
        {
            var values = Categories(column, groups, known).ToList();
            // If there are only two values, it is enough to show the rarer one.
            if (values.Count == 2)
                yield return values[1] with { Name = $"{name} = {values[1].Name}", IsPart = false };
            else
                yield return new CharacteristicsLine(name, []);
            foreach (var line in values.Count == 2 ? [] : values)
                yield return line;
        }
        else if (Enumerable.Range(0, table.Rows).All(row => column.IsMissing(row) || column.Number(row) is 0 or 1))
            yield return new CharacteristicsLine(name, [.. groups.Select((records, g) =>
                CountText(PatientsWith(records, row => NumberAt(row) == 1), known[g]))]);
        else
            yield return new CharacteristicsLine(
                input.Unit.Length > 0 ? $"{name} ({input.Unit})" : name,
                [.. groups.Select(records => MeanText(records.Rows, NumberAt))]);
        if (groups.Where((records, g) => known[g] < records.Count).Any())
            yield return new CharacteristicsLine("missing",
                [.. groups.Select((records, g) => CountText(records.Count - known[g], records.Count))], IsPart: true);

        double NumberAt(int row) => PreparedTable.NumberOf(plain, column, row);
    }

    private static IEnumerable<CharacteristicsLine> Categories(Column column, Records[] groups, int[] known)
    {
        var values = groups[0].Rows.Where(row => !column.IsMissing(row)).CountBy(ValueAt)
            .OrderByDescending(pair => pair.Value).ThenBy(pair => pair.Key).Select(pair => pair.Key).ToList();
        // A last single value takes no more room than the word "other".
        var shown = values.Count <= MostValues + 1 ? values : values[..MostValues];
        // Grades and stages have an order. Of two values, the caller shows the rarer one.
        foreach (var value in shown.Count == 2 ? shown : [.. shown.OrderBy(value => Column.NumberOf(NameOf(value)))
            .ThenBy(NameOf, StringComparer.OrdinalIgnoreCase)])
            yield return Line(NameOf(value), row => ValueAt(row) == value);
        if (shown.Count < values.Count)
            yield return Line(
                $"{values.Count - shown.Count:#,0} others",
                row => !column.IsMissing(row) && !shown.Contains(ValueAt(row)));

        double ValueAt(int row) => column.IsText ? column.Code(row) : column.Number(row);

        string NameOf(double value) =>
            column.IsText ? column.Words[(int)value] : value.ToString(CultureInfo.InvariantCulture);

        CharacteristicsLine Line(string name, Func<int, bool> fits) => new(
            name, [.. groups.Select((records, g) => CountText(PatientsWith(records, fits), known[g]))], IsPart: true);
    }

    // The patients with at least one row that fits.
    private static int PatientsWith(Records records, Func<int, bool> fits)
    {
        var (count, last) = (0, -1);
        for (var i = 0; i < records.Rows.Length; i++)
        {
            if (records.Patients[i] != last && fits(records.Rows[i]))
                (count, last) = (count + 1, records.Patients[i]);
        }
        return count;
    }

    private static string CountText(int count, int of) =>
        of == 0 ? ResultText.None
        : count > 0 && count < of / 200.0 ? $"{ResultText.Count(count)} (< 1 %)"
        : $"{ResultText.Count(count)} ({(100.0 * count / of).ToString("0", CultureInfo.InvariantCulture)} %)";

    private static string MeanText(int[] rows, Func<int, double> number)
    {
        var (count, mean, squares) = (0, 0.0, 0.0);
        foreach (var row in rows)
        {
            var value = number(row);
            if (double.IsNaN(value))
                continue;
            var change = value - mean;
            mean += change / ++count;
            squares += change * (value - mean);
        }
        if (count == 0)
            return ResultText.None;
        return FormatMean(mean, Math.Sqrt(squares / Math.Max(1, count - 1)));
    }

    /// <summary>The deviation with two digits, and the mean with as many decimals.</summary>
    internal static string FormatMean(double mean, double deviation)
    {
        if (deviation == 0)
            return ResultText.Short(mean);
        var format = $"N{Math.Clamp(1 - (int)Math.Floor(Math.Log10(deviation)), 0, 9)}";
        string Text(double value) => value.ToString(format, CultureInfo.InvariantCulture);
        return $"{Text(mean)} ± {Text(deviation)}";
    }
}

/// <param name="Cells">One for each group; empty for a heading.</param>
/// <param name="IsPart">Whether the line is a value of the column above.</param>
public sealed record CharacteristicsLine(string Name, ImmutableArray<string> Cells, bool IsPart = false);
