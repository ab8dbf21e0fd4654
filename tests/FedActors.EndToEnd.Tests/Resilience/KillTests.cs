using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using FedActors.Core.Quantization;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// Real processes get <c>kill -9</c> and recover from their files. The fault simulator covers the moments at which a
/// node can die, so one kill of each kind is enough here.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class KillTests : SharedNodes
{
    private const string Berlin = "berlin";
    private const string Noise = "privacy { mode = patient-local, epsilon = 2, delta = 1e-6, spare = 10 }";

    private static readonly double[] StartWeights = [1, 2, 3, 4];

    [Test]
    [Order(1)]
    public async Task A_killed_hub_a_killed_hospital_and_then_all_killed_nodes_end_with_the_undisturbed_model()
    {
        var job = await HoldAsync("killed");

        foreach (var nodes in (string[][])[["hub"], [Berlin], [.. Federation.Nodes]])
        {
            await job.HoldOnlyAsync("paris");
            await Federation.KillAsync(nodes);
            Assert.That(job.CountCommits(), Is.EqualTo(job.Round - 1));
            Federation.RestartEnded();
            await job.AdvanceAsync(rounds: 2);
        }

        await job.EndsAsUndisturbedAsync();
    }

    [Test]
    [Order(1)]
    public async Task The_ledger_of_a_killed_hospital_keeps_a_charge_for_every_release()
    {
        var job = await HoldAsync("charged", Noise);
        await job.HoldOnlyAsync("paris");

        await Federation.KillAsync(Berlin);
        Assert.That(CountReleases(Berlin), Is.AtLeast(job.Round));
        Assert.That(CountCharges(Berlin), Is.AtLeast(CountReleases(Berlin)));
        Federation.Start(Berlin);

        await job.FinishAsync();
        foreach (var hospital in Federation.Hospitals)
        {
            Assert.That(CountReleases(hospital), Is.AtLeast(HeldJob.Rounds), hospital);
            Assert.That(CountCharges(hospital), Is.AtLeast(CountReleases(hospital)), hospital);
        }

        // Each of these entries is a separate noisy update that somebody may have seen.
        int CountReleases(string hospital)
        {
            var entries = new List<ReleaseEntry>();
            new ReleaseFile(Federation.Office.PathOf(hospital, "state"), TimeProvider.System)
                .Verify(line => entries.Add(line.Entry));
            return entries.Count(entry => entry is { Kind: ReleaseKind.Vector, Job: "charged" });
        }

        long CountCharges(string hospital) =>
            Federation.LedgerOf(hospital).Grants.Single(grant => grant.Job == job.FullName).Charged;
    }

    // The program adds 1 to each weight. So the model tells how often each round counted.
    [Test]
    [Order(1)]
    [Category(Needs.Programs)]
    public async Task Each_round_counts_once_although_a_training_program_is_killed()
    {
        Needs.RequireProgram(Needs.Python, "python3");
        var job = await HoldAsync("program", $$"""
            model { kind = script, run = trains.py, start = start.safetensors }
            secure-aggregation.range = 32
            """);
        await job.AdvanceAsync();

        Federation.KillProgram(Berlin);

        await job.FinishAsync();
        var expected = GlobalModel.Of([.. StartWeights.Select(weight => weight + HeldJob.Rounds)]);
        Assert.That(Federation.ResultOf("program"), Is.EqualTo($"{expected.Hash}"));
    }

    [Test]
    public async Task A_restarted_hospital_reports_the_restored_ledger_of_another_hospital_to_a_new_hub()
    {
        await Federation.SubmitAsync("first", Noise);
        await Federation.WhoSaysAsync("Job study.first finished", "hub");
        await Federation.KillAsync(Federation.Nodes);

        // After these steps, only berlin knows the last position of madrid's ledger.
        Federation.RestoreLedger("madrid");
        Federation.DeleteState("hub");
        Federation.DeleteJournal("paris");

        await Federation.StartNodesAsync();
        // The job may fail before the hub has answered.
        await Federation.SubmitAsync("second", Noise).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Federation.WhoSaysAsync("FA-6025", "hub");
        Assert.That(Federation.HeardOf("hub"), Does.Match("madrid.*FA-6025|FA-6025.*madrid"));
        Assert.That(Federation.LedgerOf("madrid").Grants, Is.Empty, "a refusal spends no budget");
        await StopNodesAsync();
    }

    protected override ProcessFederation CreateFederation()
    {
        var federation = new ProcessFederation();
        var script = Path.Combine(Fedactors.Root, "tests", "FedActors.Runners.Tests", "Scripts", "trainer.py");
        federation.Write("management.port = off", SmallFederation.PythonEnvironment, hasLedgers: true);
        foreach (var site in federation.Nodes)
        {
            File.Copy(script, federation.Office.PathOf(site, "trains.py"));
            using var file = File.Create(federation.Office.PathOf(site, "start.safetensors"));
            Safetensors.Write(file, ModelLayout.Parse(["weight 3", "bias 1"], OutcomeKind.Binary, 1),
                MemoryMarshal.AsBytes(StartWeights.AsSpan()));
        }
        return federation;
    }
}
