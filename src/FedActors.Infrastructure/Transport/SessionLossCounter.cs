using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Counts how often a hospital has lost its session in quick succession, which happens when two nodes with the same key
/// keep taking the session from each other.
/// </summary>
public sealed class SessionLossCounter
{
    // A restart or a new leader costs one session, and a bad connection a few.
    private const int Suspicious = 5;

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(15);

    private long _count;
    private DateTimeOffset _last;

    /// <summary>Whether the last loss was one of many.</summary>
    public bool AreFrequent => _count >= Suspicious;

    /// <summary>Counts one more loss.</summary>
    /// <returns>A fault for the log when the losses become frequent; otherwise null.</returns>
    public Fault? Add(HospitalId hospital, DateTimeOffset now)
    {
        _count = now - _last < Soon ? _count + 1 : 1;
        _last = now;
        return _count != Suspicious ? null : new Fault(InfrastructureFaults.KeyUsedTwice,
            $"{hospital} keeps losing its session, probably because two nodes are using its key.", "",
            $"Stop one of the nodes. If {hospital} runs only one node, its key may have been stolen: suspend the "
                + "hospital, and revoke the key.");
    }
}
