using System.Collections.Immutable;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;

namespace FedActors.Node.Backups;

/// <summary>What a backup is.</summary>
/// <param name="Version">Of the program that took it.</param>
/// <param name="Settings">The files that the node file names, with their paths as it writes them.</param>
public sealed record BackupManifest(
    IdentityOwner Owner, DateTimeOffset TakenAt, string Version, StorageProvider Storage,
    ImmutableArray<string> Settings);
