using System.Collections.Immutable;
using FedActors.Node.Configuration;

namespace FedActors.Node.Backups;

/// <summary>What a restore has done.</summary>
/// <param name="LedgerRecord">The last record of the ledger that is now in place; null without a ledger.</param>
/// <param name="Notes">What was kept or moved aside, in whole sentences.</param>
public sealed record RestoreReport(
    BackupManifest Backup, NodeOptions Node, long? LedgerRecord, ImmutableArray<string> Notes);
