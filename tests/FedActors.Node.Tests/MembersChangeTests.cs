using System.Runtime.Versioning;
using Akka.Actor;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hub.Cluster;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;
using FedActors.Node.Configuration;
using FedActors.Node.Diagnostics;
using FedActors.Node.Hosting;
using FedActors.Protocol.Identity;
using FedActors.Runners.Patients;

namespace FedActors.Node.Tests;

/// <summary>Members join and leave while the nodes run.</summary>
[Category("Slow")]
public sealed class MembersChangeTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [Test]
    public async Task No_attempt_fails_while_a_hospital_joins_certificates_are_renewed_and_a_person_is_revoked()
    {
        string[] four = ["berlin", "madrid", "milan", "paris"];
        await using var federation = new SmallFederation(four);
        var office = federation.Office;
        office.Enrol(Role.Operator, "olga");
        federation.WriteJob(keys: "training.rounds = 10, participation.minimum = 4");
        var hub = await federation.StartHubWith("small");
        federation.Brake.HoldAt(3, hospital: "paris");
        foreach (var hospital in four)
            await federation.StartHospital(hospital);
        await federation.Brake.WhenHeldAsync();

        // The node starts before the office has admitted it.
        var invitation = office.Federation.Invite("rome", Role.Hospital, office.Folder, TimeSpan.FromDays(1));
        Assert.That(Fedactors.RunHere("join", invitation, "--dir", office.PathOf("rome")).ExitCode, Is.Zero);
        var policy = PolicyFile.Read(office.PathOf("rome", "policy.conf"));
        Assert.That((policy.Updates!.MaximumAccess, policy.Updates.MinimumCount), Is.EqualTo((AccessLevel.Private, 5)));
        using var stop = new CancellationTokenSource();
        var plan = NodeFile.Read(federation.WriteHospital("rome"));
        var rome = NodeHost.RunAsync(plan, TimeProvider.System, LoadedDatasets.Load, stop.Token);
        var attached = LogLine.Of(hub.System, "rome is now connected");
        office.Federation.Admit(hub.Operators!.Requests!.List());
        office.Federation.Revoke("olga");
        hub.Operators.Identity!.Accept(office.Federation.Issue(TimeSpan.FromDays(90)), "office");
        await attached;
        Assert.That(() => new IdentityFolder(office.IdentityOf("paris")).ReadMembers()!.List.Version,
            Is.EqualTo(office.Federation.State.List.Version).After(60_000, 50));
        await federation.Brake.AdvanceToAsync(7);

        var question = new SchedulerProtocol.Ask("study.small", new JobProtocol.RecordsRequested());
        var records = await hub.Scheduler.Ask<JobProtocol.JobRecords>(question, Timeout);
        await stop.CancelAsync();
        await rome;
        Assert.That(records.Failures, Is.Empty);
        Assert.That(records.Committed.SelectMany(record => record.Dropped), Is.Empty);
    }

    [Test]
    public async Task The_files_that_join_writes_start_a_hospital_once_it_has_described_its_dataset()
    {
        await using var federation = new SmallFederation();
        var office = federation.Office;
        var invitation = office.Federation.Invite("rome", Role.Hospital, office.Folder, TimeSpan.FromDays(1));
        var joined =
            Fedactors.RunHere("join", invitation, "--dir", office.PathOf("rome"), "--maximum-access", "trusted");
        Assert.That(joined.Output, Does.Contain("The hub does NOT have the request"));
        var limits = PolicyFile.Read(office.PathOf("rome", "policy.conf")).Updates!;
        Assert.That((limits.MaximumAccess, limits.MinimumCount), Is.EqualTo((AccessLevel.Trusted, 1)));
        var carried = JoinRequest.ReadAll(new IdentityFolder(office.IdentityOf("rome")).RequestFile);
        office.Federation.Admit(carried);
        office.Local.Publish("rome");

        var file = office.PathOf("rome", "node.conf");
        await File.AppendAllTextAsync(file, $$"""
            node.hospital.datasets.ward {
              query = "SELECT range % 10 AS x, range % 3 = 0 AS y FROM range(30)"
              one-row-per-patient = true
              {{SmallFederation.Dictionary}}
            }
            """);

        var findings = await new Doctor(TimeProvider.System, LoadedDatasets.Load).ExamineAsync(file);
        Assert.That(findings.Where(finding => finding.Health == Health.Fail), Is.Empty);
        await federation.StartAsync(file);
    }

    [Test]
    [Category(Needs.Programs)]
    [SupportedOSPlatform("linux")]
    public async Task The_nodes_of_a_hub_share_requests_members_file_and_trail_and_a_person_finds_their_leader()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        await using var federation = new SmallFederation();
        var office = federation.Office;
        var auditor = office.Enrol(Role.Auditor, "anna");
        var (files, _) = federation.WriteHubNodes(3, "", "stable-after = 1s", server.Section("hub"));
        // The leader's address is the last one that people try.
        office.Federation.MoveHub([.. office.Federation.State.List.Hubs.Reverse()]);
        office.Local.Publish("hub", "anna", "researcher-1");
        await using var first = await StartWithOwnFolder(files[0]);
        await using var second = await StartWithOwnFolder(files[1]);
        await using var third = await StartWithOwnFolder(files[2]);
        await first.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), Timeout);

        var invitation = office.Federation.Invite("rita", Role.Researcher, office.Folder, TimeSpan.FromDays(1));
        Fedactors.RunHere("join", invitation, "--identity", office.IdentityOf("rita"));
        office.Federation.Admit(first.Operators!.Requests!.List());
        var everywhere = Task.WhenAll(
            LogLine.Of(first.System, "Joined: rita"), LogLine.Of(third.System, "Joined: rita"));
        second.Operators!.Identity!.Accept(office.Federation.Issue(TimeSpan.FromDays(90)), "office");
        await everywhere;

        Assert.That(Fedactors.RunHere("job", "abort", "nothing", "--identity", office.IdentityOf("rita")).Error,
            Does.Contain("FA-7093"));
        Assert.That(Fedactors.RunHere("audit", "list", "--person", "rita", "--identity", auditor).Output,
            Does.Contain("job abort").And.Not.Contain("anna"));

        Task<NodeHost> StartWithOwnFolder(string file)
        {
            var own = Directory.CreateDirectory($"{file}.identity").FullName;
            foreach (var source in Directory.GetFiles(office.IdentityOf("hub")))
                File.Copy(source, Path.Combine(own, Path.GetFileName(source)));
            return SmallFederation.StartNode(NodeFile.Read(file) with { Identity = own });
        }
    }

    [Test]
    public async Task A_persons_command_finds_the_leader_behind_an_address_that_does_not_answer()
    {
        await using var federation = new SmallFederation();
        var office = federation.Office;
        office.Federation.MoveHub([new("127.0.0.1", 1), new("127.0.0.1", office.Port)]);
        office.Local.Publish("hub", "researcher-1");
        await federation.StartHub($"address = \"127.0.0.1:{office.Port}\"");

        var (exit, output, error) = Fedactors.RunHere("hospitals", "list", "--identity", office.Researcher);

        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("berlin"));
    }
}
