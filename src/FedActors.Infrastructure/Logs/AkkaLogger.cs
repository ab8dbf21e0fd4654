using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting.Logging;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Text;
using Microsoft.Extensions.Logging;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace FedActors.Infrastructure.Logs;

/// <summary>
/// A variant of Akka.Hosting's bridge to <see cref="ILogger"/> that omits the prefix and stack trace added to each
/// message. Because outsiders can provoke Akka.Remote log entries, those are cut to their first line, and only their
/// first, tenth, hundredth (and so on) repetition is logged. All cluster entries are subject to a
/// <see cref="LogQuota"/>.
/// </summary>
public sealed partial class AkkaLogger : LoggerFactoryLogger
{
    // Largest number of different lines whose repetitions are counted.
    private const int MaxTrackedLines = 1000;

    private const string QuotaKey = "fedactors.log-quota";

    private readonly Dictionary<string, int> _repetitions = [];
    private readonly LogQuota _quota = new();
    private readonly bool _limitsAllLines = Context.System.Settings.Config.GetBoolean(QuotaKey);
    private readonly ILogger _log =
        Context.System.Settings.Setup.Get<LoggerFactorySetup>().Value.LoggerFactory.CreateLogger<ActorSystem>();

    /// <summary>Selects this logger. The actor system also needs a <see cref="LoggerFactorySetup"/>.</summary>
    public static Config Config { get; } =
        $"akka.loggers = [\"{typeof(AkkaLogger).FullName}, FedActors.Infrastructure\"]";

    /// <summary>Puts all lines under a <see cref="LogQuota"/>. A hospital needs it, because its hub can provoke lines.
    /// </summary>
    public static Config QuotaConfig { get; } = $"{QuotaKey} = on";

    protected override void Log(LogEvent log, ActorPath path)
    {
        // The base class announces its own start and end.
        if (log.LogSource.StartsWith(nameof(LoggerFactoryLogger), StringComparison.Ordinal))
            return;
        if (!Context.System.Settings.LogFilter.ShouldTryKeepMessage(log, out _))
            return;
        var line = new LogRecord(log.Timestamp, ReadLevel(log), log.LogSource, $"{log.Message}")
        {
            Component = IsFromAkkaNetworking(log) ? LogRecord.AkkaComponent : ActorNames.FindInPath(log.LogSource),
        };
        if (IsFromAkkaRemote(log))
        {
            WriteShortened(line, log);
            return;
        }
        // The cluster's lines quote addresses and roles from unsigned gossip.
        if (IsFromAkkaNetworking(log))
        {
            Write((line with { Message = UntrustedText.Sanitize(line.Message) }).WithCause(log.Cause), log);
            return;
        }
        if (log.TryGetProperties(out var values) && values is not null)
            line = line with { Values = values };
        Write(line.WithCause(log.Cause), log);
    }

    // The line gets no values, because they could contain the text that was cut off.
    private void WriteShortened(LogRecord fullLine, LogEvent log)
    {
        var firstLine = UntrustedText.Sanitize(fullLine.Message.Split('\n')[0].TrimEnd());
        var line = (fullLine with { Message = firstLine }).WithCause(log.Cause);
        var times = CountRepetition($"{line.Level} {line.Message}");
        if (times == 1)
            Write(line, log);
        else if (IsPowerOfTen(times))
            Write(line with { Message = $"{line.Message} (repeated {times} times)" }, log);
    }

    private void Write(LogRecord line, LogEvent log)
    {
        var template = (log.Message as LogMessage)?.Format ?? log.LogClass.Name;
        var isLimited = _limitsAllLines || IsFromAkkaNetworking(log) || log.LogClass == typeof(ClusterTransport);
        var admitted = isLimited ? _quota.Admit(line, template) : line;
        if (admitted is not null)
            _log.Log(line.Level, default, admitted, null, (state, _) => state.Message);
    }

    private static bool IsPowerOfTen(int number) => number.ToString(CultureInfo.InvariantCulture).TrimEnd('0') == "1";

    private static LogLevel ReadLevel(LogEvent log) => log switch
    {
        Debug => LogLevel.Debug,
        Info => LogLevel.Information,
        Warning => LogLevel.Warning,
        _ => LogLevel.Error,
    };

    // Some of Akka.Remote's log sources have a name of their own instead of a class.
    private static bool IsFromAkkaRemote(LogEvent line) =>
        line.LogSource.StartsWith("remoting", StringComparison.Ordinal)
            || line.LogClass.FullName!.StartsWith("Akka.Remote.", StringComparison.Ordinal);

    private static bool IsFromAkkaNetworking(LogEvent line) => IsFromAkkaRemote(line)
        || line.LogSource.Contains("/system/endpointManager", StringComparison.Ordinal)
        || line.LogSource.StartsWith("Cluster", StringComparison.Ordinal)
        || line.LogClass.FullName!.StartsWith("Akka.Cluster.", StringComparison.Ordinal);

    private int CountRepetition(string text)
    {
        if (_repetitions.Count >= MaxTrackedLines)
            _repetitions.Clear();
        var kind = ConnectionDetailsRegex().Replace(text, "");
        return _repetitions[kind] = _repetitions.GetValueOrDefault(kind) + 1;
    }

    // Matches a port or a connection id, such as the ":51234" in "10.0.0.5:51234", or "Id=3fa9". These are ignored in
    // counting, because a refused site reconnects from another port each time.
    [GeneratedRegex(@"(?<=[\d\]]):\d+|Id=[0-9a-f]+")]
    private static partial Regex ConnectionDetailsRegex();
}
