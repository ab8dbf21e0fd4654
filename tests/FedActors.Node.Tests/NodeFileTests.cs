using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Core.Studies;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Faults;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests;

/// <summary>Each configuration error is reported with a number, a key path and a hint before anything starts.</summary>
public sealed class NodeFileTests
{
    private const string Query = "query = \"SELECT x, y = 'a' AS y, false AS held_out FROM 'p.csv'\"";
    private const string Good = $"hospital {{ datasets.ward {{ {Query}\n{SmallFederation.Dictionary} }} }}";

    private static readonly Office Federation = new("berlin", "paris", "madrid");

    [OneTimeTearDown]
    public static void Leave() => Federation.Dispose();

    private static IEnumerable<TestCaseData> WrongFiles()
    {
        yield return Case("{", InfrastructureFaults.NodeFileUnreadable, "line 1");
        yield return Case("node { role = [", InfrastructureFaults.NodeFileUnreadable, "line 1");
        yield return Case("job { }", InputFaults.UnknownKey, "job");
        yield return Case("akka { remote { untrusted-mode = off } }", InputFaults.UnknownKey, "akka");
        yield return Case("", InputFaults.MissingKey, "node.role");
        yield return Case("node { role = hospitl }", InputFaults.UnknownName, "node.role");
        yield return Case("node { role = hub, hubb { } }", InputFaults.UnknownKey, "node.hubb");
        yield return Case("node { role = hub, tls = off }", InputFaults.UnknownKey, "node.tls");
        yield return Case("node { role = hub, data = [1] }", InputFaults.WrongType, "node.data");
        yield return Case("node { role = hub, data = \"\" }", InputFaults.MissingKey, "node.data");
        yield return Case("node { role = hub, identity { key = a.key } }", InputFaults.WrongType, "node.identity");
        yield return Case("node { role = hub, identity = \"\" }", InputFaults.MissingKey, "node.identity");
        yield return Case("node { role = hub, hub { password = x } }", InputFaults.UnknownKey,
            "node.hub.password");
        yield return Case("node { role = hub, storage { provider = postgres } }", InputFaults.UnknownName,
            "node.storage.provider");
        yield return Case("node { role = hub, storage { provider = SQLite.MS } }", InputFaults.UnknownName,
            "node.storage.provider");
        yield return Case("node { role = hub, storage { postgresql { password = x } } }", InputFaults.UnknownKey,
            "node.storage.postgresql.password");
        yield return Case("node { role = hub, storage { postgresql { host = \"u:secret@db\" } } }",
            InfrastructureFaults.AddressMalformed, "node.storage.postgresql.host");
        yield return Case("node { role = hub, storage { postgresql { host = \"\" } } }", InputFaults.MissingKey,
            "node.storage.postgresql.host");
        yield return Case("node { role = hub, storage { postgresql { port = 0 } } }", InputFaults.ValueOutOfRange,
            "node.storage.postgresql.port");
        yield return Case("node { role = hub, storage { postgresql { tls = maybe } } }", InputFaults.WrongType,
            "node.storage.postgresql.tls");
        yield return Case("node { role = hub, storage { postgresql { host = db.example.org, tls = off } } }",
            InfrastructureFaults.DatabaseUnencrypted, "node.storage.postgresql.tls");
        yield return Case("node { role = hub, storage.postgresql { host = \"/run,db.example.org\", tls = off } }",
            InfrastructureFaults.DatabaseUnencrypted, "node.storage.postgresql.tls");
        yield return Case(Hub("nodes = [\"a:1\", \"b:1\"], self = \"a:1\""), InfrastructureFaults.HubOfTwoNodes,
            "node.hub.cluster.nodes");
        yield return Case(Hub("self = \"a:1\""), InfrastructureFaults.HubOfTwoNodes, "node.hub.cluster.nodes");
        yield return Case(Hub("nodes = [\"a:1\"], self = \"a:1\", roles = []"), InputFaults.MissingKey,
            "node.hub.cluster.roles");
        yield return Case(Hub("nodes = [\"a:1\"], self = \"a:1\", roles = [coordinator, observer]"),
            InputFaults.UnknownName, "node.hub.cluster.roles");
        yield return Case(Hub("nodes = [\"a:1\"], self = \"a:1\", roles = coordinator"), InputFaults.WrongType,
            "node.hub.cluster.roles");
        yield return Case(
            Hub("nodes = [\"a:1\"], self = \"a:1\", roles = [aggregator]"), InfrastructureFaults.NodeOfItsOwn,
            "node.hub.cluster.self");
        yield return Case(Hub("nodes = [\"a:1\"], roles = [aggregator]"), InfrastructureFaults.NodeOfItsOwn,
            "node.hub.cluster.self");
        yield return Case(Hub("nodes = [\"a:1\"], self = \"a:1\", hospitals = [\"a b\"]"),
            InputFaults.ValueOutOfRange, "node.hub.cluster.hospitals");
        yield return Case(Hub("nodes = [\"a:1\"], self = \"a:1\", hospitals = [rome, rome]"),
            InputFaults.DuplicateName, "node.hub.cluster.hospitals");
        yield return Case(Hub("nodes = [\"a:1\"], self = \"a:1\", listen = \"0.0.0.0:1\""),
            InfrastructureFaults.AddressMalformed, "node.hub.cluster.listen");
        yield return Case(Hospital("", "attachment = inside"), InputFaults.UnknownName, "node.hospital.attachment");
        yield return Case(Hospital("", "attachment = member"), InputFaults.MissingKey, "node.hospital.cluster.nodes");
        yield return Case(Member("nodes = [\"a:1\"]"), InfrastructureFaults.NodeOfItsOwn, "node.hospital.cluster.self");
        yield return Case(Member("nodes = [\"a:1\"], self = \"a:1\""), InfrastructureFaults.NodeOfItsOwn,
            "node.hospital.cluster.self");
        yield return Case(Member("self = \"b:1\""), InfrastructureFaults.HubOfTwoNodes, "node.hospital.cluster.nodes");
        yield return Case(Member("nodes = [\"a:1\", \"c:1\"], self = \"b:1\""), InfrastructureFaults.HubOfTwoNodes,
            "node.hospital.cluster.nodes");
        yield return Case(Member("nodes = [\"a\"], self = \"b:1\""), InfrastructureFaults.AddressMalformed,
            "node.hospital.cluster.nodes");
        yield return Case(Member("nodes = [\"a:1\"], self = \"b:1\", stable-after = 2m"),
            InputFaults.ValueOutOfRange, "node.hospital.cluster.stable-after");
        yield return Case(Member("nodes = [\"a:1\"], self = \"b:1\", roles = [coordinator]"),
            InputFaults.UnknownKey, "node.hospital.cluster.roles");
        yield return Case(Hospital("", "cluster { nodes = [\"a:1\"], self = \"b:1\" }"),
            HospitalFaults.SettingOfAnotherRole, "node.hospital.cluster");
        yield return Case(
            Hub("nodes = [\"a:1\", \"b:1\", \"a:1\"], self = \"a:1\""), InfrastructureFaults.HubOfTwoNodes,
            "node.hub.cluster.nodes");
        yield return Case(Hub("nodes = [\"a:1\", \"b:1\", \"c:1\"], self = \"d:1\""), InfrastructureFaults.NodeNotOfHub,
            "node.hub.cluster.self");
        yield return Case(Hub("nodes = [\"a:1\", \"b:1\", \"c:1\"]"), InfrastructureFaults.NodeNotOfHub,
            "node.hub.cluster.self");
        yield return Case(
            Hub("nodes = [\"a:1\", \"b:1\", \"c\"], self = \"a:1\""), InfrastructureFaults.AddressMalformed,
            "node.hub.cluster.nodes");
        yield return Case(
            Hub("nodes = [\"a:1\", \"b:1\", \"c:0\"], self = \"a:1\""), InfrastructureFaults.AddressMalformed,
            "node.hub.cluster.nodes");
        yield return Case(Hub("nodes = [\"a:1\", \"b:1\", \"c:1\"], self = \"a:1\""), NodeFaults.HubNeedsServer,
            "node.storage.provider");
        yield return Case(Hub("nodes = [\"a:1\", \"b:1\", \"c:1\"], self = \"a:1\", stable-after = 0s"),
            InputFaults.ValueOutOfRange, "node.hub.cluster.stable-after");
        yield return Case(Hub("strategy = static-quorum"), InputFaults.UnknownKey, "node.hub.cluster.strategy");
        yield return Case(
            "node { role = hub, hub { address = \"hub.example.org\" } }", InfrastructureFaults.AddressMalformed,
            "node.hub.address");
        yield return Case(
            Hospital("", "without-noise = refuse"), InputFaults.UnknownKey, "node.hospital.without-noise");
        yield return Case(
            Hospital("", "hub = [\"a b:1\"]"), InfrastructureFaults.AddressMalformed, "node.hospital.hub");
        yield return Case(
            "node { role = hub, hub { listen = \"1.2.3.4:7071\" } }", InfrastructureFaults.AddressMalformed,
            "node.hub.listen");
        yield return Case("node { role = hub, hub { listen = \"a b\" } }", InfrastructureFaults.AddressMalformed,
            "node.hub.listen");
        yield return Case("node { role = hub, hub { listen = [1, 2] } }", InputFaults.WrongType, "node.hub.listen");
        yield return Case("node { role = hub, hub { patience = 30 } }", InputFaults.WrongType, "node.hub.patience");
        yield return Case("node { role = hub, hub { patience = 1s } }", InputFaults.ValueOutOfRange,
            "node.hub.patience");
        yield return Case("node { role = hub, hub { patienc = 30s } }", InputFaults.UnknownKey, "node.hub.patienc");
        foreach (var listen in (string[])["0.0.0.0", "10.0.0.7", "hub.example.org", ""])
            yield return Case($"node {{ role = hub, hub {{ management {{ listen = \"{listen}\" }} }} }}",
                InfrastructureFaults.EndpointNotProtected, "node.hub.management.listen");
        yield return Case("node { role = hub, hub { management { listen = [1] } } }", InputFaults.WrongType,
            "node.hub.management.listen");
        yield return Case("node { role = hub, hub { management { port = 0 } } }", InputFaults.ValueOutOfRange,
            "node.hub.management.port");
        yield return Case("node { role = hub, hub { management { port = some } } }", InputFaults.WrongType,
            "node.hub.management.port");
        yield return Case("node { role = hub, hub { management { password = x } } }", InputFaults.UnknownKey,
            "node.hub.management.password");
        yield return Case("node { role = hub, hub { petabridge-port = some } }", InputFaults.WrongType,
            "node.hub.petabridge-port");
        // 7072 is the default port for operators.
        foreach (var port in (int[])[7071, 7072])
            yield return Case($"node {{ role = hub, hub {{ address = \"a:7071\", cluster {{ nodes = [\"a:{port}\"], "
                + $"self = \"a:{port}\" }} }} }}", NodeFaults.PortTakenTwice, "node.hub.cluster.self");
        yield return Case("node { role = hub, hub { address = \"a:7071\", management.port = 7071 } }",
            NodeFaults.PortTakenTwice, "node.hub.management.port");
        yield return Case("node { role = hub, hub { listen = [a] } }", InputFaults.WrongType, "node.hub.listen");
        yield return Case("node { role = hub, hospital { hub = [] } }", HospitalFaults.SettingOfAnotherRole,
            "node.hospital");
        yield return Case($"node {{ role = hospital\n{Good}\nhub {{ }} }}", HospitalFaults.SettingOfAnotherRole,
            "node.hub");
        yield return Case("node { role = hospital }", InputFaults.MissingKey, "node.hospital.datasets");
        yield return Case(Hospital("", "proxy.address = \"proxy:3128\""), InfrastructureFaults.AddressMalformed,
            "node.hospital.proxy.address");
        yield return Case(Hospital("", "proxy.address = \"http://user:secret@proxy:3128\""),
            InfrastructureFaults.AddressMalformed,
            "node.hospital.proxy.address");
        yield return Case("node { role = hub, log = xml }", InputFaults.UnknownName, "node.log");
        yield return Case(Hospital("", "management { listen = 0.0.0.0, port = 7075 }"),
            InfrastructureFaults.EndpointNotProtected,
            "node.hospital.management.listen");
        yield return Case(Hospital("", "management { port = auto }"), InputFaults.WrongType,
            "node.hospital.management.port");
        yield return Case(Hospital("", "secure-sums-only = off"), InputFaults.UnknownKey,
            "node.hospital.secure-sums-only");
        yield return Case(Hospital("", "programs-at-once = 0"), InputFaults.ValueOutOfRange,
            "node.hospital.programs-at-once");
        yield return Case(Hospital("", "secure-sum-only = on"), InputFaults.UnknownKey,
            "node.hospital.secure-sum-only");
        yield return Case(Hospital(Query), InputFaults.MissingKey, "node.hospital.datasets.ward.query");
        yield return Case(Patients("query-file = q.sql"), InputFaults.NotAllowedTogether,
            "node.hospital.datasets.ward.query");
        yield return Case(Hospital(Query, "datasets.ward.query-file = nowhere.sql"), InputFaults.DataFileMissing,
            "node.hospital.datasets.ward.query-file");
        yield return Case(Patients("files = [p.csv]"), InputFaults.UnknownKey, "node.hospital.datasets.ward.files");
        yield return Case(Patients("source = postgresql"), InputFaults.MissingKey,
            "node.hospital.datasets.ward.connection-file");
        yield return Case(Patients("source = postgresql, connection-file = nowhere"), InputFaults.DataFileMissing,
            "node.hospital.datasets.ward.connection-file");
        yield return Case(Patients("sha256 { \"p.csv\" = abc }"), InputFaults.WrongType,
            "node.hospital.datasets.ward.sha256");
        yield return Case(Patients("memory = 1"), InputFaults.ValueOutOfRange, "node.hospital.datasets.ward.memory");
        yield return Case(Patients("time-limit = 0s"), InputFaults.ValueOutOfRange,
            "node.hospital.datasets.ward.time-limit");
        yield return Case(Hospital("", "privacy { policy = p.conf }"), HospitalFaults.PolicyWithoutLedger,
            "node.hospital.privacy.ledger");
        yield return Case(Hospital("", "privacy { ledger = p.ledger }"), HospitalFaults.PolicyWithoutLedger,
            "node.hospital.privacy.policy");
        yield return Case(Hospital("", "privacy { epsilon = 1 }"), InputFaults.UnknownKey,
            "node.hospital.privacy.epsilon");
    }

