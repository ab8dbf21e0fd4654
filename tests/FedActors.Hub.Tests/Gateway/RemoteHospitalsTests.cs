using System.Collections.Immutable;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Identity;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Hub.Tests.Gateway;

public sealed class RemoteHospitalsTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly ImmutableArray<HospitalId> Members = [new("berlin"), new("madrid"), new("paris")];
    private static readonly HospitalId Berlin = Members[0];

    private readonly FakeTimeProvider _clock = new();

    [Test]
    public void A_disconnected_hospital_is_away_at_once_and_gone_after_the_timeout()
    {
        var hospitals = new RemoteHospitals(() => Members, Timeout, _clock);
        hospitals.Receive(Berlin);
        Assert.That(hospitals.ExplainAbsence(Berlin), Is.Null);

        hospitals.Lose(Berlin);
        Assert.That((hospitals.ExplainAbsence(Berlin), hospitals.IsGone(Berlin)), Is.EqualTo(("offline", false)));

        _clock.Advance(Timeout + TimeSpan.FromSeconds(1));
        Assert.That(hospitals.IsGone(Berlin), Is.True);
        hospitals.Receive(Berlin);
        Assert.That((hospitals.ExplainAbsence(Berlin), hospitals.IsGone(Berlin)), Is.EqualTo(((string?)null, false)));
    }

    [Test]
    public void A_hospital_that_is_revoked_is_gone_at_once()
    {
        var members = Members;
        var hospitals = new RemoteHospitals(() => members, Timeout, _clock);
        hospitals.Receive(Berlin);

        members = Members.Remove(Berlin);

        Assert.That((hospitals.ExplainAbsence(Berlin), hospitals.IsGone(Berlin)),
            Is.EqualTo(("no longer a member", true)));
    }

    [Test]
    public void A_hospital_with_a_new_key_is_gone_until_it_connects_with_this_key()
    {
        var hospitals = new RemoteHospitals(() => Members, Timeout, _clock);
        hospitals.Receive(Berlin);

        hospitals.Forget(Berlin);

        Assert.That((hospitals.IsGone(Berlin), hospitals.LastHeard(Berlin)), Is.EqualTo((true, (DateTimeOffset?)null)));
        hospitals.Receive(Berlin);
        Assert.That(hospitals.IsGone(Berlin), Is.False);
    }
}
