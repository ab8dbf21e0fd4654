using System.Runtime.Versioning;
using FedActors.Runtime.Membership;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>Sites go and come back, most of them while a job trains.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[Parallelizable(ParallelScope.All)]
public sealed class SiteChangeTests
{
    [Test]
    public async Task A_node_that_is_stopped_while_it_starts_exits_cleanly()
    {
        await using var federation = new ProcessFederation();
        federation.Write("", "management.port = off");
        federation.Start("berlin");
        await federation.WhoSaysAsync("patients are loaded", "berlin");

        Assert.That(await federation.EndAsync("berlin", "TERM"), Is.Zero);
    }

    [Test]
    public async Task A_job_goes_on_through_rotated_certificates_with_the_same_key_and_with_a_new_one()
    {
        const int Rounds = 30;
        await using var federation = new ProcessFederation();
        var office = federation.Office;
        federation.Write(
            $"training {{ rounds = {Rounds} }}\ncohort {{ minimum = 3, attempts = 1000, deadline = 20s }}",
            "management.port = off");
        await federation.BeginAsync();
        await federation.WhoSaysAsync("Round 3 is committed", "hub");

        office.Renew("berlin", TimeSpan.FromDays(60));
        office.Local.Publish("hub");
        await federation.SaysNextAsync("is committed", "hub");

        // A node with a new key restarts. The other hospitals fetch the members file from the new hub.
        string[] changed = ["madrid", "hub"];
        foreach (var site in changed)
        {
            Assert.That(await federation.EndAsync(site, "TERM"), Is.Zero);
            office.ReplaceKey(site, site);
        }
        office.Local.Publish(changed);
        foreach (var site in changed)
            federation.Start(site);

        // The study waits until each officer has approved the new key of madrid.
        foreach (var hospital in SmallFederation.Hospitals)
        {
            Assert.That(() => new IdentityFolder(office.IdentityOf(hospital)).ReadMembers()!.List.Version,
                Is.EqualTo(office.Federation.State.List.Version).After(120_000, 100));
            federation.Study.ApproveAgain(office.PathOf(hospital, "node.conf"));
        }

        await federation.EndsAsUndisturbedAsync(Rounds, "hub");
    }

    // Two suspended hospitals stall the job: the others are too few for a secure sum of four or five.
    [Test]
    public async Task A_job_completes_while_a_hospital_joins_another_is_revoked_and_the_hub_restarts()
    {
        const int Rounds = 20;
        await using var federation = new ProcessFederation(hospitals: ["berlin", "madrid", "milan", "paris", "rome"]);
        federation.Write($"training.rounds = {Rounds}, cohort.minimum = 3", "management.port = off");
        await federation.BeginAsync();
        await federation.WhoSaysAsync("is committed with 5 hospitals", "hub");

        Hold("STOP");
        federation.Join("zurich");
        federation.Start("zurich");
        await federation.WhoSaysAsync("zurich is attached", "hub");
        Hold("CONT");
        await federation.SaysNextAsync("is committed with 5 hospitals", "hub");

        Hold("STOP");
        federation.Office.Revoke("paris");
        await federation.WhoSaysAsync("paris is not a member any more", "hub");
        Assert.That(await federation.EndAsync("hub", "KILL"), Is.EqualTo(ProcessFederation.Killed));
        federation.Start("hub");
        Hold("CONT");

        await federation.WhoSaysAsync($"is done after {Rounds} rounds", "hub");
        Assert.That(federation.HeardOf("hub"), Does.Contain("is committed with 4 hospitals"));
        Assert.That(federation.CountTrainingCommits(), Is.EqualTo(Rounds));
        Assert.That(federation.Count("roster-changed/1"), Is.EqualTo(1), "zurich is not in the study");

        void Hold(string signal)
        {
            federation.Signal("berlin", signal);
            federation.Signal("madrid", signal);
        }
    }

    // A secure sum of five hospitals can do without one.
    [Test]
    public async Task A_hospital_that_slept_through_its_round_is_left_out_of_it_and_takes_part_in_the_next()
    {
        // The job must outlast the signals of a busy test process.
        const int Rounds = 150;
        await using var federation = new ProcessFederation(hospitals: ["berlin", "madrid", "milan", "paris", "rome"]);
        federation.Write(
            $$"""
            training { rounds = {{Rounds}} }
            cohort { minimum = 4, attempts = 1000, deadline = 3s }
            """, "patience = 5s, management.port = off");
        await federation.BeginAsync();
        await federation.WhoSaysAsync("is committed with 5 hospitals", "hub");

        federation.Signal("berlin", "STOP");
        await federation.SaysNextAsync("is committed with 4 hospitals", "hub");
        // berlin resumes and answers a request from a round that is already over.
        federation.Signal("berlin", "CONT");
        await federation.SaysNextAsync("is committed with 5 hospitals", "hub");
        // Next, berlin is killed and loses its in-memory state.
        Assert.That(await federation.EndAsync("berlin", "KILL"), Is.EqualTo(ProcessFederation.Killed));
        await federation.SaysNextAsync("is committed with 4 hospitals", "hub");
        // Four hospitals could finish the job before berlin has started. Three cannot.
        federation.Signal("madrid", "STOP");
        federation.Start("berlin");
        await federation.WhoSaysAsync("is attached to its hub", "berlin");
        var isBack = federation.SaysNextAsync("is committed with 5 hospitals", "hub");
        federation.Signal("madrid", "CONT");
        await isBack;

        await federation.WhoSaysAsync($"is done after {Rounds} rounds", "hub");
        Assert.That(federation.CountTrainingCommits(), Is.EqualTo(Rounds));
    }
}
