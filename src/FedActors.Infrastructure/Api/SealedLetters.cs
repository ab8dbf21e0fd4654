using System.Collections.Immutable;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>The hospitals' encrypted progress reports for a job, which only its researchers can decrypt.</summary>
/// <param name="Committed">The number of committed rounds.</param>
/// <param name="HasResult">Whether the hospitals have released a result.</param>
/// <param name="Letters">Oldest first.</param>
public sealed record SealedLetters(
    SignedJob Job, int Committed, bool HasResult, ImmutableArray<EncryptedProgress> Letters)
    : HubReply;
