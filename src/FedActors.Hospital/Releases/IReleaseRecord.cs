using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Releases;

/// <summary>
/// A durable record of everything that has left a hospital. Thread-safe. Any call may block on the disk.
/// </summary>
public interface IReleaseRecord
{
    /// <summary>Checks that an entry could be added now.</summary>
    /// <exception cref="FaultException">The record cannot be opened, or its end is damaged.</exception>
    void RequireWritable();

    /// <summary>Adds an entry, and returns when it is on the disk.</summary>
    /// <returns>The entry's link. It depends on all entries so far, and reveals nothing about them.</returns>
    /// <exception cref="FaultException">The entry was not written. What it describes must not happen.</exception>
    Digest Append(ReleaseEntry entry);

    /// <summary>What the record says about the newest round of a job.</summary>
    /// <param name="job">As <see cref="JobTerms.FullName"/>.</param>
    /// <exception cref="FaultException">The record cannot be read.</exception>
    LastRelease FindLast(string job);
}
