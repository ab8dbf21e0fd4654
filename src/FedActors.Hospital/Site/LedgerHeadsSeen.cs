using System.Collections.Immutable;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Site;

/// <summary>
/// Records that other hospitals have signed newer privacy ledger heads. This is the only event in a hospital's journal,
/// and also serves as its snapshot. Approvals, charges and releases have their own files, because people need to read
/// them.
/// </summary>
internal sealed record LedgerHeadsSeen(ImmutableArray<SignedLedgerHead> Heads);
