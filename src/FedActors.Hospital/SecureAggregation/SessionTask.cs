using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Site;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>One request to a <see cref="JobSession"/>. The job's <see cref="SessionWorker"/> runs such tasks one
/// after the other, so that the <see cref="HospitalMachine"/> can answer meanwhile. No task sees a patient.</summary>
/// <param name="Request">A message of the hub, or a <see cref="SessionRequest"/>.</param>
internal sealed record SessionTask(JobSession Session, object Request, SessionContext Context)
{
    /// <summary>Worker → machine. The machine writes the events and carries out the effects, unless the job has lost
    /// its approval meanwhile.</summary>
    public sealed record Outcome(SessionTask Task, Reaction Reaction);

    /// <summary>Does the work on the caller's thread. It may wait for the disk.</summary>
    public Outcome Run()
    {
        Session.Handle(Request, Context);
        return new Outcome(this, Context.Effects.Build());
    }
}

/// <summary>What a hospital's machine asks of a session, beside the hub's messages.</summary>
internal abstract record SessionRequest
{
    /// <summary>Send this vector. The release record has its entry.</summary>
    /// <param name="Update">The session owns it. Null for the vector that the session has kept.</param>
    public sealed record Mask(RoundOffer Offer, RoundTask Round, byte[]? Update) : SessionRequest;

    /// <summary>Send the answer to this offer again.</summary>
    public sealed record Repeat(RoundOffer Offer) : SessionRequest;

    /// <summary>Leave the attempt, and tell the hub.</summary>
    /// <param name="IsSealed">Whether only the job's researchers may read the refusal.</param>
    public sealed record Decline(RoundId Id, RoundRefusal Refusal, bool IsSealed) : SessionRequest;

    /// <summary>Write what no round waits for: the state, and the heads of the other hospitals' ledgers.</summary>
    public sealed record Store : SessionRequest;

    /// <summary>Wipe all secrets. This is the session's last request.</summary>
    public sealed record CloseSession : SessionRequest;
}

/// <summary>What a session tells its hospital's machine.</summary>
public abstract record SessionNotification
{
    /// <summary>The protocol allows an answer to this offer.</summary>
    /// <param name="HasVector">Whether the session has kept the vector from an earlier attempt.</param>
    /// <param name="Sender">Has made the offer.</param>
    public sealed record StepDerived(RoundProtocol.Offered Offered, RoundTask Round, bool HasVector, Peer Sender)
        : SessionNotification;

    /// <summary>No offer of an earlier key generation can be answered any more.</summary>
    public sealed record NewGeneration : SessionNotification;

    /// <summary>The session has answered, and wants a <see cref="SessionRequest.Store"/>.</summary>
    public sealed record StorageDue : SessionNotification;
}
