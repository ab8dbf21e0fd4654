using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Tests.Api;

/// <summary>Copies of an office sign files in ignorance of each other. Keys are plain words here.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class MembersHistoryTests
{
    private readonly OfficeState _copy;
    private int _steps;

    public MembersHistoryTests()
    {
        var empty = new MembersList("demo", 0, default, default, [new("hub", 443)], default, [], [], [], [], []);
        var state = Enrol(new OfficeState(empty, []), "rita", "rita-1");
        _copy = state.Record(Sign(state));
    }

    [Test]
    public void No_key_returns_at_a_member_that_has_seen_its_end_and_one_catch_up_ends_all_forks()
    {
        for (var seed = 0; seed < 200; seed++)
            PlayForks(seed);
    }

    [Test]
    public void A_later_file_must_keep_each_revocation_and_must_revoke_each_key_that_it_drops()
    {
        var known = Sign(Enrol(_copy, "rita", "rita-2"));
        var next = Sign(_copy.Record(known));

        Assert.That(MembersHistory.Compare(known, next), Is.EqualTo(MembersFileRelation.Later));
        Assert.That(MembersHistory.Compare(known, next with { Revoked = [] }), Is.EqualTo(MembersFileRelation.Fork));
        Assert.That(MembersHistory.Compare(known, next with { Members = [] }), Is.EqualTo(MembersFileRelation.Fork));
    }

    [Test]
    public void A_former_key_counts_only_in_its_former_role([Values] Role role)
    {
        var list = _copy.List with { Members = [_copy.List.Members[0] with { Role = role }] };
        var returned = Enrol(new OfficeState(list, []).Revoke("rita", Tick()), "rita", "rita-2");

        var read = MembershipJson.Parse<MembersList>(MembershipJson.Write(returned.List));

        Assert.That(Enum.GetValues<Role>().Where(one => read.ListFormerKeys("rita", one).Any()), Is.EqualTo([role]));
    }

    [Test]
    public void A_revocation_of_version_3_keeps_the_id_of_its_file_and_counts_in_no_role()
    {
        var old = MembershipJson.Parse<Revocation>("""{"name":"rita","key":"rita-1","at":"2026-01-01T00:00:00Z"}"""u8);
        var list = _copy.Revoke("rita", old.At).List;

        var carried = list with { Revoked = [old] };

        Assert.That(carried.ComputeId(), Is.EqualTo(list.ComputeId()));
        Assert.That(Enum.GetValues<Role>().SelectMany(role => carried.ListFormerKeys("rita", role)), Is.Empty);
    }

    [Test]
    public void A_catch_up_keeps_the_new_members_and_keys_of_both_branches()
    {
        var lost = Enrol(Enrol(_copy, "sam", "sam-1"), "rita", "rita-2");

        Assert.That(Merge(Enrol(_copy, "tom", "tom-1"), lost), Is.EqualTo("rita-2 sam-1 tom-1"));
    }

    [Test]
    public void A_revocation_in_one_branch_also_ends_the_persons_new_key_in_the_other()
    {
        var replaced = Enrol(_copy, "rita", "rita-2");
        var revoked = _copy.Revoke("rita", Tick());

        Assert.That(Merge(replaced, revoked), Is.Empty);
        Assert.That(Merge(revoked, replaced), Is.Empty);
    }

    [Test]
    public void An_invitation_that_was_used_or_cancelled_admits_no_key_through_the_old_copy()
    {
        var invited = Invite(_copy, "sam");
        var used = Admit(invited, "sam", "sam-1");
        var again = Admit(invited, "sam", "thief");

        Assert.That(Merge(again, used), Is.EqualTo("rita-1 sam-1"));
        Assert.That(Merge(again, used.Revoke("sam", Tick())), Is.EqualTo("rita-1"));
        Assert.That(Merge(again, invited.Revoke("sam", Tick())), Is.EqualTo("rita-1"));
    }

    [Test]
    public void A_revoked_key_does_not_return_under_another_name()
    {
        var lost = Enrol(_copy, "sam", "sam-1").Revoke("sam", Tick());

        Assert.That(Merge(Enrol(_copy, "tom", "sam-1"), lost), Is.EqualTo("rita-1"));
    }

    [Test]
    public void The_hub_keeps_the_address_that_the_office_chose_last()
    {
        var moved = _copy with { List = _copy.List with { Hubs = [new("new-hub", 443)], HubsSince = Tick() } };

        Assert.That(_copy.CatchUp(Sign(moved), Tick()).List.Hubs[0].Host, Is.EqualTo("new-hub"));
        Assert.That(moved.CatchUp(Sign(_copy), Tick()).List.Hubs[0].Host, Is.EqualTo("new-hub"));
    }

    private static MembersList Sign(OfficeState office) => office.List with { Version = office.List.Version + 1 };

    private static IEnumerable<string> ListKeys(MembersList list) => list.Members.Select(member => member.Key);

    private void PlayForks(int seed)
    {
        var random = new Random(seed);
        List<OfficeState> copies = [_copy];
        List<MembersList> files = [Sign(_copy)];
        var office = _copy.Record(files[0]);
        var members = Enumerable.Range(0, 4).Select(_ => new Follower(files[0])).ToList();
        for (var step = 0; step < 30; step++)
        {
            office = Change(office, copies, files, random);
            files.Add(Sign(office) with { Issued = Tick() });
            office = office.Record(files[^1]);
            copies.Add(office);
            foreach (var member in members)
                member.Offer(files[random.Next(Math.Max(0, files.Count - 6), files.Count)], seed);
        }

        var last = Sign(members.Aggregate(office, (state, member) => state.CatchUp(member.File, Tick())));

        Assert.That(members.Select(member => member.Offer(last, seed)), Is.All.EqualTo(MembersFileRelation.Later),
            $"seed {seed}");
        Assert.That(ListKeys(last), Is.Unique, $"seed {seed}");
        Assert.That(last.Members.Select(member => member.Name), Is.Unique, $"seed {seed}");
    }

    private OfficeState Change(OfficeState office, List<OfficeState> copies, List<MembersList> files, Random random)
    {
        var name = $"member-{random.Next(4)}";
        var key = $"key-{random.Next(20)}";
        var isTaken = office.List.ListRevokedKeys().Contains(key) || ListKeys(office.List).Contains(key);
        var isInvited = office.Invitations.Any(invitation => invitation.Name == name);
        return random.Next(8) switch
        {
            0 => copies[random.Next(copies.Count)],
            1 => office.CatchUp(files[random.Next(files.Count)], Tick()),
            2 => office.Revoke(name, Tick()),
            _ when isInvited && !isTaken => Admit(office, name, key),
            _ => Invite(office, name),
        };
    }

    private DateTimeOffset Tick() => DateTimeOffset.UnixEpoch.AddDays(++_steps);

    private OfficeState Invite(OfficeState office, string name) =>
        office.Invite(new OpenInvitation(name, Role.Researcher, $"serial-{++_steps}", "", DateTimeOffset.MaxValue));

    private OfficeState Admit(OfficeState office, string name, string key)
    {
        var serial = office.Invitations.Single(invitation => invitation.Name == name).Serial;
        return office.Admit(new JoinRequest(name, key, serial, "", ""), Tick());
    }

    private OfficeState Enrol(OfficeState office, string name, string key) => Admit(Invite(office, name), name, key);

    private string Merge(OfficeState restored, OfficeState lost) =>
        string.Join(' ', ListKeys(restored.CatchUp(Sign(lost), Tick()).List));

    /// <summary>A member that accepts files, and remembers each key whose end it has seen.</summary>
    private sealed class Follower(MembersList first)
    {
        private readonly HashSet<string> _ended = [];

        public MembersList File { get; private set; } = first;

        public MembersFileRelation Offer(MembersList offered, int seed)
        {
            var kinship = MembersHistory.Compare(File, offered);
            if (kinship != MembersFileRelation.Later)
                return kinship;
            _ended.UnionWith(ListKeys(File).Except(ListKeys(offered)).Concat(offered.ListRevokedKeys()));
            Assert.That(ListKeys(offered).Intersect(_ended), Is.Empty, $"seed {seed}");
            File = offered;
            return kinship;
        }
    }
}
