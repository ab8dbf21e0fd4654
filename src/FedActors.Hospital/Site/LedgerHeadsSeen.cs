using System.Collections.Immutable;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Site;

/// <summary>The only event of a hospital's journal, and its snapshot: other hospitals have signed newer heads of their
/// privacy ledgers. Approvals, charges and releases have files of their own, because people read them.</summary>
internal sealed record LedgerHeadsSeen(ImmutableArray<SignedLedgerHead> Heads);
