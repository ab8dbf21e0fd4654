using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// Keeps one job's large payloads in the blob store, and serves hospitals that are catching up with missed sums or with
/// an earlier result from another hospital. It cannot read either.
/// </summary>
/// <param name="journal">Owns the job's blobs.</param>
internal sealed class JobArchive(string journal, ReactionBuilder effects)
{
    // The small sums in one message.
    private const int BatchBytes = 1 << 20;
    private const int BytesPerHospital = 256;

    private readonly Dictionary<HospitalId, Fetch> _fetches = [];
    private readonly SortedDictionary<HospitalId, RoundId> _importers = [];
    private Queue<HospitalId> _holders = [];
    private (Digest Name, Action Then)? _writing;
    private Payload? _newest;                                                   // all hospitals ask for it

    /// <summary>Calls <paramref name="then"/> once the words of a round's sum are durable.</summary>
    public void KeepSum(Payload words, FederationState state, Action then)
    {
        if (_newest is Payload.Accumulated previous)
            previous.Sum.Replace();
        _newest = words;
        Keep(words, () => BlobProtocol.OwnedBlobs.Sums(journal) with { Needed = state.ListKeptSums() }, then);
    }

    /// <summary>Calls <paramref name="then"/> once the result is durable, with the form for the journal.</summary>
    public void KeepResult(ReleasedResult result, FederationState state, Action<ReleasedResult> then)
    {
        var content = result.Result.Content.IsLarge ? result.Result.Content.WithHash() : result.Result.Content;
        var earlier = state.Result?.Result;
        var contentOwner = new BlobProtocol.OwnedBlobs($"result-{journal}", ListBlobs(earlier?.Result.Content));
        var modelOwner = BlobProtocol.OwnedBlobs.Models(journal) with { Needed = ListBlobs(earlier?.Model) };
        var journaled = result with
        {
            Result = result.Result with { Content = BlobProtocol.Strip(content) },
            Model = BlobProtocol.Strip(result.Model),
        };
        _newest = null;
        Keep(content, () => contentOwner, () => Keep(result.Model, () => modelOwner, () => then(journaled)));
    }

    /// <summary>Deletes the large sums of a job that has its last result.</summary>
    public void DeleteSums(string job) => effects.Send(
        Peer.Blobs, new BlobProtocol.Prune(
            [BlobProtocol.OwnedBlobs.Sums(journal), BlobProtocol.OwnedBlobs.RunningSums(job)]));

    /// <summary>Frees the memory, and forgets all questions.</summary>
    public void Clear()
    {
        _newest = null;
        _writing = null;
        _fetches.Clear();
        _importers.Clear();
    }

    public void Serve(RoundProtocol.SumsRequested wanted, FederationState state)
    {
        if (wanted.Round < 1 || wanted.Round > state.Rounds.Count)
            return;
        var answer = new RoundProtocol.Sums(wanted.Id, wanted.Round, []);
        var first = state.Rounds[wanted.Round - 1].Sum;
        if (first.Vector.Words is not { IsLarge: true, FileHash: { } name })
            effects.Tell(wanted.Hospital, answer with { Rounds = ListSmall(state, wanted.Round) });
        else if (wanted.Round < state.KeptFrom)
            effects.Tell(wanted.Hospital, answer);
        else
            Load(wanted.Hospital, name, words => answer with { Rounds = words.Length == 0 ? [] : [first.With(words)] });
    }

    /// <param name="generation">Only its members have the key of an earlier result.</param>
    public void Serve(
        RoundProtocol.StartRequested wanted, JobProtocol.StartJob job, GenerationName generation,
        IHospitalView hospitals)
    {
        var isAsking = _importers.Count > 0 && _importers.Values.All(id => id == wanted.Id);
        _importers[wanted.Hospital] = wanted.Id;
        if (isAsking)
            return;
        var holders = job.Holders.Intersect(generation.Members);
        _holders = new(holders.Where(hospital => hospitals.ExplainAbsence(hospital) is null));
        AskNextHolder(wanted.Id, generation);
    }

