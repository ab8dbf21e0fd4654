using System.Collections.Immutable;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>A privacy ledger whose writes can fail.</summary>
internal sealed class SimulatedLedger(FaultSimulator world, string scope) : IStoredLedger
{
    private readonly Dictionary<long, Digest> _hashes = [];

    public PrivacyLedger Ledger { get; private set; } =
        PrivacyLedger.From(PrivacyLedger.Open(scope, new CompositionRule(null, 0), default, DateTimeOffset.UnixEpoch));

    public PrivacyRefusal? Refusal => null;

    /// <summary>The number of stored charges.</summary>
    public int Charges { get; private set; }

    public LedgerDecision Charge(ChargeRequest request, PrivacyBudget limit, DateTimeOffset now) =>
        Store(Ledger.Charge(request, limit, now));

    public LedgerDecision Return(long grant, DateTimeOffset now) => Store(Ledger.Return(grant, now));

    public LedgerDecision Witness(SignedLedgerHead held, SigningPublicKey own, DateTimeOffset now)
    {
        _hashes[Ledger.Head.Sequence] = Ledger.Head.Hash;
        Digest? hash = _hashes.TryGetValue(held.Head.Sequence, out var known) ? known : null;
        return Store(Ledger.Witness(held.Head, hash, now));
    }

    public void Dispose() { }

    private LedgerDecision Store(LedgerDecision decision)
    {
        if (decision is not LedgerDecision.Allowed { Records.IsEmpty: false } accepted)
            return decision;
        if (world.Strikes(world.Faults.WriteFailure))
        {
            world.Time.Note($"FAULT: a write of the ledger of {scope} fails");
            return new LedgerDecision.Denied(new PrivacyRefusal.LedgerUnavailable("The disk is full."));
        }
        _hashes[Ledger.Head.Sequence] = Ledger.Head.Hash;
        foreach (var record in accepted.Records)
        {
            _hashes[record.Sequence] = record.Hash;
            Ledger = Ledger.Apply(record);
            Charges += record.Event is LedgerEvent.Charged ? 1 : 0;
        }
        return decision;
    }
}

/// <summary>A hospital's files of its jobs. Writes can fail.</summary>
internal sealed class SimulatedStore(FaultSimulator world) : IJobStore
{
    private MemoryJobStore _disk = new();

    public int Writes { get; private set; }

    public ImmutableArray<string> ListJobs() => _disk.ListJobs();

    public IReadOnlyList<byte[]>? Read(string job, JobFileKind file) => _disk.Read(job, file);

    public void Write(string job, JobFileKind file, ImmutableArray<ReadOnlyMemory<byte>> parts)
    {
        if (world.Strikes(world.Faults.WriteFailure))
            throw new FaultException(new Fault(HospitalFaults.JobFilesUnusable, "The disk is full.", "", ""));
        if (file == JobFileKind.Keys)
            world.Invariants.HubView.NoteKeys(parts[0].Span);
        Writes++;
        _disk.Write(job, file, parts);
    }

    public void Delete(string job, JobFileKind file) => _disk.Delete(job, file);

    public MemoryJobStore Copy()
    {
        var copy = new MemoryJobStore();
        foreach (var job in _disk.ListJobs())
        {
            foreach (var file in Enum.GetValues<JobFileKind>())
            {
                if (_disk.Read(job, file) is { } parts)
                    copy.Write(job, file, [.. parts.Select(part => (ReadOnlyMemory<byte>)part)]);
            }
        }
        return copy;
    }

    public void PutBack(MemoryJobStore copy) => _disk = copy;
}
