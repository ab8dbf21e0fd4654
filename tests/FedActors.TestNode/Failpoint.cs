using System.Diagnostics;
using FedActors.Actors.Storage;

namespace FedActors.TestNode;

/// <summary>
/// Injects a fault at a journal event: <c>FEDACTORS_FAILPOINT=before|after:EVENT=kill|stop|fail</c>. Commas separate
/// several failpoints. They fire in order, once each. With <c>before</c>, the event is not yet written. With
/// <c>after</c>, it is durable but not yet acknowledged. <c>kill</c> sends SIGKILL. <c>stop</c> suspends the process
/// until it gets SIGCONT. <c>fail</c> makes the journal report a failed write.
/// </summary>
public sealed record Failpoint(string When, string Event, string Action)
{
    /// <summary>The only event that is written to a hospital's privacy ledger instead of a journal.</summary>
    public const string Charge = "PrivacyCharged";

    private static readonly Lock Gate = new();
    private static readonly Queue<Failpoint> Ahead = new();

    /// <summary>The valid values of EVENT.</summary>
    public static IReadOnlyList<string> Events { get; } =
        [.. JournalSerializer.Manifests.Keys.Select(FailpointJournal.NameOf), Charge];

    /// <summary>Reads this process's failpoints from the environment.</summary>
    /// <exception cref="FormatException">A failpoint is invalid and would never fire.</exception>
    public static void Arm()
    {
        foreach (var one in Parse(Environment.GetEnvironmentVariable("FEDACTORS_FAILPOINT")))
            Ahead.Enqueue(one);
    }

    /// <exception cref="FormatException">A failpoint is invalid.</exception>
    public static IReadOnlyList<Failpoint> Parse(string? text) =>
    [
        .. (text ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries).Select(one => one.Split(':', '=') switch
        {
            [("before" or "after") and var when, var name, ("kill" or "stop" or "fail") and var action]
                when Events.Contains(name) => new Failpoint(when, name, action),
            _ => throw new FormatException($"'{one}' is no failpoint: write before|after:EVENT=kill|stop|fail, "
                + $"where EVENT is one of {string.Join(", ", Events)}."),
        }),
    ];

    /// <summary>Fires the next failpoint if it matches this moment and one of these events.</summary>
    /// <param name="events">The names of the events in one write.</param>
    /// <exception cref="IOException">A <c>fail</c> failpoint fired.</exception>
    public static void Reach(string when, IEnumerable<string> events)
    {
        lock (Gate)
        {
            if (Ahead.TryPeek(out var next) && next.When == when && events.Contains(next.Event))
                Ahead.Dequeue().Strike();
        }
    }

    /// <summary>Whether the next failpoint suspends the process before a write of these events.</summary>
    public static bool StopsBefore(IEnumerable<string> events)
    {
        lock (Gate)
            return Ahead.TryPeek(out var next) && events.Any(name => next == new Failpoint("before", name, "stop"));
    }

    private void Strike()
    {
        switch (Action)
        {
            case "kill":
                Process.GetCurrentProcess().Kill();
                break;
            case "stop":
                using (var stop = Process.Start("kill", ["-STOP", $"{Environment.ProcessId}"]))
                    stop.WaitForExit();
                break;
            default:
                Console.Error.WriteLine($"Failed {When}:{Event}.");
                throw new IOException("The write failed, as the test asked.");
        }
    }
}
