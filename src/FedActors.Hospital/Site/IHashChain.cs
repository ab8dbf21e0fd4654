using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Site;

/// <summary>A log in which each entry is linked to the previous one by its hash. Thread-safe.</summary>
public interface IHashChain
{
    /// <summary>The link of each entry, oldest first. All these entries are on the disk, so no crash loses one.
    /// </summary>
    /// <exception cref="FaultException">The record cannot be read.</exception>
    ImmutableList<Digest> ReadLinks();
}
