using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Sealed;

/// <summary>What the hospitals have told one researcher about one job. Each letter is one hospital's word. Not
/// thread-safe.</summary>
/// <param name="job">As <see cref="SignedJob.Hash"/>.</param>
public sealed class LetterBox(Digest job)
{
    private readonly SortedDictionary<int, RoundRecord> _rounds = [];
    private readonly SortedDictionary<string, Fault> _refusals = new(StringComparer.Ordinal);

    /// <summary>In their order. Some may be missing.</summary>
    public IEnumerable<RoundRecord> Rounds => _rounds.Values;

    /// <summary>The newest round that a letter has described; 0 if none has.</summary>
    public int Newest { get; private set; }

    /// <summary>Opens letters. One that was changed, or is for another key, is left out.</summary>
    /// <param name="letters">Oldest first.</param>
    public void Open(IEnumerable<Letter> letters, HybridKey reader, Roster roster)
    {
        foreach (var letter in letters)
        {
            if (Read(letter, reader, roster) is not { } news)
                continue;
            Add(news.Rounds);
            if (news.Refusal is { } refusal)
                _refusals[$"{letter.Hospital}"] = refusal with { What = PeerText.Safe(refusal.What) };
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

    /// <summary>Null if no letter describes this attempt.</summary>
    public RoundRecord? Find(int round, int attempt) =>
        _rounds.GetValueOrDefault(round) is { } record && record.Id.Attempt == attempt ? record : null;

    /// <summary>A text of the hub, with the reasons that only researchers may read.</summary>
    public string Reveal(string text)
    {
        var reasons = string.Join(' ', _refusals.Values.Select(refusal => refusal.What).Distinct());
        return reasons.Length == 0 ? text : text.Replace(RoundWords.SealedReason, reasons, StringComparison.Ordinal);
    }

    /// <summary>The hub's fault of a job, with the reason and the number of a refusal that the hub cannot read.
    /// </summary>
    public Fault Reveal(Fault fault)
    {
        var what = Reveal(fault.What);
        return what == fault.What ? fault : fault with { Number = _refusals.Values.First().Number, What = what };
    }

    private JobNews? Read(Letter letter, HybridKey reader, Roster roster)
    {
        using var key = letter.Boxes.Select(box => box.Open(reader)).FirstOrDefault(one => one is not null);
        if (key is null || roster.KeyOf(letter.Hospital) is not { } signer)
            return null;
        return letter.Read(key, job, signer.Verifies) is { } text ? JobNews.Parse(text) : null;
    }
}
