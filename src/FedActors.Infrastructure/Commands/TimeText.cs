namespace FedActors.Infrastructure.Commands;

/// <summary>Formats time spans for display.</summary>
public static class TimeText
{
    public static string Ago(DateTimeOffset? at, DateTimeOffset now) =>
        now - at is { } past ? $"{WriteWhole(past.TotalSeconds)} ago" : "not since the hub started";

    internal static string WriteDuration(double seconds) =>
        seconds < 10 ? Invariant($"{Math.Max(0, seconds):0.0} s") : WriteWhole(seconds);

    private static string WriteWhole(double seconds) => seconds switch
    {
        < 120 => $"{(long)Math.Max(0, seconds)} s",
        < 7200 => $"{(long)seconds / 60} min",
        _ => $"{(long)seconds / 3600} h",
    };
}
