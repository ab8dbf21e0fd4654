using System.Collections.Immutable;
using CsCheck;
using FedActors.Node.Roles;

namespace FedActors.Node.Tests;

public sealed class DowningPolicyTests
{
    private static readonly TimeSpan StableAfter = TimeSpan.FromSeconds(7);
    private static readonly ObservedMember Seed = new(MayLead: true, IsUp: true, TimeSpan.Zero);
    private static readonly ObservedMember Hospital = Seed with { MayLead = false };

    [Test]
    public void The_majority_removes_a_dead_seed_node_but_not_before_its_time()
    {
        Assert.That(Decide(self: 0, Seed, Silent(Seed, 6), Seed), Is.Empty);
        Assert.That(Decide(self: 0, Seed, Silent(Seed, 7), Seed), Is.EqualTo([1]));
    }

    [Test]
    public void A_node_that_is_cut_off_removes_only_itself_even_if_it_notices_the_others_one_by_one()
    {
        Assert.That(Decide(self: 0, Seed, Silent(Seed, 8), Silent(Seed, 2), Silent(Hospital, 8)), Is.Empty);
        Assert.That(Decide(self: 0, Seed, Silent(Seed, 13), Silent(Seed, 7), Silent(Hospital, 13)), Is.EqualTo([0]));
    }

    [Test]
    public void In_a_tie_the_leader_stays()
    {
        Assert.That(Decide(self: 0, Seed, Silent(Seed, 7)), Is.EqualTo([1]));
        Assert.That(Decide(self: 1, Silent(Seed, 10), Seed), Is.EqualTo([1]));
    }

    [Test]
    public void If_only_the_link_between_two_seed_nodes_is_broken_the_older_one_decides_first()
    {
        Assert.That(Decide(self: 0, Seed, Silent(Seed, 7), Seed), Is.EqualTo([1]));
        Assert.That(Decide(self: 1, Silent(Seed, 9), Seed, Seed), Is.Empty);
        Assert.That(Decide(self: 1, Silent(Seed, 10), Seed, Seed), Is.EqualTo([0]));
    }

    [Test]
    public void A_node_that_is_still_joining_has_no_vote() => Assert.That(
        Decide(self: 0, Seed, Silent(Seed, 7) with { IsUp = false }, Silent(Seed, 7) with { IsUp = false }),
        Is.EqualTo([1, 2]));

    [Test]
    public void Any_seed_node_removes_a_hospital_that_it_cannot_reach() =>
        Assert.That(Decide(self: 2, Seed, Seed, Seed, Silent(Hospital, 7)), Is.EqualTo([3]));

    [Test]
    public void A_hospital_stops_when_it_has_lost_most_of_the_hub() =>
        Assert.That(Decide(self: 3, Silent(Seed, 10), Silent(Seed, 10), Seed, Hospital), Is.EqualTo([3]));

    [Test]
    public void No_fault_in_the_links_of_hospitals_removes_a_seed_node() => Gen.Select(
            Gen.Select(Gen.Bool, Gen.Bool, Gen.Int[0, 20]).Array[1, 9], Gen.Int[0, 8])
        .Sample((drawn, chosen) =>
        {
            var self = chosen % drawn.Length;
            var members = drawn.Select((member, index) =>
            {
                var (mayLead, isUp, seconds) = member;
                var isHealthyLink = index == self || (mayLead && drawn[self].Item1);
                return new ObservedMember(mayLead, isUp, TimeSpan.FromSeconds(isHealthyLink ? 0 : seconds));
            }).ToArray();

            return Decide(self, members).All(index => !members[index].MayLead);
        });

    private static ObservedMember Silent(ObservedMember member, int seconds) =>
        member with { SilentFor = TimeSpan.FromSeconds(seconds) };

    private static ImmutableArray<int> Decide(int self, params ObservedMember[] members) =>
        DowningPolicy.Decide([.. members], self, StableAfter);
}
