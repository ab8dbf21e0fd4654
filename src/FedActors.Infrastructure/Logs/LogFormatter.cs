using FedActors.Protocol.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;

namespace FedActors.Infrastructure.Logs;

/// <summary>Makes .NET's console logger write each entry as a <see cref="LogRecord"/>.</summary>
public sealed class LogFormatter(LogFormat format) : ConsoleFormatter(nameof(FedActors))
{
    /// <summary>Sends the log to standard error, because standard output is for results.</summary>
    public static void AddTo(ILoggingBuilder logging, LogFormat format)
    {
        logging.Services.AddSingleton<ConsoleFormatter>(new LogFormatter(format));
        logging.AddConsole(console =>
        {
            console.FormatterName = nameof(FedActors);
            console.LogToStandardErrorThreshold = LogLevel.Trace;
        });
    }

    public override void Write<TState>(
        in LogEntry<TState> logEntry, IExternalScopeProvider? scopeProvider, TextWriter textWriter)
    {
        var line = logEntry.State as LogRecord ?? Read(logEntry);
        var text = format == LogFormat.Json ? line.ToJson() : line.ToText();
        textWriter.WriteLine(UntrustedText.EscapeForTerminal(text));
    }

    private static LogRecord Read<TState>(in LogEntry<TState> entry)
    {
        var values = entry.State as IEnumerable<KeyValuePair<string, object>> ?? [];
        var line = new LogRecord(DateTime.UtcNow, entry.LogLevel, entry.Category, entry.Formatter(entry.State, null))
        {
            Values = values.Where(value => value.Key != "{OriginalFormat}"),
        };
        return line.WithCause(entry.Exception);
    }
}
