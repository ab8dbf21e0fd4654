using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Datasets.Queries;

/// <summary>Says what to do about a query that the database refused.</summary>
internal static partial class QueryFaults
{
    /// <summary>The advice for a server whose texts are not in UTF-8.</summary>
    public const string ServerEncoding = "Some text in the database is not in UTF-8. For PostgreSQL and Western "
        + "European letters, add to the connection-file: Client Encoding=LATIN1;Encoding=latin1.";

    // Servers that speak another language use these quotation marks.
    private const string Quotes = "»«„“”‘’「」";

    // Texts in quotes, and numbers.
    [GeneratedRegex($"""'[^']*'|"[^"]*"|[{Quotes}][^{Quotes}]*.?|\b\d+""")]
    private static partial Regex Values();

    [GeneratedRegex(@"\s*\nPOSITION: (?<place>\d{1,9})")]
    private static partial Regex Position();

    public static FaultException Of(DbException failure, PatientSource source)
    {
        var state = failure.SqlState ?? "";
        // The start of an SQLSTATE names the kind of error. 08: the connection failed. 57P: the server ended it.
        if (state is ['0', '8', ..] or ['5', '7', 'P', ..] || state.Length == 0 && failure.IsTransient)
            return new FaultException(new Fault(PeerFaults.DatabaseUnreachable,
                "The connection to the patient database was lost during the query.", source.Where,
                "Check that the server is running and try again."));
        return Of(failure.Message, source, state);
    }

    /// <param name="state">The SQLSTATE of a server's message.</param>
    public static FaultException Of(string message, PatientSource source, string state = "")
    {
        message = message.ReplaceLineEndings("\n").Trim();
        // A server's message begins with its state, which helps nobody here.
        if (message.StartsWith($"{state}: ", StringComparison.Ordinal))
            message = message[(state.Length + 2)..];
        var line = "";
        if (Position().Match(message) is { Success: true } position)
        {
            var place = int.Parse(position.Groups["place"].Value, CultureInfo.InvariantCulture);
            line = $" in line {source.Query.Take(place - 1).Count('\n'.Equals) + 1}";
        }
        message = Position().Replace(message, "");
        // Only three classes are about the query itself. 42: syntax and rights. 25: read-only. 0A: not supported.
        var said = state switch
        {
            _ when source.MayQuote => Shown(message),
            "" or ['4', '2', ..] or ['2', '5', ..] or ['0', 'A', ..] => Hidden(message, source.Query),
            _ => $"error {state}. The message may contain patient data, so it is not shown here.",
        };
        return new FaultException(new Fault(DataFaults.QueryFailed, $"The database refused the query{line}: {said}",
            source.Where, FixOf(message, source)));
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
        char[] around = ['\'', '"', ' ', .. Quotes];
        var strange = Values().Matches(line).FirstOrDefault(value => !Regex.IsMatch(
            query, $@"(?<!\w){Regex.Escape(value.Value.Trim(around))}(?!\w)",
                RegexOptions.IgnoreCase | RegexOptions.CultureInvariant));
        return strange is null ? line : $"{line[..strange.Index]}...";
    }

    private static string FixOf(string message, PatientSource source)
    {
        var isServer = source.Database != PatientSource.Files;
        var fix = (isServer ? FindServerFix(Has) : null) ?? FindQueryFix(Has);
        return source.MayQuote ? fix : $"{fix} 'fedactors doctor' shows the whole message on your screen.";

        bool Has(string[] parts) => parts.Any(part => message.Contains(part, StringComparison.OrdinalIgnoreCase));
    }

    private static string? FindServerFix(Mentions has)
    {
        if (has("byte sequence"))
            return ServerEncoding;
        if (has("permission denied"))
            return "Ask the database administrator to GRANT SELECT.";
        return has("does not exist") ? "Check the name, and the types of the values next to it." : null;
    }

    private static string FindQueryFix(Mentions has)
    {
        return has switch
        {
            _ when has("not utf-8", "byte sequence", "invalid UTF-8", "UTF-16 encoding") => "Save the file in UTF-8.",
            _ when has("Unknown TimeZone", "parameter \"TimeZone\"") =>
                $"Set {PatientSource.TimeZoneKey} to an IANA name, such as \"Europe/Berlin\".",
            _ when has("Table with name") => "Write the name of a file or a folder in single quotes.",
            _ when has("Conversion Error: Malformed JSON") =>
                "The query compares a string with a JSON field that has both numbers and strings. Write (FIELD ->> "
                    + "'$').",
            _ when has("Could not convert", "Conversion Error") =>
                "A value does not fit the type that the query needs. 'fedactors data describe FILE' shows the values "
                + "of each column, and how to convert them.",
            _ when has("Malformed JSON in file") => "Correct the file at this position, or export it again.",
            _ when has("maximum_object_size") =>
                "Write read_json('FILE', maximum_object_size = BYTES), with a number above the longest record's size.",
            _ when has("file system operations are disabled", "Permission Error") =>
                "A query can read only the files that it names in FROM or in read_csv, in single quotes. "
                + "It cannot write files or access the network.",
            _ when has("Out of Memory") => "Select fewer columns or rows, or raise the memory setting next to the "
                + "query.",
            _ when has("not found in FROM clause", "does not exist") =>
                "Check the name. 'fedactors data describe FILE' lists the columns of a file.",
            _ when has("Expected a single SELECT", "multiple commands") => "Write a single SELECT and nothing else.",
            _ => "Correct the query at the position shown in the message.",
        };
    }

    // Whether the database's message has one of these parts.
    private delegate bool Mentions(params string[] parts);
}
