using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Tests.Gateway;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class HospitalFilesTests
{
    private static readonly HospitalId Berlin = new("berlin"), Paris = new("paris");
    private static readonly GlobalModel[] Models = [.. Enumerable.Range(1, 3).Select(i => GlobalModel.Of([i]))];

    private readonly HospitalFiles _files = new();
    private readonly ModelCaches _cache = new();

    [Test]
    public void A_hospital_may_have_the_last_two_models_it_was_offered_and_no_other()
    {
        _files.Open(_cache);
        foreach (var model in Models)
        {
            _cache.Open("small").Add(model);
            Assert.That(Has(Berlin, model), Is.False, "before it is offered");
            _files.Offer("small", Berlin, model.Hash);
            _files.Offer("small", Berlin, model.Hash);
            Assert.That(Has(Berlin, model), Is.True);
        }

        Assert.That(Models.Select(model => Has(Berlin, model)), Is.EqualTo((bool[])[false, true, true]));
        Assert.That(Models.Select(model => Has(Paris, model)), Is.All.False);
    }

    [Test]
    public void A_hospital_may_have_the_kept_model_that_its_offered_findings_name()
    {
        var state = new State(Findings.None, Models[0]).KeepWeights() with { Weights = Models[1] };
        _files.Open(_cache);
        _cache.Open("small").Add(state);

        _files.Offer("small", Berlin, state.Weights.Hash, state.Findings.Hash);
        _files.Offer("small", Paris, state.Weights.Hash);

        Assert.That((Has(Berlin, Models[0]), Has(Paris, Models[0])), Is.EqualTo((true, false)));
    }

    [Test]
    public void Bytes_of_a_sum_that_a_hospital_downloads_again_are_no_progress()
    {
        var sum = new RoundProtocol.SumPublished(new RoundId("small", 1, 1), [1, 2, 3, 4]);
        var name = _files.Publish(Berlin, sum).Fetched!.Value;
        _files.Publish(Paris, sum);

        _files.NoteSent(Berlin, name, 3);
        _files.NoteSent(Berlin, name, 2);
        _files.NoteSent(Paris, name, 1);
        _files.NoteSent(Paris, Models[0].Hash, 8);

        Assert.That(_files.CountSumBytesSent("small"), Is.EqualTo(4));
    }

    [Test]
    public void A_node_that_does_not_lead_hands_out_nothing()
    {
        _cache.Open("small").Add(Models[0]);
        _files.Offer("small", Berlin, Models[0].Hash);
        Assert.That(Has(Berlin, Models[0]), Is.False);
        _files.Open(_cache);
        Assert.That(Has(Berlin, Models[0]), Is.True);

        _files.Close();

        Assert.That(Has(Berlin, Models[0]), Is.False);
    }

    [Test]
    public void The_newest_open_sum_is_stored_once_and_served_only_to_notified_hospitals()
    {
        _files.Open(_cache);
        var (first, next) = (Sum(1), Sum(2));

        var told = _files.Publish(Berlin, first);

        Assert.That(told, Is.EqualTo(first with { Residues = [], Fetched = Digest.Of(first.Residues.AsSpan()) }));
        Assert.That(Get(Paris, first), Is.Null);
        _files.Publish(Paris, first);
        Assert.That(Get(Paris, first), Is.Not.Null.And.EqualTo(Get(Berlin, first)));

        _files.Publish(Berlin, next);
        Assert.That(new[] { Get(Berlin, first), Get(Paris, next) }, Is.All.Null);
        Assert.That(Get(Berlin, next)?.Length, Is.EqualTo(4));
        _files.Close();
        Assert.That(Get(Berlin, next), Is.Null);

        static RoundProtocol.SumPublished Sum(int round) => new(new RoundId("small", round, 1), [0, 0, 0, (byte)round]);

        ImmutableArray<byte>? Get(HospitalId hospital, RoundProtocol.SumPublished sum) =>
            _files.Find(hospital, Digest.Of(sum.Residues.AsSpan()));
    }

    [Test]
    public void The_files_of_one_job_replace_none_of_another_job()
    {
        _files.Open(_cache);
        _cache.Open("slow").Add(Models[0]);
        _files.Offer("slow", Berlin, Models[0].Hash);
        var sum = _files.Publish(Berlin, new(new RoundId("slow", 1, 1), [1])).Fetched!.Value;

        foreach (var model in Models[1..])
        {
            _cache.Open("quick").Add(model);
            _files.Offer("quick", Berlin, model.Hash);
        }
        _files.Publish(Berlin, new(new RoundId("quick", 1, 1), [2]));
        _files.CloseJob("quick");

        Assert.That(Models.Select(model => Has(Berlin, model)), Is.EqualTo((bool[])[true, false, false]));
        Assert.That(_files.Find(Berlin, sum), Is.Not.Null);
    }

    private bool Has(HospitalId hospital, GlobalModel model) => _files.Find(hospital, model.Hash) is not null;
}
