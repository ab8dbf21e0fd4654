using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Client.Verification;

/// <summary>What the hospitals have told one researcher about one job. Each progress report is one hospital's word. Not
/// thread-safe.</summary>
/// <param name="job">As <see cref="SignedJob.Hash"/>.</param>
public sealed class ProgressInbox(Digest job)
{
    private readonly SortedDictionary<int, RoundRecord> _rounds = [];
    private readonly SortedDictionary<string, Fault> _refusals = new(StringComparer.Ordinal);

    /// <summary>In their order. Some may be missing.</summary>
    public IEnumerable<RoundRecord> Rounds => _rounds.Values;

    /// <summary>The newest round that a progress report has described; 0 if none has.</summary>
    public int Newest { get; private set; }

    /// <summary>Opens progress reports. One that was changed, or is for another key, is left out.</summary>
    /// <param name="letters">Oldest first.</param>
    public void Open(IEnumerable<EncryptedProgress> letters, HybridKey reader, Roster roster)
    {
        foreach (var progress in letters)
        {
            if (Read(progress, reader, roster) is not { } news)
                continue;
            Add(news.Rounds);
            if (news.Refusal is { } refusal)
                _refusals[$"{progress.Hospital}"] = refusal with { What = UntrustedText.Sanitize(refusal.What) };
        }
    }

    /// <summary>Adds the rounds that a result describes.</summary>
    public void Add(IEnumerable<RoundRecord> rounds)
    {
        foreach (var round in rounds)
        {
            _rounds[round.Id.Round] = round;
            Newest = Math.Max(Newest, round.Id.Round);
        }
    }

    /// <summary>Null if no progress report describes this attempt.</summary>
    public RoundRecord? Find(int round, int attempt) =>
        _rounds.GetValueOrDefault(round) is { } record && record.Id.Attempt == attempt ? record : null;

    /// <summary>Whether only a progress report says why this hospital has dropped out.</summary>
    public static bool IsSealed(DroppedHospital drop) => drop.Code == SumFaults.ReasonSealed.Code();

    /// <summary>The hub's dropout, with the reason that only researchers may read.</summary>
    public DroppedHospital Reveal(DroppedHospital drop)
    {
        if (!IsSealed(drop) || !_refusals.TryGetValue(drop.Hospital, out var refusal))
            return drop;
        return drop with { Code = refusal.Code, Detail = refusal.What };
    }

    /// <summary>The hub's failed attempt, with the reasons that only researchers may read.</summary>
    public FailedAttempt Reveal(FailedAttempt attempt)
    {
        if (!attempt.Dropped.Any(IsSealed))
            return attempt;
        return attempt with { Reason = AddReasons(attempt.Reason), Dropped = [.. attempt.Dropped.Select(Reveal)] };
    }

    /// <summary>The hub's fault of a job, with the reason and the number of a refusal that the hub cannot read.
    /// </summary>
    public Fault Reveal(Fault fault)
    {
        if (fault.Number != SumFaults.ReasonSealed || _refusals.Count == 0)
            return fault;
        return fault with { Number = _refusals.Values.First().Number, What = AddReasons(fault.What) };
    }

    private string AddReasons(string lead) =>
        string.Join(' ', _refusals.Values.Select(refusal => refusal.What).Distinct().Prepend(lead));

    private JobProgressReport? Read(EncryptedProgress progress, HybridKey reader, Roster roster)
    {
        using var key = progress.Boxes.Select(wrappedKey => wrappedKey.Unwrap(reader))
            .FirstOrDefault(secretKey => secretKey is not null);
        if (key is null || roster.KeyOf(progress.Hospital) is not { } signer)
            return null;
        return progress.Read(key, job, signer.Verify) is { } text ? JobProgressReport.Parse(text) : null;
    }
}
