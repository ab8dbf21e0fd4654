using System.Collections.Immutable;
using CsCheck;
using FedActors.Hub.Coordinators;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Coordinators;

public sealed class InvitationTests
{
    private static readonly ImmutableArray<HospitalId> Members =
        [new("a"), new("b"), new("c"), new("d"), new("e"), new("f")];

    private static readonly ParticipationRules Plan = new();

    [Test]
    public void All_hospitals_are_asked_because_those_that_are_away_may_come_back()
    {
        var ready = Ready(Ask(Plan, away: "b"));

        Assert.That(ready.Participants, Is.EqualTo(Members));
    }

    [Test]
    public void Under_the_strict_rule_a_round_needs_every_hospital_of_the_study()
    {
        var ready = Ready(Invitation.InviteStudy(Members, _ => null));
        var blocked = Blocked(Invitation.InviteStudy(Members, hospital => hospital == Members[5] ? "offline" : null));

        Assert.That(ready.Participants, Is.EqualTo(Members));
        Assert.That(blocked.Number, Is.EqualTo(JobFaults.SameHospitalsOnly));
        Assert.That(blocked.Reason, Does.Contain("Absent: f (offline)"));
    }

    [Test]
    public void A_job_that_waits_for_hospitals_says_how_many_it_needs_and_who_is_not_there()
    {
        var blocked = Blocked(Ask(Plan, "bcd"));

        Assert.That(blocked.Number, Is.EqualTo(JobFaults.TooFewHospitals));
        Assert.That(blocked.Reason, Does.Contain("3 of 6 are available").And.Contain("b, c, d (offline)"));
    }

    [Test]
    public void A_required_hospital_that_is_away_is_waited_for()
    {
        var plan = Plan with { Require = [Members[1]] };

        Assert.That(Blocked(Ask(plan, "b")).Reason, Does.Contain("including b"));
        Assert.That(Ask(plan, "c"), Is.InstanceOf<Invitation.Complete>());
    }

    [Test]
    public void Without_absences_a_round_depends_only_on_seed_and_round_and_includes_required_hospitals()
    {
        var plan = Plan with { Fraction = 0.5, Require = [new HospitalId("e")] };

        var drawn = Enumerable.Range(1, 50).Select(round => Ready(Ask(plan, "", round)).Participants).ToArray();

        Assert.That(drawn.Select(participants => participants.Length), Is.All.EqualTo(3));
        Assert.That(drawn.All(participants => participants.Contains(new HospitalId("e"))), Is.True);
        Assert.That(drawn.All(participants => participants.SequenceEqual(participants.Order())), Is.True);
        Assert.That(drawn.Select(participants => string.Concat(participants)).Distinct().Count(), Is.GreaterThan(3));
        Assert.That(Ready(Ask(plan, "", 9)).Participants, Is.EqualTo(drawn[8]));
    }

    [Test]
    public void A_hospital_that_is_away_gives_its_place_in_a_drawn_round_to_one_that_is_there()
    {
        var plan = Plan with { Fraction = 0.5 };

        foreach (var round in Enumerable.Range(1, 20))
            Assert.That(string.Concat(Ready(Ask(plan, "ad", round)).Participants),
                Does.Not.Contain("a").And.Not.Contain("d"));
    }

    private static Invitation Ask(ParticipationRules rules, string away, int round = 1) => Invitation.Invite(
        new Quorum(rules, Noise: null), new HospitalSampler(Seed: 7, round), Members,
        hospital => away.Contains($"{hospital}", StringComparison.Ordinal) ? "offline" : null);

    private static Invitation.Complete Ready(Invitation invitation) => (Invitation.Complete)invitation;

    private static Invitation.Blocked Blocked(Invitation invitation) => (Invitation.Blocked)invitation;
}
