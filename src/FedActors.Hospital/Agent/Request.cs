using FedActors.Core.Steps;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Agent;

/// <summary>An offer that the hospital's rules allow.</summary>
/// <param name="Round">The question, as the hospital has derived it.</param>
/// <param name="Sender">Gets the hospital's answer.</param>
/// <param name="Site">With the list of members that counts for this attempt.</param>
internal sealed record Request(RoundProtocol.RoundOffered Offer, RoundTask Round, Peer Sender, HospitalSite Site)
{
    /// <summary>Null if the hospital has no <see cref="HospitalSite.Studies"/>.</summary>
    public Permit? Permit { get; init; }

    /// <summary>Names the offered state for its round.</summary>
    public ModelClaim Claim => field ??=
        new ModelClaim(Offer.Job.Hash, Offer.Id.Round, State.Name(Offer.Findings, Offer.Model));

    public bool HasNoise => Round.Step.Noise is not null;

    public JobTrainer.Train ToTask(CancellationToken stop) => new(Offer, Round, stop) { Permit = Permit };
}