    public void Relay(RoundProtocol.ModelSent sent, GenerationName generation)
    {
        if (!_holders.TryPeek(out var asked) || asked != sent.Hospital)
            return;
        _holders.Dequeue();
        if (sent.Model.Length > 0 && sent.Model.IsInMemory)
            AnswerImporters(sent.Model);
        else
            AskNextHolder(sent.Id, generation);
    }

    /// <summary>Takes an answer of the blob store. Returns why a payload could not be kept; otherwise null.</summary>
    public string? Receive(object answer)
    {
        switch (answer)
        {
            case BlobProtocol.Stored stored when _writing is { } writing && writing.Name == stored.Name:
                _writing = null;
                writing.Then();
                break;
            case BlobProtocol.BlobFailed failed when _writing?.Name == failed.Name:
                return failed.Reason;
            // The hospital's attempt ends at its deadline.
            case BlobProtocol.BlobFailed failed:
                TakeFetches(failed.Name);
                break;
            case BlobProtocol.Found found:
                var loaded = new Payload.Plain(found.Bytes.Length, ByteString.Wrap(found.Bytes.AsMemory()), found.Name);
                _newest ??= loaded;
                Answer(found.Name, loaded);
                break;
            case BlobProtocol.Missing missing:
                effects.Error(
                    "{Number}: the blob {Name} is missing or damaged", FileFaults.BlobDamaged.Code(), missing.Name);
                Answer(missing.Name, Payload.Empty);
                break;
        }
        return null;
    }

    private static ImmutableArray<Digest> ListBlobs(Payload? payload) => payload?.FileHash is { } name ? [name] : [];

    private static ImmutableArray<SealedSum> ListSmall(FederationState state, int from)
    {
        var sums = ImmutableArray.CreateBuilder<SealedSum>();
        var bytes = 0L;
        for (var index = from - 1; index < state.Rounds.Count && bytes < BatchBytes; index++)
        {
            var sum = state.Rounds[index].Sum;
            if (sum.Vector.Words.IsLarge)
                break;
            sums.Add(sum);
            bytes += sum.Vector.Words.Length + BytesPerHospital * sum.Offer.Participants.Length;
        }
        return sums.ToImmutable();
    }

    private void Keep(Payload payload, Func<BlobProtocol.OwnedBlobs> owner, Action then)
    {
        if (!payload.IsLarge)
        {
            then();
            return;
        }

        var put = BlobProtocol.Put.Of(payload, owner());
        _writing = (put.Name, then);
        effects.Send(Peer.Blobs, put);
    }

    // A hospital has one question at a time, and many hospitals share one read.
    private void Load(HospitalId hospital, Digest name, Func<Payload, IRoundMessage> answer)
    {
        if (_newest?.FileHash == name)
        {
            effects.Tell(hospital, answer(_newest));
            return;
        }

        if (_fetches.TryGetValue(hospital, out var open) && open.Name != name)
            return;
        if (_fetches.Values.All(fetch => fetch.Name != name))
            effects.Send(Peer.Blobs, new BlobProtocol.Get(name));
        _fetches[hospital] = new Fetch(name, answer);
    }

    private void Answer(Digest name, Payload payload)
    {
        foreach (var (hospital, fetch) in TakeFetches(name))
            effects.Tell(hospital, fetch.Answer(payload));
    }

    private List<KeyValuePair<HospitalId, Fetch>> TakeFetches(Digest name)
    {
        var waiting = _fetches.Where(pair => pair.Value.Name == name).OrderBy(pair => pair.Key).ToList();
        foreach (var (hospital, _) in waiting)
            _fetches.Remove(hospital);
        return waiting;
    }

    private void AskNextHolder(RoundId id, GenerationName generation)
    {
        if (_holders.TryPeek(out var holder))
            effects.Tell(holder, new RoundProtocol.ModelRequested(id, generation.Id));
        else
            AnswerImporters(Payload.Empty);
    }

    private void AnswerImporters(Payload model)
    {
        foreach (var (hospital, id) in _importers)
            effects.Tell(hospital, new RoundProtocol.StartSent(id, model));
        _importers.Clear();
        _holders.Clear();
    }

    private sealed record Fetch(Digest Name, Func<Payload, IRoundMessage> Answer);
}
