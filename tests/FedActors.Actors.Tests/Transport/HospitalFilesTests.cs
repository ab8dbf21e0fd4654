using System.Collections.Immutable;
using FedActors.Actors.Site;
using FedActors.Actors.Transport;
using FedActors.Core.Aggregation;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Tests.Transport;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class HospitalFilesTests
{
    private static readonly HospitalId Berlin = new("berlin"), Paris = new("paris");
    private static readonly GlobalModel[] Models = [.. Enumerable.Range(1, 3).Select(i => GlobalModel.Of([i]))];

    private readonly HospitalFiles _files = new();
    private readonly ModelCache _cache = new();

    [Test]
    public void A_hospital_may_have_the_last_two_models_it_was_offered_and_no_other()
    {
        _files.Open(_cache);
        foreach (var model in Models)
        {
            _cache.Add(model);
            Assert.That(Has(Berlin, model), Is.False, "before it is offered");
            _files.Offer(Berlin, model.Hash);
            _files.Offer(Berlin, model.Hash);
            Assert.That(Has(Berlin, model), Is.True);
        }

        Assert.That(Models.Select(model => Has(Berlin, model)), Is.EqualTo((bool[])[false, true, true]));
        Assert.That(Models.Select(model => Has(Paris, model)), Is.All.False);
    }

    [Test]
    public void A_node_that_does_not_lead_hands_out_nothing()
    {
        _cache.Add(Models[0]);
        _files.Offer(Berlin, Models[0].Hash);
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

    private bool Has(HospitalId hospital, GlobalModel model) => _files.Find(hospital, model.Hash) is not null;
}
