using System.Runtime.Versioning;
using FedActors.Infrastructure.Membership;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>Sites go and come back while a job trains. A secure sum of five hospitals can do without one.</summary>
[SupportedOSPlatform("linux")]
public sealed class SiteChangeTests : SharedNodes
{
    private const string NeedsAll = "participation.minimum = 5";

    private static readonly string[] Five = ["berlin", "madrid", "milan", "paris", "rome"];

    [Test]
    [Order(1)]
    public async Task A_node_that_is_stopped_while_it_starts_exits_cleanly()
    {
        await Federation.KillAsync("berlin");
        Federation.Start("berlin");
        await Federation.WhoSaysAsync("of them are held out of training", "berlin");

        Assert.That(await Federation.EndAsync("berlin", "TERM"), Is.Zero);
    }

    [Test]
    [Order(1)]
    public async Task A_hospital_that_slept_through_its_round_is_left_out_of_it_and_takes_part_in_the_next()
    {
        var job = await HoldAsync("slept", "participation { minimum = 4, deadline = 8s }");
        await Federation.Brake.WhenHeldAsync(job.FullName, "berlin");

        Federation.Signal("berlin", "STOP");
        await AdvanceUntilAsync(job, hospitals: 4);
        // berlin resumes and answers a request from a round that is already over.
        Federation.Signal("berlin", "CONT");
        await ReturnsAsync(job, "berlin");
        // Next, berlin is killed and loses its in-memory state.
        await Federation.KillAsync("berlin");
        await AdvanceUntilAsync(job, hospitals: 4);
        await Federation.StartNodesAsync();
        await ReturnsAsync(job, "berlin");

        await job.EndsWithEachRoundOnceAsync();
    }

    [Test]
    [Order(2)]
    public async Task A_job_goes_on_through_rotated_certificates_with_the_same_key_and_with_a_new_one()
    {
        var office = Federation.Office;
        var job = await HoldAsync("rotated", NeedsAll);

        office.Local.Publish("hub");
        AwaitMembersFile("madrid");
        await job.AdvanceAsync();

        // A node with a new key restarts. The other hospitals fetch the members file from the new hub.
        string[] changed = ["berlin", "hub"];
        foreach (var site in changed)
        {
            Assert.That(await Federation.EndAsync(site, "TERM"), Is.Zero);
            office.ReplaceKey(site, site);
        }
        office.Local.Publish(changed);
        foreach (var site in changed)
            Federation.Start(site);

        // The study waits until each officer has approved the new key of berlin.
        foreach (var hospital in Five)
        {
            AwaitMembersFile(hospital);
            Federation.Study.ApproveAgain(office.PathOf(hospital, "node.conf"));
        }

        await job.EndsAsUndisturbedAsync();
    }

    [Test]
    public async Task A_job_completes_while_a_hospital_joins_another_is_revoked_and_the_hub_restarts()
    {
        var job = await HoldAsync("revoked");

        Federation.Join("zurich");
        await Federation.StartNodesAsync();
        await AdvanceUntilAsync(job, hospitals: 5);

        Federation.Office.Revoke("paris");
        await Federation.WhoSaysAsync("paris is no longer a member", "hub");
        await Federation.KillAsync("hub");
        Federation.Start("hub");
        await AdvanceUntilAsync(job, hospitals: 4);

        await job.EndsWithEachRoundOnceAsync();
        Assert.That(Federation.Count("roster-changed/1", "revoked"), Is.EqualTo(1), "zurich is not in the study");
        await StopNodesAsync();
    }

    protected override ProcessFederation CreateFederation()
    {
        var federation = new ProcessFederation(hospitals: Five) { Processes = ["hub", "berlin"] };
        federation.Write("patience = 10s, management.port = off");
        return federation;
    }

    // The held round may have been offered before the change.
    private async Task AdvanceUntilAsync(HeldJob job, int hospitals)
    {
        do
            await job.AdvanceAsync();
        while (await job.CountHospitalsOfLastRoundAsync() != hospitals);
    }

    // The held round is offered again after each deadline, until the hospital is invited too.
    private async Task ReturnsAsync(HeldJob job, string hospital)
    {
        await Federation.Brake.WhenHeldAsync(job.FullName, hospital);
        await AdvanceUntilAsync(job, hospitals: 5);
    }

    private void AwaitMembersFile(string hospital)
    {
        var identity = new IdentityFolder(Federation.Office.IdentityOf(hospital));
        Assert.That(() => identity.ReadMembers()!.List.Version,
            Is.EqualTo(Federation.Office.Federation.State.List.Version).After(120_000, 100));
    }
}
