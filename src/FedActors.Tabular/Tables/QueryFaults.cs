using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Tabular.Tables;

/// <summary>Says what to do about a query that the database refused.</summary>
internal static partial class QueryFaults
{
    // Texts in quotes, and numbers.
    [GeneratedRegex("""'[^']*'|"[^"]*"|\b\d+""")]
    private static partial Regex Values();

    public static Fault Of(DbException failure, PatientSource source)
    {
        var message = failure.Message.ReplaceLineEndings("\n").Trim();
        // A server's message begins with its number, which helps nobody here.
        if (failure.SqlState is { Length: > 0 } state && message.StartsWith($"{state}: ", StringComparison.Ordinal))
            message = message[(state.Length + 2)..];
        return new Fault(FaultNumber.QueryFailed,
            $"The database refused the query: {(source.MayQuote ? Shown(message) : Hidden(message, source.Query))}",
            source.Where, FixOf(message, source.MayQuote));
    }

    // The settings that DuckDB lists after a faulty row help nobody.
    private static string Shown(string message)
    {
        var end = message.IndexOf("\n\n  file =", StringComparison.Ordinal);
        return (end < 0 ? message : message[..end]).TrimEnd();
    }

    // Everything after the first line can be a patient's row, and so can everything from the first value on that is not
    // in the query. A patient's name can contain a quote.
    private static string Hidden(string message, string query)
    {
        var line = message.Split('\n')[0];
        var strange = Values().Matches(line).FirstOrDefault(value => !Regex.IsMatch(
            query, $@"(?<!\w){Regex.Escape(value.Value.Trim('\'', '"'))}(?!\w)", RegexOptions.IgnoreCase));
        return strange is null ? line : $"{line[..strange.Index]}...";
    }

    private static string FixOf(string message, bool mayQuote)
    {
        var fix = message switch
        {
            _ when Has("not utf-8", "byte sequence") =>
                "The file is not in UTF-8. Name its encoding: read_csv('FILE', encoding = 'latin-1').",
            _ when Has("not latin-1") => "Leave out the encoding. FedActors then reads the file as Windows-1252.",
            _ when Has("Table with name") =>
                "Name a file with its ending, in single quotes. For a folder, write: FROM 'FOLDER/**/*.csv'.",
            _ when Has("Schema mismatch") =>
                "The files have different columns. If a column has another name in one file, correct the name. "
                + "If it is missing there, write read_csv('FILES', union_by_name = true).",
            _ when Has("Could not convert", "Conversion Error", "Column with name") =>
                "A value does not fit its column's type. Set the type: read_csv('FILE', types = {'COLUMN': "
                + "'VARCHAR'}), or name the texts that mean a missing value: nullstr = ['', 'NA', '?'].",
            _ when Has("CSV Error", "sniffing", "CSV file") =>
                "Describe the file: read_csv('FILE', delim = ';', quote = '\"', skip = 1, header = true). "
                + "If files differ, add union_by_name = true.",
            _ when Has("file system operations are disabled", "Permission Error") =>
                "A query can read only the files that it names in FROM or in read_csv, in single quotes. "
                + "It cannot write, and it has no network.",
            _ when Has("Out of Memory") => "Select fewer columns or rows, or raise memory beside the query.",
            _ when Has("not found in FROM clause", "does not exist") =>
                "Check the name. 'fedactors data describe FILE' lists the columns of a file.",
            _ when Has("Expected a single SELECT") => "Write one SELECT without anything else.",
            _ => "Correct the query at the place that the message names.",
        };
        return mayQuote ? fix : $"{fix} 'fedactors doctor' shows the whole message on your screen.";

        bool Has(params ReadOnlySpan<string> parts)
        {
            foreach (var part in parts)
            {
                if (message.Contains(part, StringComparison.OrdinalIgnoreCase))
                    return true;
            }
            return false;
        }
    }
}
