using Microsoft.Extensions.Logging;

namespace FedActors.Infrastructure.Logs;

/// <summary>
/// Stops a peer from flooding the log. Each kind of entry has its own token bucket, which lets a burst through and then
/// one entry per interval, so a flood of one kind cannot hide another. Not thread-safe.
/// </summary>
internal sealed class LogQuota
{
    /// <summary>The most characters of a line.</summary>
    public const int MaxLineLength = 8000;

    private const int CodeLength = 7;

    private static readonly Rate ForStatusChanges = new(Burst: 1000, TimeSpan.FromSeconds(10));
    private static readonly Rate ForProblems = new(Burst: 50, TimeSpan.FromMinutes(1));

    private readonly Dictionary<(LogLevel Level, string Template, string Code), Bucket> _buckets = [];

    /// <summary>The line as the log shall have it; null if it is left out.</summary>
    /// <param name="template">Names the place in the code that wrote the line. It holds no text of a peer.</param>
    public LogRecord? Admit(LogRecord line, string template)
    {
        var rate = line.Level <= LogLevel.Information ? ForStatusChanges : ForProblems;
        var kind = (line.Level, template, ReadCode(line.Message));
        if (!_buckets.TryGetValue(kind, out var bucket))
            bucket = _buckets[kind] = new Bucket { Tokens = rate.Burst, FilledAt = line.Time };
        bucket.Fill(rate, line.Time);
        if (bucket.Tokens < 1)
        {
            bucket.LeftOut++;
            return null;
        }

        bucket.Tokens--;
        var message = line.Message;
        if (message.Length > MaxLineLength)
        {
            message = message[..MaxLineLength];
            line = line with { Values = [] };
        }
        if (bucket.LeftOut > 0)
            message += $" ({bucket.LeftOut} earlier lines of this kind were suppressed)";
        else if (bucket.Tokens < 1)
            message += " (further lines of this kind may be suppressed)";
        bucket.LeftOut = 0;
        return line with { Message = message };
    }

    // Many faults share one template, and begin with their number.
    private static string ReadCode(string message) =>
        message.StartsWith("FA-", StringComparison.Ordinal) && message.Length > CodeLength ? message[..CodeLength] : "";

    private sealed record Rate(int Burst, TimeSpan Interval);

    private sealed class Bucket
    {
        public double Tokens { get; set; }

        public DateTime FilledAt { get; set; }

        public long LeftOut { get; set; }

        public void Fill(Rate rate, DateTime now)
        {
            // The lines of two threads can arrive out of order, and somebody can set the clock back.
            var intervals = (now - FilledAt).Duration() / rate.Interval;
            if (intervals < 1)
                return;
            Tokens = Math.Min(rate.Burst, Tokens + intervals);
            FilledAt = now;
        }
    }
}
