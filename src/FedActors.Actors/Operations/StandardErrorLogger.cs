using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using FedActors.Actors.Configuration;

namespace FedActors.Actors.Operations;

/// <summary>
/// Writes log lines to standard error, because standard output is for results. Lines of Akka.Remote are shortened to
/// their first line, without stack traces and advice. If Akka.Remote repeats a line, only the first, tenth, hundredth
/// (and so on) repetition is written.
/// </summary>
public sealed partial class StandardErrorLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    // Largest number of different lines whose repetitions are counted.
    private const int Remembered = 1000;

    private static readonly JsonSerializerOptions Json =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly Dictionary<string, int> _times = [];

    /// <summary>Akka creates the logger here. <c>fedactors.log</c> is the format of the lines.</summary>
    public StandardErrorLogger() : this(
        Console.Error,
        Context.System.Settings.Config.GetString("fedactors.log") == Names.Of(LogFormat.Json)
            ? LogFormat.Json
            : LogFormat.Text)
    {
    }

    public StandardErrorLogger(TextWriter output, LogFormat format)
    {
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(line =>
        {
            var isOfRemote = IsOfRemote(line);
            var message = isOfRemote ? $"{line.Message}".Split('\n')[0].TrimEnd() : $"{line.Message}";
            var level = line.LogLevel().ToString()[..^5].ToLowerInvariant();
            var cause = line.Cause is null ? "" : $" ({line.Cause.GetType().Name}: {line.Cause.Message})";
            var times = isOfRemote ? Count($"{level} {message}{cause}") : 1;
            if (times.ToString(CultureInfo.InvariantCulture).TrimEnd('0') != "1")
                return;
            var text = $"{message}{cause}{(times > 1 ? $" (repeated {times} times)" : "")}";
            // The text of Akka.Remote's lines is shortened. Their values could contain what was cut off.
            IReadOnlyDictionary<string, object>? values = null;
            if (!isOfRemote)
                line.TryGetProperties(out values);
            output.WriteLine(format == LogFormat.Json
                ? JsonLine(line.Timestamp, level, line.LogSource, text, values)
                : string.Create(CultureInfo.InvariantCulture,
                    $"{line.Timestamp:yyyy-MM-dd HH:mm:ss.fff} {level} {text}"));
        });
    }

    /// <summary>One line of a log in JSON.</summary>
    /// <param name="time">In UTC.</param>
    /// <param name="message">The same text as in a log of text.</param>
    /// <param name="values">The values in the message, by name. Null if the message names none.</param>
    public static string JsonLine(
        DateTime time, string level, string source, string message, IReadOnlyDictionary<string, object>? values = null)
    {
        var line = new JsonObject
        {
            ["time"] = time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture),
            ["level"] = level,
            ["source"] = source,
            ["message"] = message,
        };
        if (values is { Count: > 0 })
            line["values"] = new JsonObject(values.Select(pair => KeyValuePair.Create(pair.Key, NodeOf(pair.Value))));
        return line.ToJsonString(Json);
    }

    // JSON has no number for NaN and infinity.
    private static JsonNode? NodeOf(object? value) => value switch
    {
        int number => number,
        long number => number,
        double number when double.IsFinite(number) => number,
        _ => $"{value}",
    };

    // Some of Akka.Remote's log sources have a name of their own instead of a class.
    private static bool IsOfRemote(LogEvent line) =>
        line.LogSource.StartsWith("remoting", StringComparison.Ordinal)
            || line.LogClass.FullName!.StartsWith("Akka.Remote.", StringComparison.Ordinal);

    private int Count(string text)
    {
        if (_times.Count >= Remembered)
            _times.Clear();
        var kind = OfConnection().Replace(text, "");
        return _times[kind] = _times.GetValueOrDefault(kind) + 1;
    }

    // Ports and connection ids. A refused site connects again and again, each time from another port.
    [GeneratedRegex(@"(?<=[\d\]]):\d+|Id=[0-9a-f]+")]
    private static partial Regex OfConnection();
}