    [TestCaseSource(nameof(WrongFiles))]
    public void A_wrong_node_file_is_refused_with_number_place_and_hint(string text, FaultNumber number, string place)
    {
        var file = Federation.PathOf("wrong.conf");
        File.WriteAllText(file, text);

        var refused = Assert.Throws<FaultException>(() => NodeFile.Read(file));

        var fault = refused!.Faults.FirstOrDefault(
            fault => fault.Number == number && fault.Where.Contains(place, StringComparison.Ordinal));
        Assert.That(fault, Is.Not.Null, refused.Message);
        Assert.That(fault!.Fix, Is.Not.Empty);
        Assert.That(refused.ExitCode, Is.EqualTo(ExitCode.BadInput));
    }

    [Test]
    public void A_file_with_a_misspelt_role_is_judged_by_its_own_section()
    {
        var file = Federation.PathOf("role.conf");
        File.WriteAllText(file, "node { role = hubb, hub { patience = soon } }");

        var refused = Assert.Throws<FaultException>(() => NodeFile.Read(file))!;

        Assert.That(refused.Faults.Select(fault => fault.Where),
            Is.EquivalentTo(new[] { $"{file}: node.role", $"{file}: node.hub.patience" }), refused.Message);
    }

    [Test]
    public void A_valid_node_file_is_read_with_absolute_paths()
    {
        var plan = NodeFile.Read(Federation.NodeFile("berlin", Good));

        Assert.That(plan.Identity, Is.EqualTo(Federation.IdentityOf("berlin")));
        Assert.That(plan.Hospital!.Limits.MaximumAccess, Is.EqualTo(AccessLevel.Private), "without a policy");
    }

