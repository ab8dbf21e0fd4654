using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SignatureCollectionTests : IDisposable
{
    private static readonly ImmutableArray<HospitalId> Hospitals = MadeUpStudy.NameHospitals(2);
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;

    private readonly MadeUpStudy _study = new(Hospitals);
    private readonly ResultClaim _claim;

    public SignatureCollectionTests() =>
        _claim = new ResultClaim(_study.Permit.Study, _study.Permit.Job, Digest.Of([1]), Model: default);

    public void Dispose() => _study.Dispose();

    [Test]
    public void The_hub_waits_for_a_connected_hospital_until_it_answers_or_the_time_is_up()
    {
        var collection = Begin(isAfterRestart: false);
        Answer(collection, Hospitals[0], _claim);
        Assert.That(collection.IsOver(new View(), Start), Is.False);
        Assert.That(collection.IsOver(new View(), Start + SignatureCollection.LongestWait), Is.True);

        Answer(collection, Hospitals[1], _claim);

        Assert.That(collection.IsOver(new View(), Start), Is.True);
    }

    [Test]
    public void The_hub_waits_for_a_hospital_that_is_away_only_after_its_own_restart([Values] bool isAfterRestart)
    {
        var collection = Begin(isAfterRestart);

        Answer(collection, Hospitals[0], _claim);

        Assert.That(collection.IsOver(new View(IsAway: true), Start), Is.EqualTo(!isAfterRestart));
        Assert.That(collection.IsOver(new View(IsAway: true, HasGivenUp: true), Start), Is.True);
    }

    [Test]
    public void The_hub_does_not_give_up_all_signatures_when_its_own_line_is_down_for_a_moment() =>
        Assert.That(Begin(isAfterRestart: false).IsOver(new View(IsAway: true), Start), Is.False);

    [Test]
    public void A_wrong_signature_of_one_hospital_does_not_spoil_the_result()
    {
        var collection = Begin(isAfterRestart: false);
        Answer(collection, Hospitals[0], _claim with { Result = Digest.Of([9]) });
        Answer(collection, Hospitals[0], _claim);
        Answer(collection, Hospitals[1], _claim with { Model = Digest.Of([9]) });

        var evidence = collection.Close(_study.Roster, members: []);

        Assert.That(evidence.List(ResultVerdict.Computed), Is.EqualTo(Hospitals[..1]));
        Assert.That(evidence.List(ResultVerdict.Unsigned), Is.EqualTo(Hospitals[1..]));
        Assert.That(evidence.FindForgery(_study.Roster, formerKeys: _ => []), Is.Null);
    }

    private SignatureCollection Begin(bool isAfterRestart) => new(_claim, Hospitals, Start, isAfterRestart);

    private void Answer(SignatureCollection collection, HospitalId hospital, ResultClaim claim) =>
        collection.Receive(new SigningProtocol.ResultAnswered(
            new RoundId("job", 2, 1), claim.Result, _study.Sign(claim, hospital, ResultVerdict.Computed)));

    private sealed record View(bool IsAway = false, bool HasGivenUp = false) : IHospitalView
    {
        public ImmutableArray<HospitalId> Members => Hospitals;

        public string? ExplainAbsence(HospitalId hospital) => IsAway ? "away" : null;

        public bool IsGone(HospitalId hospital) => HasGivenUp;
    }
}
