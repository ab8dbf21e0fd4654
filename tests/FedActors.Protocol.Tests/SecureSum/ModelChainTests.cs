using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

public sealed class ModelChainTests
{
    private static readonly Digest Training = Consortium.Name("training");
    private static readonly ModelClaim Claim = new(Training, 4, Consortium.Name("model 4"));

    [Test]
    public void A_hospital_knows_one_model_for_each_round_of_a_plan()
    {
        var chain = ModelChain.Empty.Add(Known(1, "a", isComputed: false)).Add(Known(2, "b"));

        Assert.That(chain.ModelOf(Training, 1), Is.EqualTo(Consortium.Name("a")));
        Assert.That(chain.ModelOf(Training, 2), Is.EqualTo(Consortium.Name("b")));
        Assert.That(chain.ModelOf(Training, 3), Is.Null);
        Assert.That(chain.ModelOf(Consortium.Name("another plan"), 1), Is.Null);
    }

    [Test]
    public void A_round_that_is_repeated_leads_to_the_model_of_its_newest_sum()
    {
        var chain = ModelChain.Empty.Add(Known(1, "a")).Add(Known(2, "first sum")).Add(Known(2, "second sum"));

        Assert.That(chain.ModelOf(Training, 2), Is.EqualTo(Consortium.Name("second sum")));
        Assert.That(chain.ModelOf(Training, 1), Is.EqualTo(Consortium.Name("a")), "round 1 may be repeated once more");
    }

    [Test]
    public void A_hospital_signs_only_a_model_that_it_computed_itself()
    {
        var computed = ModelChain.Empty.Add(Known(4, "model 4"));

        Assert.That(computed.Supports(Claim), Is.True);
        Assert.That(computed.Supports(Claim with { Round = 3 }), Is.False);
        Assert.That(computed.Supports(Claim with { Model = Consortium.Name("another") }), Is.False);
        Assert.That(ModelChain.Empty.Add(Known(4, "model 4", isComputed: false)).Supports(Claim), Is.False);
    }

    [Test]
    public void A_hospital_signs_the_parameters_of_every_round_as_the_start_of_another_job()
    {
        var chain = Enumerable.Range(2, 9).Aggregate(ModelChain.Empty, (known, round) => known.Add(Known(round, $"{round}")));

        Assert.That(Enumerable.Range(2, 9).Select(round =>
            chain.Supports(ModelClaim.OfStart(Consortium.Name($"parameters of {round}")))), Is.All.True);
        Assert.That(chain.Supports(ModelClaim.OfStart(Consortium.Name("parameters of 1"))), Is.False);
    }

    [Test]
    public void Signatures_count_once_for_each_hospital_of_the_roster_and_only_for_the_very_statement()
    {
        using var consortium = new Consortium(4);
        using var stranger = SiteKey.Create(new TestRandom(9));
        var right = consortium.Ids.Select(id => Signature(consortium, id, Claim)).ToArray();

        Assert.That(Claim.SignersAmong([.. right], consortium.Roster), Is.EqualTo(4));
        Assert.That(Claim.SignersAmong([right[0], right[0]], consortium.Roster), Is.EqualTo(1));
        Assert.That(Claim.SignersAmong([right[0] with { Hospital = right[1].Hospital }], consortium.Roster), Is.Zero);
        Assert.That(Claim.SignersAmong([Signature(consortium, consortium.Ids[0], Claim with { Round = 5 })],
            consortium.Roster), Is.Zero);
        Assert.That(Claim.SignersAmong(
            [new SurvivorSignature(new HospitalId("stranger"), stranger.Sign(Claim.Statement()))], consortium.Roster),
            Is.Zero);
    }

    [Test]
    public void A_proof_is_over_with_enough_signatures_or_when_nobody_is_left_to_ask()
    {
        using var consortium = new Consortium(4);
        var id = new RoundId("job", 4, 1);
        var proof = new ModelProof(Claim, Needed: 2, [.. consortium.Ids]);
        Assert.That(proof.IsOver, Is.False);

        var enough = Answer(Answer(proof, 0), 1);
        Assert.That(enough.IsOver, Is.True);
        Assert.That(enough.Signatures, Has.Length.EqualTo(2));

        var nobody = consortium.Ids.Aggregate(proof, (known, hospital) => known.Receive(
            new RoundProtocol.ModelSigned(id, hospital, Claim, default), consortium.Roster));
        Assert.That(nobody.IsOver, Is.True);
        Assert.That(nobody.Signatures, Is.Empty);

        Assert.That(Answer(Answer(proof, 0), 0).IsOver, Is.False, "the same hospital twice");

        ModelProof Answer(ModelProof known, int index) => known.Receive(new RoundProtocol.ModelSigned(
            id, consortium.Ids[index], Claim, Signature(consortium, consortium.Ids[index], Claim).Signature),
            consortium.Roster);
    }

    private static SurvivorSignature Signature(Consortium consortium, HospitalId id, ModelClaim claim) =>
        new(id, consortium.Keys[id].Sign(claim.Statement()));

    private static MaskingEvent.ModelKnown Known(int round, string model, bool isComputed = true) => new(
        Training, round, Consortium.Name(model), Consortium.Name($"parameters of {model}"), isComputed);
}