    [Test]
    public void A_node_file_may_allow_jobs_without_noise_and_no_other_word_does()
    {
        AccessLevel Read(string rule) => NodeFile.Read(
            Federation.NodeFile("berlin", $"{Good}\nhospital.maximum-access = {rule}")).Hospital!.Limits.MaximumAccess;

        Assert.That(Read("planned"), Is.EqualTo(AccessLevel.Planned));
        Assert.That(Read("trusted"), Is.EqualTo(AccessLevel.Trusted));
        Assert.That(() => Read("off"), Throws.TypeOf<FaultException>().With.Message.Contain("FA-1007"));
    }

    [TestCase("coordinator", NodeRole.Hub)]
    [TestCase("member", NodeRole.Hub)]
    [TestCase("hospital", NodeRole.Hospital)]
    [TestCase("hospital-member", NodeRole.Hospital)]
    public void The_example_node_files_are_valid(string name, NodeRole role) =>
        Assert.That(NodeFile.Read(Path.Combine(Checkout.Root, "hocon", $"{name}.conf")).Role, Is.EqualTo(role));

    [Test]
    public void The_example_hub_has_separate_ports_for_hospitals_operators_and_the_cluster()
    {
        var hub = NodeFile.Read(Path.Combine(Checkout.Root, "hocon", "member.conf")).Hub!;
        var (hospitals, operators) = (hub.Address!.Port, hub.Address.Port + 1);

        Assert.That(hub.Management!.Port, Is.Null, "The default is the hospitals' port plus one.");
        Assert.That((int[])[hospitals, operators, hub.Cluster!.Self.Port], Is.Unique);
    }

