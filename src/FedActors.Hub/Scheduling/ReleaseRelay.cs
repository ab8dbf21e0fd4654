using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Scheduling;

/// <summary>Asks the hospitals to encrypt an old result to a person's new key. The hub keeps nothing of it: each
/// hospital decides anew, by the keys that its officer has approved.</summary>
internal sealed class ReleaseRelay(ReactionBuilder effects)
{
    /// <summary>The timer's message: answer with what has come.</summary>
    public sealed record Due(Peer Asker);

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly List<Waiting> _waiting = [];

    public void Ask(SchedulerProtocol.WrappedKeysRequested wanted, ImmutableArray<HospitalId> signers, Peer asker)
    {
        var question = new ResultProtocol.ReleaseRequested(
            new RoundId(wanted.Job, 1, 1), wanted.Result, [], WithModel: false);
        foreach (var hospital in signers)
            effects.Tell(hospital, question);
        _waiting.Add(new Waiting(wanted, asker, [.. signers], []));
        effects.StartTimer(new Due(asker), MaxWait);
    }

    /// <summary>Takes a hospital's answer, or learns that it cannot be asked.</summary>
    public void Take(string job, HospitalId hospital, ImmutableArray<WrappedKey> boxes)
    {
        foreach (var waiting in _waiting.Where(item => item.Wanted.Job == job && item.Awaited.Remove(hospital))
            .ToArray())
        {
            waiting.Boxes.AddRange(boxes.Where(wrappedKey => wrappedKey.Reader == waiting.Wanted.Reader).Take(1));
            if (waiting.Awaited.Count == 0)
                Answer(waiting.Asker);
        }
    }

    public void Answer(Peer asker)
    {
        if (_waiting.Find(item => item.Asker == asker) is not { } waiting)
            return;
        _waiting.Remove(waiting);
        effects.CancelTimer(new Due(asker));
        effects.Send(asker, new SchedulerProtocol.WrappedKeys([.. waiting.Boxes]));
    }

    private sealed record Waiting(
        SchedulerProtocol.WrappedKeysRequested Wanted, Peer Asker, HashSet<HospitalId> Awaited, List<WrappedKey> Boxes);
}
