using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.Messages;

/// <summary>
/// Signatures that the hub gathers for hospitals that do not know a round's model, because they were absent when the
/// others computed it. The hospitals check the signatures themselves.
/// </summary>
/// <param name="Claim">What is signed.</param>
/// <param name="Needed">n_c + 1: at least one signer is honest.</param>
/// <param name="Asked">Hospitals that have not answered yet.</param>
public sealed record ModelProof(ModelClaim Claim, int Needed, ImmutableHashSet<HospitalId> Asked)
{
    /// <summary>Hospitals that wait for the signatures.</summary>
    public ImmutableHashSet<HospitalId> Waiting { get; init; } = [];

    /// <summary>Valid signatures, one for each signer.</summary>
    public ImmutableArray<SurvivorSignature> Signatures { get; private init; } = [];

    /// <summary>Whether there are enough signatures, or all hospitals have answered.</summary>
    public bool IsOver => Signatures.Length >= Needed || Asked.IsEmpty;

    /// <summary>Takes an answer. A second answer of the same hospital changes nothing.</summary>
    public ModelProof Receive(RoundProtocol.ModelSigned answer, Roster roster)
    {
        if (answer.Claim != Claim || !Asked.Contains(answer.Hospital))
            return this;
        var signature = new SurvivorSignature(answer.Hospital, answer.Signature);
        return this with
        {
            Asked = Asked.Remove(answer.Hospital),
            Signatures = Claim.SignersAmong([signature], roster) == 1 ? Signatures.Add(signature) : Signatures,
        };
    }
}