    [Test]
    public void A_missing_node_file_is_refused() =>
        Assert.That(() =>
            NodeFile.Read(Federation.PathOf("nowhere.conf")), Refused(InfrastructureFaults.NodeFileMissing));

    [Test]
    public void A_node_with_the_identity_of_another_role_does_not_start()
    {
        var file = Federation.PathOf("hub", "as-hospital.conf");
        File.WriteAllText(file, $"node {{ role = hospital\n{Good} }}");

        Assert.That(() => NodeFile.Read(file).OpenIdentity(TimeProvider.System),
            Refused(InfrastructureFaults.IdentityOfAnotherRole));
    }

    [Test]
    public void A_service_may_start_a_node_again_if_its_certificate_will_become_valid()
    {
        var file = Federation.PathOf("berlin", "clock.conf");
        File.WriteAllText(file, $"node {{ role = hospital\n{Good} }}");
        var clock = new Microsoft.Extensions.Time.Testing.FakeTimeProvider(DateTimeOffset.UtcNow.AddDays(-1));

        Assert.That(Assert.Throws<FaultException>(() => NodeFile.Read(file).OpenIdentity(clock))!.ExitCode,
            Is.EqualTo(ExitCode.NotReady));
    }

    [Test]
    public void A_node_with_the_key_of_another_does_not_start()
    {
        using var office = new Office("berlin", "paris");
        var file = office.NodeFile("berlin", Good);
        File.Copy(office.KeyOf("paris"), office.KeyOf("berlin"), overwrite: true);

        Assert.That(() => NodeFile.Read(file).OpenIdentity(TimeProvider.System),
            Refused(InfrastructureFaults.KeyOfAnother));
    }

