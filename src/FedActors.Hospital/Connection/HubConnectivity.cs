using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Connection;

/// <summary>
/// Determines whether a hospital is in contact with its hub, for <c>/readyz</c>, the console and the doctor command.
/// The doctor runs in a separate process, so the node records this state in two empty files.
/// </summary>
/// <param name="folder">The hospital's data folder.</param>
public sealed class HubConnectivity(string folder)
{
    /// <summary>The file whose time of change says when the hub last answered.</summary>
    public const string LastContactFileName = "hub-heard";

    /// <summary>A hub that is silent for longer counts as unreachable.</summary>
    public static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(1);

    private readonly string _heard = Path.Combine(folder, LastContactFileName);
    private readonly string _lost = Path.Combine(folder, "hub-lost");
    private volatile Fault? _problem;

    /// <summary>When the hub was last heard; null if it never was.</summary>
    public DateTimeOffset? LastContactAt => File.Exists(_heard) ? File.GetLastWriteTimeUtc(_heard) : null;

    /// <summary>Why the hospital is out of contact; null if it is in contact.</summary>
    public Fault? FindFault(DateTimeOffset now)
    {
        if (LastContactAt is not { } heard)
            return Explain("The node has not reached the hub yet.");
        if (now - heard > MaxSilence)
            return Explain($"The last contact with the hub was {TimeText.Ago(heard, now)}.");
        return _problem is not null || File.Exists(_lost) ? Explain("The node is not connected to the hub.") : null;
    }

    /// <summary>Notes that the hub has answered.</summary>
    public void RecordContact(DateTimeOffset at) => TryWrite(() =>
    {
        PrivateFile.EnsureFile(_heard);
        File.SetLastWriteTimeUtc(_heard, at.UtcDateTime);
    });

    /// <summary>Notes the <see cref="ConnectionMachine.Problem"/>.</summary>
    public void RecordProblem(Fault? problem)
    {
        _problem = problem;
        if (problem is not null)
            TryWrite(() => PrivateFile.EnsureFile(_lost));
        else if (File.Exists(_lost))
            TryWrite(() => File.Delete(_lost));
    }

    private static void TryWrite(Action write)
    {
        try
        {
            write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The old time of the last contact then says that something is wrong.
        }
    }

    private Fault Explain(string what) => _problem is { } cause
        ? cause with { What = $"{what} {cause.What}" }
        : new Fault(InfrastructureFaults.HubUnreachable, what, "", "The node will keep trying. Read its log.");
}
