using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests.Membership;

/// <summary>What the office admits, and which members files a member accepts. The tests play a dishonest hub.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class OfficeTests : IDisposable
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);

    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UtcNow);
    private readonly ECDsa _thief = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly Office _office;

    public OfficeTests() => _office = new Office(_clock, "berlin", "paris");

    private CertificateAuthority Authority => _office.Federation;

    public void Dispose()
    {
        _thief.Dispose();
        _office.Dispose();
    }

    [Test]
    public void The_fingerprint_alone_is_enough_to_read_a_members_file()
    {
        var roster = MembersFile.Open(Authority.Issue(Lifetime), Authority.Fingerprint, MembersFile.DefaultName).Roster;

        Assert.That(roster.Federation, Is.EqualTo(Authority.Fingerprint));
        Assert.That(roster.Version, Is.EqualTo(Authority.State.List.Version));
        Assert.That(roster.Hospitals.Select(one => $"{one}"), Is.EqualTo((string[])["berlin", "paris"]));
        Assert.That(roster.FindPerson("researcher-1")!.Role, Is.EqualTo(Role.Researcher));
    }

    [TestCase("name")]
    [TestCase("key")]
    [TestCase("role")]
    [TestCase("version")]
    [TestCase("expiry")]
    [TestCase("address")]
    [TestCase("predecessor")]
    [TestCase("root")]
    [TestCase("new field")]
    public void A_members_file_that_the_hub_has_changed_is_refused(string part)
    {
        var text = Encoding.UTF8.GetString(Authority.Issue(Lifetime));
        var list = Authority.State.List;
        var changed = part switch
        {
            "name" => text.Replace("\"paris\"", "\"rome\""),
            "key" => text.Replace(list.Find("paris")!.Key, Certificates.FormatKey(SigningPublicKey.Of(_thief))),
            "role" => text.Replace("\"researcher\"", "\"operator\""),
            "version" => text.Replace($"\"version\": {list.Version}", "\"version\": 99"),
            "expiry" => text.Replace($"\"expires\": \"{list.Expires.Year}", "\"expires\": \"2999"),
            "predecessor" => text.Replace(list.Predecessors[0], list.Predecessors[1]),
            "root" => SwapRoot(text),
            "new field" => text.Replace("\"federation\":", "\"later\": 1, \"federation\":"),
            _ => text.Replace("127.0.0.1", "10.0.0.1"),
        };

        AssertRefusedAtBerlin(Encoding.UTF8.GetBytes(changed), InfrastructureFaults.MembersFileForged);
    }

    [Test]
    public void A_members_file_can_gain_fields_and_other_ends_of_lines()
    {
        var usual = MembersFile.Open(Authority.Issue(Lifetime), Authority.Fingerprint, "");
        var list = JsonNode.Parse(usual.Bytes)!["list"]!;
        list["motto"] = "Größer <denken> 🏥";
        list["members"]![0]!["country"] = new JsonArray("DE", 49);
        using var rootKey = PrivateFile.Read(_office.PathOf("office", CertificateAuthority.RootKeyName));
        var text = Encoding.UTF8.GetString(MembersFile.Sign(list.Deserialize<JsonElement>(), usual.Root, rootKey));

        var mailed = Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\r\n"));
        var changed = Encoding.UTF8.GetBytes(text.Replace("\"DE\"", "\"FR\""));

        Assert.That(MembersFile.Open(mailed, Authority.Fingerprint, "").Id, Is.EqualTo(usual.Id));
        AssertRefusedAtBerlin(changed, InfrastructureFaults.MembersFileForged);
    }

    [Test]
    public void A_members_file_of_another_root_or_with_another_signer_is_refused()
    {
        var list = Authority.State.List with { Version = 99 };
        using var ownRoot = Certificates.CreateRoot("demo office", _thief, _clock.GetUtcNow(), Lifetime);
        using var berlin = _office.Open("berlin");

        AssertRefusedAtBerlin(MembersFile.Sign(list, ownRoot, _thief), InfrastructureFaults.MembersFileForged);
        AssertRefusedAtBerlin(
            MembersFile.Sign(list, berlin.Members.Root, _thief), InfrastructureFaults.MembersFileForged);
    }

    [Test]
    public void A_replayed_members_file_does_not_bring_back_a_revoked_hospital()
    {
        var old = Authority.Issue(Lifetime);
        Authority.Revoke("paris");
        _office.Local.Publish("berlin");

        AssertRefusedAtBerlin(old, InfrastructureFaults.MembersFileOlder);
    }

    [Test]
    public void A_node_does_not_start_with_an_older_members_file_than_it_has_used()
    {
        var plan = NodeFile.Read(_office.NodeFile("hub", ""));
        using var hub = _office.Open("hub");
        var old = hub.Members.Bytes;
        hub.KeepCopyIn(Directory.CreateDirectory(plan.Data).FullName);
        hub.Accept(Authority.Issue(Lifetime), "office");

        File.WriteAllBytes(hub.Folder.MembersPath, old);

        Assert.That(FindFault(() => plan.OpenIdentity(_clock)), Is.EqualTo(InfrastructureFaults.MembersFileOlder));
    }

    [Test]
    public void A_node_does_not_start_with_a_fork_that_somebody_has_copied_into_its_folder()
    {
        var plan = NodeFile.Read(_office.NodeFile("hub", ""));
        var oldCopy = OpenCopy();
        using var hub = _office.Open("hub");
        hub.KeepCopyIn(Directory.CreateDirectory(plan.Data).FullName);
        Authority.Revoke("paris");
        hub.Accept(Authority.Issue(Lifetime), "office");

        oldCopy.Issue(Lifetime);
        File.WriteAllBytes(hub.Folder.MembersPath, oldCopy.Issue(Lifetime));

        Assert.That(FindFault(() => plan.OpenIdentity(_clock)), Is.EqualTo(InfrastructureFaults.MembersFileForks));
    }

    [Test]
    public void A_member_refuses_each_file_of_an_old_copy_whatever_its_version()
    {
        var oldCopy = OpenCopy();
        Authority.Revoke("paris");
        _office.Local.Publish("berlin");
        _office.Local.Publish("berlin");

        for (var file = 0; file < 3; file++)
            AssertRefusedAtBerlin(oldCopy.Issue(Lifetime), InfrastructureFaults.MembersFileForks);
    }

    [Test]
    public void A_file_that_admits_a_key_which_it_also_revokes_is_refused()
    {
        var paris = Authority.State.List.Find("paris")!;
        Authority.Revoke("paris");
        var list = Authority.State.List;
        list = list with { Version = 99, Members = list.Members.Add(paris with { Name = "lyon" }) };
        using var berlin = _office.Open("berlin");
        using var rootKey = PrivateFile.Read(_office.PathOf("office", CertificateAuthority.RootKeyName));

        AssertRefusedAtBerlin(
            MembersFile.Sign(list, berlin.Members.Root, rootKey), InfrastructureFaults.MembersFileForged);
    }

    [Test]
    public void After_a_catch_up_no_old_invitation_admits_anybody()
    {
        var request = Join(Invite("rome"));
        var oldCopy = OpenCopy();
        _office.Local.Publish("berlin");
        using var berlin = _office.Open("berlin");

        // No file has recorded this.
        Authority.Revoke("rome");
        oldCopy.CatchUp(berlin.Members);

        Assert.That(
            oldCopy.Admit([request]).Single().Refusal?.Number, Is.EqualTo(InfrastructureFaults.InvitationUnusable));
    }

    [Test]
    public void The_office_refuses_a_request_whose_key_the_hub_has_swapped()
    {
        var invitation = Invite("rome");
        var genuine = Join(invitation);
        var swapped = JoinRequest.Create(invitation, _thief);

        Assert.That(Admit(swapped with { InvitationSignature = genuine.InvitationSignature }), Is.EqualTo("FA-7025"));
        Assert.That(Admit(swapped with { InvitationSignature = "" }), Is.EqualTo("FA-7025"));
        Assert.That(Admit(genuine), Is.EqualTo("admitted"));
    }

    [Test]
    public void The_office_refuses_a_member_that_the_hub_has_invented()
    {
        using var own = new Office();

        Assert.That(Admit(own.Local.Join("rome", Role.Hospital)), Is.EqualTo("FA-7203"));
    }

    [Test]
    public void An_invitation_admits_one_key_and_a_repeated_request_changes_nothing()
    {
        var invitation = Invite("rome");
        var request = Join(invitation);
        Assert.That(Admit(request), Is.EqualTo("admitted"));

        Assert.That(Admit(JoinRequest.Create(invitation, _thief)), Is.EqualTo("FA-7204"));
        Assert.That(Admit(request), Is.Empty);
        Assert.That(Authority.State.List.Find("rome")!.Key, Is.EqualTo(request.Key));
    }

    [Test]
    public void A_stolen_invitation_shows_in_the_codes_and_admits_nobody_until_the_office_chooses()
    {
        var invitation = Invite("rome");
        var genuine = Join(invitation);
        var stolen = JoinRequest.Create(invitation, _thief);

        Assert.That(Admit(stolen, genuine), Is.EqualTo("FA-7204 FA-7204"));
        Assert.That(
            stolen.ComputeCode(Authority.Fingerprint), Is.Not.EqualTo(genuine.ComputeCode(Authority.Fingerprint)));
        Assert.That(Admit(genuine), Is.EqualTo("admitted"));
    }

    [Test]
    public void An_invitation_ends_with_its_time_with_a_newer_one_and_with_a_revocation()
    {
        var replaced = Join(Invite("rome"));
        var invitation = Invite("rome");
        var late = Join(invitation);
        var revoked = Join(Invite("oslo"));
        Authority.Revoke("oslo");
        Assert.That(Admit(replaced, revoked), Is.EqualTo("FA-7203 FA-7203"));

        _clock.Advance(TimeSpan.FromDays(15));

        Assert.That(Admit(late), Is.EqualTo("FA-7203"));
        Assert.That(FindFault(() => Join(invitation)), Is.EqualTo(InfrastructureFaults.InvitationUnusable));
    }

    [Test]
    public void A_revoked_key_is_never_admitted_again()
    {
        Authority.Revoke("paris");
        _office.Local.Publish("paris");

        Assert.That(FindFault(() => _office.Open("paris")), Is.EqualTo(InfrastructureFaults.CertificateRevoked));
        Assert.That(Admit(Join(Invite("paris"))), Is.EqualTo("FA-7017"));
    }

    [Test]
    public void Each_file_renews_every_certificate_also_after_twenty_years()
    {
        _clock.Advance(TimeSpan.FromDays(20 * 365));

        var file = MembersFile.Open(Authority.Issue(Lifetime), Authority.Fingerprint, "");

        var lastDay = file.List.Expires.AddMinutes(-1);
        Assert.That(file.List.Members, Has.Length.EqualTo(4));
        foreach (var member in file.List.Members)
        {
            using var certificate = Certificates.Parse(member.Certificate);
            Assert.That(Certificates.Validate(certificate, file.Root, Certificates.ClientUsage, lastDay, ""), Is.Null);
        }
    }

    [Test]
    public void A_file_from_an_office_whose_clock_is_a_day_ahead_locks_nobody_out()
    {
        var now = _clock.GetUtcNow();
        using var berlin = _office.Open("berlin");
        _clock.Advance(TimeSpan.FromDays(1));

        berlin.Accept(Authority.Issue(Lifetime), "office");

        Assert.That(berlin.CheckCertificate(now), Is.Null);
    }

    [Test]
    public void A_members_file_counts_even_if_it_cannot_be_stored()
    {
        using var berlin = _office.Open("berlin");
        File.Delete(berlin.Folder.MembersPath);
        Directory.CreateDirectory(berlin.Folder.MembersPath);
        Authority.Revoke("paris");

        var fault = FindFault(() => berlin.Accept(Authority.Issue(Lifetime), "office"));

        Assert.That(fault, Is.EqualTo(InfrastructureFaults.MembersFileNotStored));
        Assert.That(berlin.Roster.Contains(new("paris")), Is.False);
    }

    [Test]
    public void The_office_refuses_a_second_role_a_second_hub_and_unknown_names()
    {
        FaultNumber InviteAs(string name, Role role) =>
            FindFault(() => Authority.Invite(name, role, _office.Folder, Lifetime));

        Assert.That(InviteAs("berlin", Role.Operator), Is.EqualTo(InfrastructureFaults.NameTaken));
        Assert.That(InviteAs("hub-2", Role.Hub), Is.EqualTo(InfrastructureFaults.NameTaken));
        Assert.That(InviteAs("../rome", Role.Hospital), Is.EqualTo(InputFaults.ValueOutOfRange));
        Assert.That(FindFault(() => Authority.Revoke("rome")), Is.EqualTo(InfrastructureFaults.UnknownMember));
        Assert.That(FindFault(() => Authority.Revoke("hub")), Is.EqualTo(InfrastructureFaults.UnknownMember));
    }

    [Test]
    public void A_folder_keeps_its_owner_and_its_root()
    {
        var folder = new IdentityFolder(_office.IdentityOf("berlin"));

        Assert.That(
            FindFault(() => folder.Join(Invite("rome"), _clock.GetUtcNow())),
            Is.EqualTo(InfrastructureFaults.FolderTaken));
        Assert.That(FindFault(() => _office.Open("nobody")), Is.EqualTo(InfrastructureFaults.IdentityUnreadable));
    }

    [Test]
    public void Only_the_hubs_certificate_can_accept_connections()
    {
        using var berlin = _office.Open("berlin");

        var fault = Certificates.Validate(
            berlin.Certificate, berlin.Members.Root, Certificates.ServerUsage, _clock.GetUtcNow(), "");

        Assert.That(fault!.Number, Is.EqualTo(InfrastructureFaults.CertificateWrongUsage));
    }

    [Test]
    public void An_office_with_a_passphrase_opens_only_with_it()
    {
        var folder = _office.PathOf("locked");
        var created = CertificateAuthority.Init(folder, "locked", [new("hub", 443)], "open sesame", _clock);

        var fault = FindFault(() => CertificateAuthority.Open(folder, () => "sesame", _clock));

        Assert.That(fault, Is.EqualTo(InfrastructureFaults.PassphraseWrong));
        Assert.That(CertificateAuthority.Open(folder, () => "open sesame", _clock).Fingerprint,
            Is.EqualTo(created.Fingerprint));
    }

    private static FaultNumber FindFault(Action act) => Assert.Throws<FaultException>(() => act())!.Faults[0].Number;

    private void AssertRefusedAtBerlin(byte[] file, FaultNumber expected)
    {
        using var berlin = _office.Open("berlin");
        var before = berlin.Members;

        Assert.That(FindFault(() => berlin.Accept(file, "hub")), Is.EqualTo(expected));
        Assert.That(FindFault(() => berlin.Folder.Import(file, "hand")), Is.EqualTo(expected));
        Assert.That(berlin.Members, Is.SameAs(before));
        Assert.That(File.ReadAllBytes(berlin.Folder.MembersPath), Is.EqualTo(before.Bytes));
    }

    // The same key, and so the same fingerprint, in a certificate under which no member's is valid.
    private string SwapRoot(string file)
    {
        using var berlin = _office.Open("berlin");
        using var thiefs = Certificates.CreateRoot("thief", _thief, _clock.GetUtcNow(), Lifetime);
        var root = berlin.Members.Root;
        using var other = Certificates.CreateLeaf(
            "other", Certificates.GetPublicKey(root), isHub: false, thiefs, _clock.GetUtcNow(), Lifetime);
        return file.Replace(Convert.ToBase64String(root.RawData), Convert.ToBase64String(other.RawData));
    }

    private InvitationFile Invite(string name) =>
        InvitationFile.Read(Authority.Invite(name, Role.Hospital, _office.Folder, TimeSpan.FromDays(14)));

    private CertificateAuthority OpenCopy()
    {
        var copy = Directory.CreateDirectory(_office.PathOf("copy")).FullName;
        foreach (var file in Directory.GetFiles(_office.PathOf("office")))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        return CertificateAuthority.Open(copy, () => null, _clock);
    }

    private JoinRequest Join(InvitationFile invitation) =>
        new IdentityFolder(_office.IdentityOf(invitation.Name)).Join(invitation, _clock.GetUtcNow());

    private string Admit(params JoinRequest[] requests) =>
        string.Join(' ', Authority.Admit(requests).Select(verdict => verdict.Refusal?.Code ?? "admitted"));
}