    [Test]
    public void A_node_without_the_policy_it_names_does_not_start()
    {
        using var office = new Office("berlin");
        var file =
            office.NodeFile("berlin", $"{Good}\nhospital {{ privacy {{ policy = policy.conf, ledger = none }} }}");
        File.WriteAllText(office.PathOf("berlin", "p.csv"), "x,y\n1,a\n2,b\n");
        HoldoutKeyFile.Write(
            HoldoutKeyFile.BesideLedger(office.PathOf("berlin", "none")), HoldoutKeyFile.GenerateKey());

        Assert.That(async () => await SmallFederation.StartNode(NodeFile.Read(file)),
            Refused(PrivacyFaults.PolicyMissing));
    }

    [Test]
    public void The_last_override_wins_and_an_address_needs_no_quotes()
    {
        string[] overrides =
        [
            "node.hub.address=first:1", "node.hub.address=hub2.example.org:7071", "node.hub.patience=9s",
            "node.hub.cluster.self=hub2.example.org:7074", "node.hub.cluster.hospitals=[rome]",
        ];

        var hub = NodeFile.Read(Path.Combine(Checkout.Root, "hocon", "member.conf"), overrides).Hub!;

        Assert.That($"{hub.Address} {hub.Cluster!.Self} {hub.Cluster.Hospitals.Single()} {hub.Timeout.Seconds}",
            Is.EqualTo("hub2.example.org:7071 hub2.example.org:7074 rome 9"));
        Assert.That(hub.Cluster.Nodes, Has.Length.EqualTo(3));
    }

