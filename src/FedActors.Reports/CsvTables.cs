using System.Globalization;
using CsvHelper;
using FedActors.Core.Results;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Text;
using FedActors.Reports.Papers;
using FedActors.Tables.Inputs;

namespace FedActors.Reports;

/// <summary>The tables, curves and terms of a result as CSV. A hidden or undefined number is an empty cell.</summary>
public static class CsvTables
{
    private static readonly TableSchema<TermRow> Terms = new("terms"), Effects = new("effects");
    private static readonly TableSchema<RatioRow> Ratios = new("terms");
    private static readonly TableSchema<TestRow> Tests = new("tests");

    public static IEnumerable<ResultTable> List(JobResult result)
    {
        if (!result.Terms.IsEmpty)
            yield return TabulateTerms(result);
        if (result.Effects is { } effects)
            yield return Effects.Write(effects.Select(ToRow));
        foreach (var table in result.Tables)
            yield return table;
        if (result.Tests is { } tests)
            yield return Tests.Write(tests.Select(ToRow));
        foreach (var curves in result.Curves.GroupBy(curve => curve.Name))
            yield return ResultTable.FromCurves([.. curves]);

        // A manuscript needs these two as they are printed. The other printed tables only round those above.
        foreach (var table in PaperTables.CreateAll(result).Where(table => IsForManuscripts(table.Name)))
        {
            // Scripts read the columns by name, so the file keeps its spelling of the interval.
            var head = table.Head.Select(name => name.Replace("(95% CI)", "(95 % CI)", StringComparison.Ordinal));
            yield return (table with { Head = [.. head] }).ToResultTable();
        }
    }

    /// <summary>Whether a table has rounded numbers and labels for readers.</summary>
    public static bool IsForManuscripts(string name) => name is "table-1" or "estimates";

    /// <summary>The name of a table's file. The name comes from a hub, so it may not lead to another folder.</summary>
    public static string GetFileName(ResultTable table) =>
        string.Concat(table.Name.Select(letter => char.IsLetterOrDigit(letter) ? letter : '-')) + ".csv";

    /// <summary>Whether a file begins with the first two columns of this table.</summary>
    public static bool HasHeader(string text, ResultTable table) =>
        text.StartsWith(Write([table.Columns.Take(2)]).TrimEnd('\n'), StringComparison.Ordinal);

    public static string ToCsv(ResultTable table) =>
        Write([table.Columns, .. table.ConvertCells(label => label, Format)]);

    /// <inheritdoc cref="Write(TextWriter, IEnumerable{IEnumerable{string}})"/>
    public static string Write(IEnumerable<IEnumerable<string>> rows)
    {
        using var text = new StringWriter();
        Write(text, rows);
        return $"{text}";
    }

    /// <summary>Formats rows as CSV. Every table that a person may open is written here, because this escapes each
    /// <see cref="CsvCell"/>.</summary>
    public static void Write(TextWriter output, IEnumerable<IEnumerable<string>> rows)
    {
        using var csv = CsvWriter.Create(output, new CsvWriterOptions { NewLine = "\n" }, leaveOpen: true);
        foreach (var row in rows)
            csv.WriteRecord(row.Select(CsvCell.Escape).ToArray());
    }

    private static TestRow ToRow(ResultTest test) =>
        new(test.Name, test.Statistic, test.Df, test.ResidualDf ?? double.NaN, test.P);

    private static TermRow ToRow(JobResult.Term term) => new(
        term.Name, term.Estimate ?? double.NaN, term.StandardError ?? double.NaN, term.Low ?? double.NaN,
        term.High ?? double.NaN, term.P ?? double.NaN);

    private static ResultTable TabulateTerms(JobResult result)
    {
        var hasRatios = result.Ratio is not null || result.ModelMetadata is { Outcome: not OutcomeKind.Real };
        var rows = result.Terms.Select(ToRow);
        if (!hasRatios)
            return Terms.Write(rows);
        return Ratios.Write(rows.Select(row => new RatioRow(
            row.Name, row.Estimate, row.StandardError, row.Low, row.High, row.P,
            Math.Exp(row.Estimate), Math.Exp(row.Low), Math.Exp(row.High))));
    }

    private static string Format(double value) =>
        double.IsFinite(value) ? value.ToString("R", CultureInfo.InvariantCulture) : "";

    private sealed record TestRow(string Name, double Statistic, double Df, double ResidualDf, double P);

    private sealed record TermRow(
        string Name, double Estimate, double StandardError, double Low, double High, double P);

    private sealed record RatioRow(
        string Name, double Estimate, double StandardError, double Low, double High, double P,
        double Ratio, double RatioLow, double RatioHigh);
}
