using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Reports.Papers;

namespace FedActors.Reports;

/// <summary>The tables, curves and terms of a result as CSV. A hidden or undefined number is an empty cell.</summary>
public static partial class CsvTables
{
    private static readonly SearchValues<char> Separators = SearchValues.Create(",;\"\t\r\n");

    public static IEnumerable<ResultTable> List(JobResult result)
    {
        if (!result.Terms.IsEmpty)
            yield return TabulateTerms(result);
        if (result.Effects is { } effects)
            yield return TabulateTerms("effects", effects, hasRatios: false);
        foreach (var table in result.Tables)
            yield return table;
        if (result.Tests is { } tests)
            yield return new ResultTable(
                "tests", ["name", "statistic", "df", "residualDf", "p"], [.. tests.Select(ToRow)]);
        foreach (var curves in result.Curves.GroupBy(curve => curve.Name))
            yield return TabulateCurves([.. curves]);
        // A manuscript needs these two as they are printed. The other printed tables only round those above.
        foreach (var table in PaperTables.List(result).Where(table => table.Name is "table-1" or "estimates"))
            yield return table.ToResultTable();
    }

    /// <summary>The name of a table's file. The name comes from a hub, so it may not lead to another folder.</summary>
    public static string NameFile(ResultTable table) =>
        string.Concat(table.Name.Select(letter => char.IsLetterOrDigit(letter) ? letter : '-')) + ".csv";

    /// <summary>Whether a file begins with the first two columns of this table.</summary>
    public static bool HasHeader(string text, ResultTable table) =>
        text.StartsWith(string.Join(',', table.Columns.Take(2).Select(Quote)), StringComparison.Ordinal);

    public static string Write(ResultTable table)
    {
        var lines = table.Rows.Select(row => row.Labels.Select(Quote).Concat(row.Values.Select(Format)))
            .Prepend(table.Columns.Select(Quote));
        return string.Concat(lines.Select(cells => string.Join(',', cells) + "\n"));
    }

    private static ResultRow ToRow(ResultTest test) =>
        new([test.Name], Fill(test.Statistic, test.Df, test.ResidualDf, test.P));

    private static ResultTable TabulateCurves(ResultCurve[] curves)
    {
        var (name, columns, _) = curves[0];
        var rows = curves.SelectMany(
            curve => curve.Points.Select(point => new ResultRow(curve.Group is null ? [] : [curve.Group], point)));
        return new ResultTable(name, curves[0].Group is null ? columns : ["group", .. columns], [.. rows]);
    }

    private static ResultTable TabulateTerms(JobResult result)
    {
        var hasRatios = result.Ratio is not null
            || (string?)result.Model?["kind"] is "logistic-regression" or "softmax" or "cox";
        return TabulateTerms("terms", result.Terms, hasRatios);
    }

    private static ResultTable TabulateTerms(string name, ImmutableArray<JobResult.Term> terms, bool hasRatios)
    {
        ImmutableArray<string> columns = ["name", "estimate", "standardError", "low", "high", "p"];
        if (hasRatios)
            columns = [.. columns, "ratio", "ratioLow", "ratioHigh"];
        return new ResultTable(name, columns, [.. terms.Select(ToRow)]);

        ResultRow ToRow(JobResult.Term term)
        {
            var values = Fill(term.Estimate, term.StandardError, term.Low, term.High, term.P);
            if (hasRatios)
                values = [.. values, .. Fill(term.Estimate, term.Low, term.High).Select(Math.Exp)];
            return new ResultRow([term.Name], values);
        }
    }

    private static double[] Fill(params double?[] values) => Array.ConvertAll(values, value => value ?? double.NaN);

    private static string Format(double value) =>
        double.IsFinite(value) ? value.ToString("R", CultureInfo.InvariantCulture) : "";

    /// <summary>A text as a cell that no spreadsheet runs as a formula. Some spreadsheets split a row at semicolons or
    /// tabs, also within quotes. So this holds for each such part of the text.</summary>
    public static string Quote(string text)
    {
        text = Part().Replace(text, part => Disarm(part.Value));
        return text.AsSpan().ContainsAny(Separators) ? $"\"{text.Replace("\"", "\"\"")}\"" : text;
    }

    private static string Disarm(string part)
    {
        var isLikeFormula = part.Replace('"', ' ').TrimStart() is ['=' or '+' or '-' or '@', _, ..];
        return isLikeFormula && !double.TryParse(part, CultureInfo.InvariantCulture, out _) ? $"'{part}" : part;
    }

    [GeneratedRegex(@"[^;\t\r\n]+")]
    private static partial Regex Part();
}