    [TestCase("node.log", "node.KEY=VALUE")]
    [TestCase("akka.loglevel=DEBUG", "node.KEY=VALUE")]
    [TestCase("node.lgo=json", "lgo")]
    [TestCase("node.data=elsewhere", "data officer")]
    [TestCase("node.hospital.opted-out=ids.txt", "data officer")]
    [TestCase("node.hospital={ privacy.ledger = other }", "data officer")]
    public void An_override_that_would_be_ignored_is_refused(string assignment, string reason) => Assert.That(
        () => NodeFile.Read(Path.Combine(Checkout.Root, "hocon", "hospital.conf"), [assignment]),
        Throws.TypeOf<FaultException>().With.Message.Contain(reason));

    [Test]
    public void A_hub_that_uses_the_hospitals_port_for_its_cluster_does_not_start()
    {
        var address = $"127.0.0.1:{Federation.Port}";
        var file = Federation.NodeFile(
            "hub", $"hub {{ cluster {{ nodes = [\"{address}\"], self = \"{address}\" }} }}");

        Assert.That(async () => await SmallFederation.StartNode(NodeFile.Read(file)),
            Refused(NodeFaults.PortTakenTwice));
    }

    [Test]
    public void A_node_file_is_refused_as_a_job_file()
    {
        var file = Federation.NodeFile("berlin", Good);

        Assert.That(() => JobFile.Open(file, []).Read(), Refused(InputFaults.UnknownKey));
    }

    private static string Hub(string cluster) => $"node {{ role = hub, hub {{ cluster {{ {cluster} }} }} }}";

    private static string Patients(string keys) => Hospital("", $"datasets.ward {{ {keys} }}");

    private static string Member(string cluster) => Hospital("", $"attachment = member, cluster {{ {cluster} }}");

    // The good file without one part, or with one more key.
    private static string Hospital(string without, string with = "") =>
        $"node {{ role = hospital\n{(without.Length == 0 ? Good : Good.Replace(without, ""))}\nhospital "
            + $"{{ {with} }} }}";

    private static TestCaseData Case(string text, FaultNumber number, string place) =>
        new TestCaseData(text, number, place).SetArgDisplayNames($"{number} at {place}");

    private static NUnit.Framework.Constraints.Constraint Refused(FaultNumber number) =>
        Throws.InstanceOf<FaultException>().With.Matches<FaultException>(refused =>
            refused.Faults.Any(fault => fault.Number == number));
}
