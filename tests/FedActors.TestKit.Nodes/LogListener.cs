using FedActors.Infrastructure.Logs;
using Microsoft.Extensions.Logging;

namespace FedActors.TestKit;

/// <summary>Hears each line of a node in this process, as its program would print it.</summary>
public sealed class LogListener(Action<string> hear) : ILoggerProvider, ILogger
{
    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        var line = state as LogRecord ?? new(DateTime.UtcNow, logLevel, Source: "", formatter(state, exception));
        hear(line.ToText());
    }

    public void Dispose()
    {
    }
}
