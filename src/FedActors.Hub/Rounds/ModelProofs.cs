using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Rounds;

/// <summary>Collects signatures for the hospitals that do not know the model of one attempt. One question to the other
/// hospitals serves all of them. See <see cref="ModelChain"/>.</summary>
internal sealed class ModelProofs(RoundId id, Roster roster, ReactionBuilder effects)
{
    private readonly Dictionary<ModelClaim, ModelProof> _proofs = [];

    /// <param name="needed">How many signatures convince a hospital.</param>
    public void Prove(ModelClaim claim, HospitalId asker, int needed)
    {
        if (!_proofs.TryGetValue(claim, out var proof))
        {
            var others = roster.Hospitals.Remove(asker);
            foreach (var hospital in others)
                effects.Tell(hospital, new RoundProtocol.SignatureWanted(id, claim));
            proof = new ModelProof(claim, needed, [.. others]);
        }
        Update(proof with { Waiting = proof.Waiting.Add(asker) });
    }

    public void Receive(RoundProtocol.ModelSigned signed)
    {
        if (_proofs.TryGetValue(signed.Claim, out var proof))
            Update(proof.Receive(signed, roster));
    }

    /// <summary>This hospital will not answer.</summary>
    public void GiveUp(ModelClaim claim, HospitalId hospital) =>
        Update(_proofs[claim] with { Asked = _proofs[claim].Asked.Remove(hospital) });

    private void Update(ModelProof proof)
    {
        if (proof.IsOver)
        {
            foreach (var hospital in proof.Waiting.Order())
                effects.Tell(hospital, new RoundProtocol.ModelProven(id, proof.Claim, proof.Signatures));
            proof = proof with { Waiting = [] };
        }
        _proofs[proof.Claim] = proof;
    }
}
