using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;

namespace FedActors.Client.Verification;

/// <summary>The versions of a study that a machine has seen.</summary>
/// <param name="Newest">The number of the last one.</param>
/// <param name="Versions">Their hashes, oldest first.</param>
public sealed record KnownStudyVersions(int Newest, ImmutableArray<Digest> Versions);
