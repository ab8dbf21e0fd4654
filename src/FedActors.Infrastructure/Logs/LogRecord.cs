using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;

namespace FedActors.Infrastructure.Logs;

/// <summary>One log entry, formatted as text or JSON.</summary>
/// <param name="Time">In UTC.</param>
/// <param name="Source">The actor or class that wrote the line.</param>
public sealed record LogRecord(DateTime Time, LogLevel Level, string Source, string Message)
{
    /// <summary>Marks the lines of Akka.Remote and Akka.Cluster.</summary>
    public const string AkkaComponent = "Akka";

    private static readonly JsonSerializerOptions Json =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The values in the message, by name.</summary>
    public IEnumerable<KeyValuePair<string, object>> Values { get; init; } = [];

    /// <summary>One of the four main actors, or <see cref="AkkaComponent"/>. Null for all other sources.</summary>
    public string? Component { get; init; }

    /// <summary>Adds an exception to the message, without its stack trace and its inner exceptions.</summary>
    public LogRecord WithCause(Exception? cause) =>
        cause is null ? this : this with { Message = $"{Message} ({cause.GetType().Name}: {cause.Message})" };

    public string ToText()
    {
        var text = Component is null ? Message : $"[{Component}] {Message}";
        return string.Create(CultureInfo.InvariantCulture, $"{Time:yyyy-MM-dd HH:mm:ss.fff} {LevelName} {text}");
    }

    public string ToJson()
    {
        var line = new JsonObject
        {
            ["time"] = Time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture),
            ["level"] = LevelName,
            ["source"] = Source,
            ["message"] = Message,
        };
        if (Component is not null)
            line["component"] = Component;
        var values = new JsonObject();
        foreach (var (name, value) in Values)
            values[name] = ToNode(value);
        if (values.Count > 0)
            line["values"] = values;
        return line.ToJsonString(Json);
    }

    private string LevelName => Level switch
    {
        LogLevel.Trace or LogLevel.Debug => "debug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warning",
        _ => "error",
    };

    // JSON has no number for NaN and infinity.
    private static JsonNode? ToNode(object? value) => value switch
    {
        int number => number,
        long number => number,
        double number when double.IsFinite(number) => number,
        _ => Invariant($"{value}"),
    };
}
