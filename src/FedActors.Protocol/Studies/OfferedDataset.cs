using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A hospital's dataset and its data dictionary. Reports print the dictionary's labels, and no hospital checks the
/// labels in a job, so the hospital signs the dictionary to stop the hub from swapping them.
/// </summary>
public sealed record OfferedDataset(string Name, ImmutableArray<DeclaredColumn> Columns)
{
    /// <summary>Default until the hospital has signed.</summary>
    public Signature Signature { get; init; }

    /// <summary>Null unless the data officer has released one. It has a signature of its own.</summary>
    public DatasetProfile? Profile { get; init; }

    public OfferedDataset SignedBy(SigningKey key) =>
        this with { Signature = key.Sign(ComputeHash()), Profile = Profile?.SignedBy(key) };

    /// <summary>Whether this member has signed the name and every key of every column.</summary>
    public bool IsSignedBy(HospitalId hospital, Roster roster) =>
        roster.KeyOf(hospital)?.Verify(ComputeHash(), Signature) == true;

    private Digest ComputeHash()
    {
        using var writer = new CanonicalWriter("FA/dataset/v1").Text(Name).Int32(Columns.Length);
        foreach (var column in Columns)
            column.WriteTo(writer);
        return writer.Hash();
    }
}
