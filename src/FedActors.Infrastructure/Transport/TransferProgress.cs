using System.Globalization;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Reports the progress of a large file transfer at the start, every five seconds and at the end. Small files are not
/// reported. Not thread-safe.
/// </summary>
/// <param name="activity">The start of each line, such as "Downloading the model".</param>
/// <param name="say">Receives each line.</param>
public sealed class TransferProgress(string activity, Action<string> say, TimeProvider clock)
{
    private const long Megabyte = 1_000_000;
    private const long MinBytes = 10 * Megabyte;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private long? _saidAt;

    /// <param name="done">The bytes that have been transferred.</param>
    /// <param name="total">The bytes of the whole file.</param>
    public void Report(long done, long total)
    {
        var isDue = _saidAt is not { } last || done == total || clock.GetElapsedTime(last) >= Interval;
        if (total < MinBytes || !isDue)
            return;
        _saidAt = clock.GetTimestamp();
        say(string.Create(CultureInfo.InvariantCulture, $"{activity}: {done / Megabyte} of {total / Megabyte} MB"));
    }
}
