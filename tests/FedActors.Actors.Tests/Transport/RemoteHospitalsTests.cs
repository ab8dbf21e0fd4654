using System.Collections.Immutable;
using FedActors.Actors.Transport;
using FedActors.Core.Hub;
using FedActors.Core.Identity;
using FedActors.Simulation;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Actors.Tests.Transport;

public sealed class RemoteHospitalsTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly ImmutableArray<HospitalId> Members = [new("berlin"), new("madrid"), new("paris")];
    private static readonly HospitalId Berlin = Members[0];

    private readonly FakeTimeProvider _clock = new();

    [Test]
    public void A_disconnected_hospital_is_away_at_once_and_gone_after_the_timeout()
    {
        var hospitals = new RemoteHospitals(() => Members, Patience, _clock);
        hospitals.Hear(Berlin);
        Assert.That(hospitals.AbsenceOf(Berlin), Is.Null);

        hospitals.Lose(Berlin);
        Assert.That((hospitals.AbsenceOf(Berlin), hospitals.IsGone(Berlin)), Is.EqualTo(("away", false)));

        _clock.Advance(Patience + TimeSpan.FromSeconds(1));
        Assert.That(hospitals.IsGone(Berlin), Is.True);
        hospitals.Hear(Berlin);
        Assert.That((hospitals.AbsenceOf(Berlin), hospitals.IsGone(Berlin)), Is.EqualTo(((string?)null, false)));
    }

    [Test]
    public void A_hospital_that_is_revoked_is_gone_at_once()
    {
        var members = Members;
        var hospitals = new RemoteHospitals(() => members, Patience, _clock);
        hospitals.Hear(Berlin);

        members = Members.Remove(Berlin);

        Assert.That((hospitals.AbsenceOf(Berlin), hospitals.IsGone(Berlin)), Is.EqualTo(("no member any more", true)));
    }

    [Test]
    public void A_hospital_with_a_new_key_is_gone_until_it_connects_with_this_key()
    {
        var hospitals = new RemoteHospitals(() => Members, Patience, _clock);
        hospitals.Hear(Berlin);

        hospitals.Forget(Berlin);

        Assert.That((hospitals.IsGone(Berlin), hospitals.LastHeard(Berlin)), Is.EqualTo((true, (DateTimeOffset?)null)));
        hospitals.Hear(Berlin);
        Assert.That(hospitals.IsGone(Berlin), Is.False);
    }

    [TestCase(7, "Replace the kit of berlin")]
    [TestCase(9, "Replace the kit of the hub")]
    public void The_site_with_the_older_kit_is_named_unless_both_kits_have_the_same_members(
        int version, string fix)
    {
        var hub = ThrowawayConsortium.Of(Members).Hub;
        var roster = new Roster(hub.Roster.Coordinator, Members.Select(one =>
            KeyValuePair.Create(one, hub.Roster.KeyOf(one)!)))
        { Version = 8 };
        var hospitals = new RemoteHospitals(() => Members, Patience, _clock)
        {
            Identity = new HubIdentity(hub.Key, roster),
        };
        Assert.That(hospitals.OtherKitOf(Berlin), Is.Null, "the hospital has not named its kit yet");

        hospitals.HearKit(Berlin, roster.Hash, version);
        Assert.That(hospitals.OtherKitOf(Berlin), Is.Null);

        hospitals.HearKit(Berlin, Digest.Of("others"u8), version);
        Assert.That(hospitals.OtherKitOf(Berlin), Does.StartWith("FA-7040").And.Contain(fix));
    }
}
