using CsvHelper;
using FedActors.Protocol.Text;

namespace FedActors.Cli.Commands.Options;

/// <summary>Splits a CSV file (RFC 4180, UTF-8) into rows of trimmed text with their line numbers. Skips empty
/// lines.</summary>
internal static class CsvFile
{
    /// <summary>Streams the file's rows, including the header.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The file may not be read.</exception>
    public static IEnumerable<RawRow> ReadRows(string path, char separator)
    {
        string? problem = null;
        using var reader = CsvReader.FromFile(path, new CsvReaderOptions
        {
            HasHeader = false,
            Separator = separator,
            DetectSeparatorHint = false,
            TrimWhitespace = true,
            TrackLineNumbers = true,
            OnMalformedRecord = record => problem = record.Reason switch
            {
                CsvMalformedReason.UnterminatedQuote => "A quote is opened and never closed.",
                CsvMalformedReason.TextAfterClosingQuote => "Text follows a closing quote.",
                _ => "A quote is in the wrong place.",
            },
        });
        while (reader.Read())
        {
            var fields = Array.ConvertAll(reader.Current.ToArray(), CsvCell.Unescape);
            yield return new RawRow((int)reader.LineNumber, fields, problem);
            problem = null;
        }
    }
}

/// <summary>One row of text.</summary>
/// <param name="Line">The line where the row begins, from 1.</param>
/// <param name="Problem">Why the row cannot be split into fields; null if it can.</param>
internal readonly record struct RawRow(int Line, string[] Fields, string? Problem = null);
