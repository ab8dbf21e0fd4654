using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Site;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// One request to an <see cref="AggregationParty"/>. The job's <see cref="AggregationWorker"/> runs these tasks
/// sequentially, leaving the <see cref="HospitalMachine"/> free to respond in the meantime. Tasks never see patient
/// data.
/// </summary>
/// <param name="Request">A message of the hub, or a <see cref="AggregationRequest"/>.</param>
internal sealed record AggregationTask(AggregationParty Party, object Request, AggregationContext Context)
{
    /// <summary>Worker → machine. The machine writes the events and carries out the effects, unless the job has lost
    /// its approval meanwhile.</summary>
    public sealed record Outcome(AggregationTask Task, Reaction Reaction);

    /// <summary>Does the work on the caller's thread. It may wait for the disk.</summary>
    public Outcome Run()
    {
        Party.Handle(Request, Context);
        return new Outcome(this, Context.Effects.Build());
    }
}

/// <summary>
/// A request from a hospital's state machine to an aggregation party, other than a message from the hub.
/// </summary>
internal abstract record AggregationRequest
{
    /// <summary>Send this vector. The release record has its entry.</summary>
    /// <param name="Update">The party owns it. Null for the vector that the party has kept.</param>
    public sealed record Mask(RoundOffer Offer, RoundTask Round, byte[]? Update) : AggregationRequest;

    /// <summary>Send the answer to this offer again.</summary>
    public sealed record Repeat(RoundOffer Offer) : AggregationRequest;

    /// <summary>Leave the attempt, and tell the hub.</summary>
    /// <param name="IsSealed">Whether only the job's researchers may read the refusal.</param>
    public sealed record Decline(RoundId Id, RoundRefusal Refusal, bool IsSealed) : AggregationRequest;

    /// <summary>Write what no round waits for: the state, and the heads of the other hospitals' ledgers.</summary>
    public sealed record Store : AggregationRequest;

    /// <summary>Wipe all secrets. This is the party's last request.</summary>
    public sealed record CloseParty : AggregationRequest;
}

/// <summary>A notification from an aggregation party to its hospital's state machine.</summary>
public abstract record AggregationNotification
{
    /// <summary>The protocol allows an answer to this offer.</summary>
    /// <param name="HasVector">Whether the party has kept the vector from an earlier attempt.</param>
    /// <param name="Sender">Has made the offer.</param>
    public sealed record StepDerived(RoundProtocol.Offered Offered, RoundTask Round, bool HasVector, Peer Sender)
        : AggregationNotification;

    /// <summary>No offer of an earlier key generation can be answered any more.</summary>
    public sealed record NewGeneration : AggregationNotification;

    /// <summary>The party has answered, and wants a <see cref="AggregationRequest.Store"/>.</summary>
    public sealed record StorageDue : AggregationNotification;
}
