using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Jobs;

/// <summary>Saves and loads the states of one job in the blob store, one blob at a time. Each method calls
/// <c>then</c> when the store has answered for the last blob.</summary>
/// <param name="journal">Owns the job's blobs.</param>
internal sealed class StateStore(string journal, ReactionBuilder effects)
{
    private AwaitedBlob? _awaited;

    /// <summary>Saves the parts that have changed. The committed state stays until the next one replaces it.</summary>
    public void Save(State state, State committed, Action then)
    {
        var findings = state.Findings;
        var weights = state.Weights;
        var oldFindings = BlobProtocol.OwnedBlobs.Findings(journal) with { Needed = [committed.Findings.Hash] };
        Save(findings.Hash, findings.Bytes, oldFindings, () =>
            Save(weights.Hash, weights.ToBytes(), ListModels(committed), then));
    }

    /// <summary>Saves the result, and deletes all earlier models and sums.</summary>
    /// <param name="then">Gets the name of the result's blob.</param>
    public void SaveResult(string job, State last, JobResult result, Action<Digest> then)
    {
        effects.Send(Peer.Blobs, new BlobProtocol.Prune([ListModels(last), BlobProtocol.OwnedBlobs.Sums(job)]));
        var bytes = result.ToBytes();
        var name = Digest.Of(bytes);
        Save(name, [.. bytes], new BlobProtocol.OwnedBlobs($"result-{journal}", []), () => then(name));
    }

    /// <summary>Loads the state after a round.</summary>
    public void Load(RoundRecord round, Action<State> then) => Load(round.Findings, bytes =>
    {
        var findings = Findings.Parse(bytes);
        LoadModel(round.Model, model => LoadModel(findings.KeptModel, kept =>
            then(new State(findings, model) { Kept = kept, Sums = round.Id.Round })));
    });

    /// <summary>Takes an answer of the store.</summary>
    public void Receive(Digest name, ImmutableArray<byte> bytes)
    {
        if (_awaited is not { } awaited || awaited.Name != name)
            return;
        _awaited = null;
        awaited.Then(ImmutableCollectionsMarshal.AsArray(bytes)!);
    }

    private BlobProtocol.OwnedBlobs ListModels(State state) => new(journal, [state.Weights.Hash, state.Kept.Hash]);

    private void Save(Digest name, ImmutableArray<byte> bytes, BlobProtocol.OwnedBlobs kept, Action then)
    {
        if (name == default || kept.Needed.Contains(name))
        {
            then();
            return;
        }
        _awaited = new AwaitedBlob(name, _ => then());
        effects.Send(Peer.Blobs, new BlobProtocol.Put(name, bytes) { Models = kept });
    }

    private void LoadModel(Digest name, Action<GlobalModel> then) =>
        Load(name, bytes => then(GlobalModel.Unread(bytes, name)));

    private void Load(Digest name, Action<byte[]> then)
    {
        if (name == default)
        {
            then([]);
            return;
        }
        _awaited = new AwaitedBlob(name, then);
        effects.Send(Peer.Blobs, new BlobProtocol.Get(name));
    }

    private sealed record AwaitedBlob(Digest Name, Action<byte[]> Then);
}
