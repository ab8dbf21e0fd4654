using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Asks the hospitals to re-encrypt an old result for a user's new key. The hub stores nothing about this, and each
/// hospital decides afresh, based on the keys that its officer has approved.
/// </summary>
internal sealed class ReleaseRelay(ReactionBuilder effects)
{
    /// <summary>The timer's message: answer with what has come.</summary>
    public sealed record Due(Peer ReplyTo);

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly List<Waiting> _waiting = [];

    public void Ask(SchedulerProtocol.WrappedKeysRequested wanted, ImmutableArray<HospitalId> signers, Peer replyTo)
    {
        var question = new ResultProtocol.ReleaseRequested(
            new RoundId(wanted.Job, 1, 1), wanted.Result, [], WithModel: false);
        foreach (var hospital in signers)
            effects.Tell(hospital, question);
        _waiting.Add(new Waiting(wanted, replyTo, [.. signers], []));
        effects.StartTimer(new Due(replyTo), MaxWait);
    }

    /// <summary>Takes a hospital's answer, or learns that it cannot be asked.</summary>
    public void Take(string job, HospitalId hospital, ImmutableArray<WrappedKey> wrappedKeys)
    {
        foreach (var waiting in _waiting.Where(item => item.Wanted.Job == job && item.Awaited.Remove(hospital))
            .ToArray())
        {
            waiting.WrappedKeys.AddRange(
                wrappedKeys.Where(wrappedKey => wrappedKey.Reader == waiting.Wanted.Reader).Take(1));
            if (waiting.Awaited.Count == 0)
                Answer(waiting.ReplyTo);
        }
    }

    public void Answer(Peer replyTo)
    {
        if (_waiting.Find(item => item.ReplyTo == replyTo) is not { } waiting)
            return;
        _waiting.Remove(waiting);
        effects.CancelTimer(new Due(replyTo));
        effects.Send(replyTo, new SchedulerProtocol.WrappedKeys([.. waiting.WrappedKeys]));
    }

    private sealed record Waiting(
        SchedulerProtocol.WrappedKeysRequested Wanted, Peer ReplyTo, HashSet<HospitalId> Awaited,
        List<WrappedKey> WrappedKeys);
}
